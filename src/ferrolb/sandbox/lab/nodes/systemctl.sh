#!/bin/bash
# A node's `systemctl`. It knows one unit, the kubelet's as kubeadm's package defines it, and the
# verbs that kubeadm uses. `systemctl supervise` is systemd's own part: it runs the unit until it is killed.
set -u
stopped=/run/kubelet.stopped pid_file=/run/kubelet.pid

run_kubelet() { # in a subshell; it is known before it looks, so `stop` cannot miss it
  echo $BASHPID >$pid_file
  [ ! -e $stopped ] && [ -e /var/lib/kubelet/config.yaml ] || exit 0
  for file in /var/lib/kubelet/kubeadm-flags.env /etc/default/kubelet; do
    [ ! -e $file ] || . $file
  done
  # shellcheck disable=SC2086 # lists of words
  exec env -i PATH="$PATH" kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/etc/kubelet.conf.d \
    --kubeconfig=/etc/kubernetes/kubelet.conf --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
    ${KUBELET_KUBEADM_ARGS-} ${KUBELET_EXTRA_ARGS-}
}

stop() {
  touch $stopped
  [ -s $pid_file ] || return 0
  pid=$(<$pid_file)
  kill "$pid" 2>/dev/null || return 0
  while [ -e "/proc/$pid" ]; do sleep 0.05; done
}

[ "$1" != supervise ] || while :; do
  (run_kubelet)
  rm -f $pid_file
  sleep 0.5
done

case "$1 ${2-}" in
"daemon-reload " | "is-enabled kubelet"* | "status kubelet"*) ;;
"is-active kubelet"*) if [ -e $stopped ]; then echo inactive && exit 3; else echo active; fi ;;
"stop kubelet"*) stop ;;
"start kubelet"*) rm -f $stopped ;;
"restart kubelet"*) stop && rm $stopped ;;
*) echo "Unit ${2-} could not be found." && exit 4 ;;
esac
