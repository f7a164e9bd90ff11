#!/usr/bin/env bash
# Names the system packages that this machine lacks, and installs them if it is root with apt-get:
# install_packages.sh GROUP... The groups are those of packages.txt, and `python`.
set -euo pipefail
cd "$(dirname "$0")/.."

# A target may do without these. If it cannot, or leaves something out, it says so itself.
OPTIONAL="lab router image mirror tests servers nodes"

say() { printf '%s\n' "$*" >&2; }
is_in() { [[ " $2 " == *" $1 "* ]]; }

has() {
  case $1 in
  /*) [ -e "$1" ] ;;
  *) PATH="$PATH:/usr/sbin:/sbin" command -v "$1" >/dev/null ;;
  esac
}

packages=""
services=""
needed="" # the programs and files, for systems whose packages have other names
is_fatal=${FERROLB_TEST_STRICT:-}

lacks() { # GROUP PROGRAM PACKAGE [SERVICES]
  is_in "$1" "$OPTIONAL" || is_fatal=1
  is_in "${2##*/}" "$needed" || needed+=" ${2##*/}"
  is_in "$3" "$packages" || packages+=" $3"
  services+=" ${4:-}"
}

is_wanted() { # GROUP GROUPS
  if [ "$1" = mirror ]; then
    is_in image "$2" && [ -z "${DEBIAN_MIRROR:-}" ] && ! grep -qsx ID=debian /etc/os-release
  else
    is_in "$1" "$2"
  fi
}

install_them() {
  say "installing:$packages"
  apt-get update -qq
  # shellcheck disable=SC2086 # a list of words
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $packages >/dev/null
  command -v systemctl >/dev/null || return 0
  for service in $services; do
    # A release may lack one of the units, and in a container systemd does not run.
    systemctl disable --quiet "$service" 2>/dev/null || true
    systemctl stop --quiet "$service" 2>/dev/null || true
  done
}

name_them() {
  if [ -n "$is_fatal" ]; then
    say "error: this machine lacks:$needed"
  else
    say "note: going on without:$needed"
  fi
  if command -v apt-get >/dev/null; then
    say "  to install: sudo apt-get install$packages"
  else
    say "  install with your package manager what Debian calls:$packages"
  fi
  [ -z "$is_fatal" ] || exit 1
}

for group in "$@"; do
  if [ "$group" = python ]; then
    python=$(scripts/find_python.sh)
    "$python" -c 'import ensurepip, venv' 2>/dev/null ||
      lacks python ensurepip "$(basename "$(readlink -f "$python")")-venv"
  elif ! grep -q "^$group " scripts/packages.txt; then
    say "error: scripts/packages.txt has no group '$group'"
    exit 2
  fi
done

while read -r group program package units; do
  if [ -n "$group" ] && is_wanted "$group" "$*" && ! has "$program"; then
    lacks "$group" "$program" "$package" "$units"
  fi
done <scripts/packages.txt

if [ -z "$packages" ]; then
  exit 0
elif [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
  install_them
else
  name_them
fi
