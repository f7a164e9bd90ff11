#!/bin/sh
# Turns a new mount namespace into a host that has the unpacked packages: machine.sh FOLDER.
# Whatever a program writes there is in memory. Prints its pid, and becomes the host's system bus.
set -eu
packages=$1

mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/etc /run/work /run/dev /run/dbus /run/systemd
mount -t overlay -o "lowerdir=$packages/usr:/usr" overlay /usr
mount -t overlay -o "lowerdir=$packages/etc:/etc,upperdir=/run/etc,workdir=/run/work" overlay /etc
cd /
mount -t tmpfs -o mode=755 tmpfs /var
mkdir /var/lib /var/log /var/tmp
ln -s /run /var/run

# No radio switch, and no way to this machine's log.
for device in null zero random urandom; do
  touch "/run/dev/$device"
  mount --bind "/dev/$device" "/run/dev/$device"
done
mount --rbind /run/dev /dev
# With a read-only /sys, neither manager waits for udev.
mount -o remount,bind,ro /sys

# None of this machine's own network settings.
rm -rf /etc/systemd/network /etc/systemd/networkd.conf* /etc/NetworkManager /etc/firewalld /etc/machine-id
mkdir -p /etc/systemd/network /etc/NetworkManager/system-connections
cp -r "$packages/etc/firewalld" /etc

# The bus starts no program by itself.
mount -t tmpfs tmpfs /usr/share/dbus-1/system-services
systemd-machine-id-setup >&2
systemd-sysusers >&2
install -d -o systemd-network -g systemd-network /run/systemd/netif
echo $$
exec dbus-daemon --system --nofork --nopidfile --nosyslog
