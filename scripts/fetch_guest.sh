#!/usr/bin/env bash
# Unpacks Debian's User-Mode Linux and the tools for it into a folder, once: fetch_guest.sh FOLDER.
# Nothing is installed, so this machine gets no Open vSwitch service.
set -euo pipefail
folder=${1:?usage: fetch_guest.sh FOLDER}
[ ! "$folder/root" -nt "$0" ] || exit 0
packages=(user-mode-linux kmod ipset iptables openvswitch-switch)

download() { # the packages, and those of their dependencies that this machine lacks
  local lacking
  mapfile -t lacking < <(apt-get install -s --no-install-recommends "${packages[@]}" | awk '/^Inst/ && $3 !~ /^\[/ {print $2}')
  apt-get download -qq -o APT::Sandbox::User=root "${packages[@]}" "${lacking[@]}"
}

rm -rf "$folder/root" "$folder/new"
mkdir -p "$folder"/new/usr/{bin,sbin,lib}
cd "$folder/new"
download || { apt-get update -qq && download; }
ln -s usr/{bin,sbin,lib} .
for package in *.deb; do dpkg --fsys-tarfile "$package" | tar -x --keep-directory-symlink; done
rm ./*.deb

# what the packages' own scripts would do
ln -sf ../bin/kmod usr/sbin/modprobe
ln -s uml/modules usr/lib/modules
ln -s ../lib/openvswitch-switch/ovs-vswitchd usr/sbin/
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-legacy-multi "usr/sbin/$name"; done
cd ..
mv new root
