#!/usr/bin/env bash
# Unpacks Debian packages into a new folder: unpack_packages.sh [--upgrades] FOLDER PACKAGE...
# With them come those of their dependencies that this machine lacks, and with --upgrades those that
# it has in too old a version. Nothing is installed, so this machine gets no service.
set -euo pipefail
wanted='^Inst [^ ]+ \('
if [ "${1:-}" = --upgrades ]; then wanted='^Inst ' && shift; fi
folder=${1:?usage: unpack_packages.sh [--upgrades] FOLDER PACKAGE...}
packages=("${@:2}")

download() {
  local lacking
  mapfile -t lacking < <(apt-get install -s --no-install-recommends "${packages[@]}" | grep -E "$wanted" | cut -d ' ' -f 2)
  apt-get download -qq -o APT::Sandbox::User=root "${packages[@]}" "${lacking[@]}"
}

rm -rf "$folder"
mkdir -p "$folder"/usr/{bin,sbin,lib}
cd "$folder"
download || { apt-get update -qq && download; }
ln -s usr/{bin,sbin,lib} .
for package in *.deb; do dpkg --fsys-tarfile "$package" | tar -x --keep-directory-symlink; done
rm ./*.deb
