#!/usr/bin/env bash
# Runs tests/datapath on Debian's kernel, in QEMU: test_datapath.sh [PYTEST ARGUMENTS].
# User-Mode Linux lacks nftables' family netdev. The guest is emulated, sees this machine's files
# read-only under a layer in memory, and has no network device.
set -euo pipefail
cd "$(dirname "$0")/.."
guest=$PWD/build/qemu
root=$guest/root
libraries=$root/usr/lib/x86_64-linux-gnu

fetch() {
  local kernel version
  kernel=$(apt-cache depends linux-image-amd64 | awk '/Depends:/ {print $2; exit}')
  version=${kernel#linux-image-}
  rm -rf "$guest"
  scripts/unpack_packages.sh "$root" "$kernel" qemu-system-x86 kmod busybox-static
  ln -sf ../bin/kmod "$root/usr/sbin/modprobe"
  ln -sf ../bin/kmod "$root/usr/sbin/depmod"
  LD_LIBRARY_PATH=$libraries "$root/usr/sbin/depmod" -b "$root" "$version"
  ln -s "root/boot/vmlinuz-$version" "$guest/vmlinuz"

  mkdir -p "$guest"/initrd/{bin,modules}
  cp "$root/usr/bin/busybox" "$guest/initrd/bin"
  LD_LIBRARY_PATH=$libraries "$root/usr/sbin/modprobe" -d "$root" -S "$version" -a --show-depends \
    virtio_pci 9pnet_virtio 9p overlay | awk '$1 == "insmod" && !seen[$2]++ {print $2}' >"$guest/modules"
  xargs -a "$guest/modules" cp -t "$guest/initrd/modules"
  cat >"$guest/initrd/init" <<END
#!/bin/busybox sh
/bin/busybox --install -s /bin
for module in $(xargs -a "$guest/modules" basename -a | xargs); do insmod /modules/\$module; done
mkdir /host /packages /memory /new
options=trans=virtio,version=9p2000.L,msize=512000
mount -t 9p -o \$options,ro,cache=loose host /host
mount -t 9p -o \$options,ro,cache=loose packages /packages
mount -t tmpfs tmpfs /memory
mkdir /memory/upper /memory/work
mount -t overlay -o lowerdir=/packages:/host,upperdir=/memory/upper,workdir=/memory/work overlay /new
mount -t proc proc /new/proc
mount -t sysfs sysfs /new/sys
mount -t devtmpfs dev /new/dev
mount -t tmpfs tmpfs /new/run
mkdir /new/run/logs
mount -t 9p -o \$options logs /new/run/logs
exec switch_root /new /bin/bash /run/logs/command
END
  chmod +x "$guest/initrd/init"
  (cd "$guest/initrd" && find . | bin/busybox cpio -o -H newc >../new.cpio)
  mv "$guest/new.cpio" "$guest/initrd.cpio"
}

[ "$guest/initrd.cpio" -nt "$0" ] || fetch
.venv/bin/python -m compileall -q src # compiling is slow in the guest
rm -rf "$guest/logs"
mkdir "$guest/logs"
cat >"$guest/logs/command" <<END
export PATH=/usr/sbin:/usr/bin FERROLB_GUEST=1 PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 TMPDIR=/run
cd ${PWD@Q}
ln -s /proc/self/fd /dev/fd
modprobe bonding max_bonds=0
.venv/bin/pytest -v --color=no --tb=short --durations=0 -p no:cacheprovider \\
  --confcutdir=tests/datapath tests/datapath ${*@Q} && touch /run/logs/passed
find /run/ovn -name '*.log' -exec cp --parents -t /run/logs {} +
exec busybox poweroff -f
END

folder() { echo "local,path=$1,mount_tag=$2,security_model=none,multidevs=remap"; }
LD_LIBRARY_PATH=$libraries QEMU_MODULE_DIR=$libraries/qemu timeout --foreground -s KILL 60m \
  "$root/usr/bin/qemu-system-x86_64" -L "$root/usr/share/qemu" -L "$root/usr/share/seabios" \
  -accel tcg,tb-size=512 -cpu Westmere -m 2G -nodefaults -nic none -display none -no-reboot -serial stdio \
  -kernel "$guest/vmlinuz" -initrd "$guest/initrd.cpio" \
  -append 'console=ttyS0 quiet panic=-1 mitigations=off norandmaps cryptomgr.notests tsc=reliable' \
  -virtfs "$(folder / host),readonly=on" -virtfs "$(folder "$root" packages),readonly=on" \
  -virtfs "$(folder "$guest/logs" logs)" </dev/null | cat || true
[ -e "$guest/logs/passed" ] || { echo "failed; OVN's logs are in $guest/logs" >&2 && exit 1; }
