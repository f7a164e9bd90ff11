#!/usr/bin/env bash
# Runs tests/kernel on Debian's kernel, as User-Mode Linux: test_kernel.sh [PYTEST ARGUMENTS].
# The guest sees this machine's files read-only, and has no network device.
set -euo pipefail
cd "$(dirname "$0")/.."
guest=$PWD/build/guest

if [ "${FERROLB_GUEST:-}" ]; then # this is the guest's first process
  tools=$guest/root/usr
  export PATH=/run/bin:$tools/sbin:$tools/bin:/usr/sbin:/usr/bin LD_LIBRARY_PATH=$tools/lib/x86_64-linux-gnu
  export TMPDIR=/run PYTEST_DISABLE_PLUGIN_AUTOLOAD=1
  mount -t proc proc /proc
  mount -t sysfs sys /sys
  mount -t tmpfs tmpfs /run
  mkdir /run/bin /run/logs
  LIBMOUNT_FORCE_MOUNT2=always mount -t hostfs none /run/logs -o "$guest/logs" # the newer mount API takes no bare path
  printf '#!/bin/sh\nLD_LIBRARY_PATH=%q exec %q -d %q "$@"\n' "$LD_LIBRARY_PATH" "$tools/sbin/modprobe" "$guest/root" >/run/bin/modprobe
  chmod +x /run/bin/modprobe
  echo /run/bin/modprobe >/proc/sys/kernel/modprobe
  modprobe ipv6
  modprobe bonding max_bonds=0
  bash /run/logs/command && touch /run/logs/passed
  sync
  exec busybox poweroff -f
fi

scripts/fetch_guest.sh "$guest"
.venv/bin/python -m compileall -q src # the guest cannot store byte code
rm -rf "$guest/logs"
mkdir "$guest/logs"
printf '%q ' env HOME="$HOME" FERROLB_ENVTEST_DIR="${FERROLB_ENVTEST_DIR:-}" .venv/bin/pytest -v --color=no --tb=short \
  --durations=0 -p no:cacheprovider --confcutdir=tests/kernel tests/kernel "$@" >"$guest/logs/command"

preload=
if grep -qw amx_tile /proc/cpuinfo; then
  scripts/install_packages.sh compiler
  preload=$guest/xstate.so
  gcc -O2 -shared -fPIC -Wl,-z,now -o "$preload" scripts/guest_xstate.c
fi

# On one core its system calls are several times faster. It signals its whole process group when it
# ends, and may leave helpers behind: so it gets a session and a PID namespace of its own.
core=$(awk -F '[-,\t]' '/^Cpus_allowed_list/ {print $NF}' /proc/self/status)
TMPDIR=/dev/shm timeout --foreground -s KILL 30m unshare --net --pid --fork --kill-child setsid --fork --wait taskset -c "$core" \
  env LD_PRELOAD="$preload" "$guest/root/usr/bin/linux.uml" mem=2G rootfstype=hostfs rootflags=/ ro quiet con=null con0=null,fd:1 \
  uml_dir="$guest/logs" init="$PWD/scripts/test_kernel.sh" FERROLB_GUEST=1 </dev/null | cat || true
[ -e "$guest/logs/passed" ] || { echo "failed; the programs' logs are in $guest/logs" >&2 && exit 1; }
