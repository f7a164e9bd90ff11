#!/bin/sh
# Boots this machine's systemd as the first process of new namespaces: boot_systemd.sh UNITS.
# It finds the units in that folder, the journal, and the targets of boot and shutdown. The system's
# folders and the kernel's settings are read-only for it, and it can neither mount nor reboot.
set -eu
[ $$ = 1 ] || { echo "not in a PID namespace of its own" >&2 && exit 1; }

mount --make-rprivate /
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/dev/shm /run/lock /run/units
for folder in /run/dev/shm /run/lock; do mount -t tmpfs tmpfs $folder; done
for device in null zero random urandom; do
  touch "/run/dev/$device"
  mount --bind "/dev/$device" "/run/dev/$device"
done
mount --rbind /run/dev /dev
systemd-id128 new >/run/machine-id
mount --bind /run/machine-id /etc/machine-id

for folder in / /etc /usr /var /tmp; do
  if mountpoint -q $folder; then mount -o remount,bind,ro $folder; fi
done
mount -o bind,ro /proc/sys /proc/sys
mount -o remount,bind,ro /sys
mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
mkdir /sys/fs/cgroup/systemd
mount -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd

cd /lib/systemd/system
cp ./*.target systemd-poweroff.service systemd-exit.service systemd-journald.socket /run/units
cp -r "$1"/. /run/units
cd /
exec setpriv --bounding-set=-all,+net_admin,+net_raw,+kill,+setpcap,+setuid,+setgid,+chown,+dac_override \
  env -i container=ferrolb SYSTEMD_UNIT_PATH=/run/units SYSTEMD_GENERATOR_PATH=/run/none \
  /lib/systemd/systemd --unit=multi-user.target
