#!/usr/bin/env bash
# Unpacks Debian's User-Mode Linux and the tools for it into a folder, once: fetch_guest.sh FOLDER.
# Nothing is installed, so this machine gets no Open vSwitch service.
set -euo pipefail
folder=${1:?usage: fetch_guest.sh FOLDER}
[ ! "$folder/root" -nt "$0" ] || exit 0

rm -rf "$folder/root"
"$(dirname "$0")/unpack_packages.sh" "$folder/new" user-mode-linux kmod ipset iptables openvswitch-switch
cd "$folder/new"

# what the packages' own scripts would do
ln -sf ../bin/kmod usr/sbin/modprobe
ln -s uml/modules usr/lib/modules
ln -s ../lib/openvswitch-switch/ovs-vswitchd usr/sbin/
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-legacy-multi "usr/sbin/$name"; done
cd ..
mv new root
