#!/bin/bash
# A node's first process, and the way into a node. DISK is the node's folder; `cgroups` there names
# its control groups, `pid` its first process, and `bin` has programs that only this node has.
#   node.sh boot DISK NAME           run the first process until it is killed; it writes `booted`
#   node.sh enter DISK COMMAND...    run a command on the node; it ends with this process
set -euo pipefail
verb=$1 disk=$2
shift 2

# With cgroup v2 a group has either processes or controllers for its children. So the node's
# processes are in a leaf of its group.
leaf=
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then leaf=init.scope; fi

join() { # CHILD: a control group cannot be joined from a namespace that does not show it
  while read -r group; do echo $$ >"$group/$1/cgroup.procs"; done <"$disk/cgroups"
}

delegate() { # + or -: gives the controllers of cgroup v2 to the node's children, or takes them
  read -r group <"$disk/cgroups"
  read -ra controllers <"$group/cgroup.controllers"
  echo "${controllers[@]/#/$1}" >"$group/cgroup.subtree_control"
}

mount_cgroups() { # the node's own as the root of each hierarchy
  umount --recursive --lazy /sys # else the kubelet finds the machine's first
  mount -t sysfs sysfs /sys
  if [ "$leaf" ]; then
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    return
  fi
  mount -t tmpfs -o mode=755 cgroup /sys/fs/cgroup
  while IFS=: read -r _ controllers _; do
    [ -n "$controllers" ] || continue # version 2, without a controller
    folder=/sys/fs/cgroup/${controllers#name=} options=$controllers
    if [ "$controllers" != "${controllers#name=}" ]; then options=none,$controllers; fi
    mkdir "$folder"
    mount -t cgroup -o "$options" cgroup "$folder"
  done </proc/self/cgroup
}

keep_kernel() { # the kubelet insists on these settings of the whole machine: it shall find them so
  while read -r key value; do
    echo "$value" >"$disk/sysctl/${key//\//.}"
    mount --bind "$disk/sysctl/${key//\//.}" "/proc/sys/$key"
  done <<VALUES
vm/overcommit_memory 1
vm/panic_on_oom 0
kernel/panic 10
kernel/panic_on_oops 1
kernel/keys/root_maxkeys 1000000
kernel/keys/root_maxbytes 25000000
VALUES
}

mount_disk() { # what a machine has of its own; the rest is this machine's
  mkdir -p "$disk"/{etc,etc.work,lib,lib.work,libexec,libexec.work,containerd,kubelet,log}
  mount -t tmpfs -o mode=755 run /run
  mkdir -p /run/lock /run/netns
  mount -t overlay -o "lowerdir=/etc,upperdir=$disk/etc,workdir=$disk/etc.work" etc /etc
  mount -t overlay -o "lowerdir=/var/lib,upperdir=$disk/lib,workdir=$disk/lib.work" lib /var/lib
  # kubeadm's kubelet and controller manager make a folder in it
  mount -t overlay -o "lowerdir=/usr/libexec,upperdir=$disk/libexec,workdir=$disk/libexec.work" libexec /usr/libexec
  mount --bind "$disk/log" /var/log
  for folder in containerd kubelet; do
    mkdir -p "/var/lib/$folder"
    mount --bind "$disk/$folder" "/var/lib/$folder"
  done
  mount --make-rshared / # volumes propagate into Pods that ask for it
}

case $verb in
boot)
  if [ "$leaf" ]; then delegate -; fi
  join .
  exec unshare --cgroup -- "$0" isolate "$disk" "$1"
  ;;
isolate)
  if [ "$leaf" ]; then
    mkdir "$(<"$disk/cgroups")/$leaf"
    join "$leaf"
    delegate +
  fi
  exec nsenter --net="/run/netns/$1" -- \
    unshare --mount --pid --fork --uts --ipc --kill-child -- "$0" init "$disk" "$1"
  ;;
init)
  hostname "$1"
  mount --make-rprivate /
  mount -t proc proc /proc
  mount_cgroups
  mkdir -p "$disk/sysctl"
  keep_kernel
  # of a machine that boots the network is empty
  nft flush ruleset
  ip link delete cni0 2>/dev/null || true
  mount_disk
  : >"$disk/booted"
  # Bash reaps orphans while it waits
  while :; do sleep 86400 & wait $! || true; done
  ;;
enter)
  join "$leaf"
  pid=$(<"$disk/pid")
  PATH=$disk/bin:$PATH exec nsenter --target="$pid" --all -- setpriv --pdeathsig=KILL -- "$@"
  ;;
esac
