"""frr-k8s itself, built from its module, with Debian's FRR on a node of a lab."""

import os
import subprocess
from functools import cache
from pathlib import Path
from typing import Any, Final

from ferrolb.sandbox.lab import Lab

_BUILD: Final = Path(__file__).parents[2] / "scripts" / "build_frr_k8s.sh"

_NODE: Final = """
cd / # the checkout may be in /tmp, which the reloader does not see
mkdir -p /run/frr
mount -t tmpfs tmpfs /run/frr
mkdir /run/frr/reloader /run/frr/etc
ln -s /run/frr/reloader /run/frr/etc/frr_reloader # the fixed path of what FRRNodeState reports
mount -t overlay overlay -o lowerdir=/run/frr/etc:/etc /etc
mount -t tmpfs tmpfs /etc/frr
echo 'service integrated-vtysh-config' > /etc/frr/vtysh.conf
touch /etc/frr/frr.conf
chown -R frr:frr /etc/frr /run/frr
/usr/lib/frr/zebra -d -P 0
/usr/lib/frr/bgpd -d -P 0 -p 0
export SHARED_VOLUME=/run/frr/reloader
# under nohup, the reloader could not trap the signal by which it gets its orders
env --default-signal=HUP \\
  unshare --mount sh -ec 'mount -t tmpfs tmpfs /tmp; exec "$0"' "$1/frr-reloader.sh" &
until [ -s $SHARED_VOLUME/reloader.pid ]; do sleep 0.1; done
export FRR_CONFIG_FILE=$SHARED_VOLUME/frr.conf FRR_RELOADER_PID_FILE=$SHARED_VOLUME/reloader.pid
export KUBECONFIG=$2 FRR_K8S_BGP_DEBOUNCE_TIMEOUT=100
exec "$1/frr-k8s" --node-name=$3 --namespace=$4 \\
  --metrics-bind-address=0 --health-probe-bind-address=0
"""
"""What the Pod of frr-k8s is on a node: FRR with files of its own, its reloader, the program."""

_POD: Final = """
echo 'service integrated-vtysh-config' > /etc/frr/vtysh.conf
touch /etc/frr/frr.conf
mkdir /etc/pam.d # Debian's vtysh needs it; FRR's own image is built without PAM
printf '%s sufficient pam_rootok.so\\n' auth account > /etc/pam.d/frr
chown -R frr:frr /etc/frr /var/run/frr
for daemon in zebra bfdd; do /usr/lib/frr/$daemon -d -P 0; done
/usr/lib/frr/bgpd -d -P 0 -p 0
/built/frr-reloader.sh &
until [ -s /etc/frr_reloader/reloader.pid ]; do sleep 0.1; done
export FRR_CONFIG_FILE=/etc/frr_reloader/frr.conf
export FRR_RELOADER_PID_FILE=/etc/frr_reloader/reloader.pid
exec /built/frr-k8s --node-name=$NODE --namespace=metallb-system \\
  --metrics-bind-address=0 --health-probe-bind-address=0
"""
"""The same in one container."""


def frr_k8s_pod(image: str) -> dict[str, Any]:
    """Return a Pod's spec for real nodes. Any image will do: the programs are this machine's."""
    borrowed = {path: path for path in ("/usr", "/etc/alternatives", "/etc/passwd", "/etc/group")}
    sources: dict[str, Any] = {
        target: {"hostPath": {"path": path}}
        for target, path in (borrowed | {"/built": str(_built())}).items()
    }
    own = ("/etc/frr", "/etc/frr_reloader", "/var/run/frr", "/var/log/frr", "/var/tmp", "/tmp")  # noqa: S108
    sources |= {target: {"emptyDir": {}} for target in own}
    container = {
        "name": "controller",
        "image": image,
        "command": ["/usr/bin/bash", "-ec", _POD],
        "env": [{"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}],
        "securityContext": {"capabilities": {"add": ["NET_ADMIN", "NET_RAW", "SYS_ADMIN"]}},
        "volumeMounts": [
            {"name": f"v{index}", "mountPath": target, "readOnly": target not in own}
            for index, target in enumerate(sources)
        ],
    }
    return {
        "hostNetwork": True,
        "terminationGracePeriodSeconds": 0,
        "containers": [container],
        "volumes": [{"name": f"v{index}", **one} for index, one in enumerate(sources.values())],
    }


def frr_k8s_definitions() -> str:
    """Return the definitions of its resources."""
    return (_built() / "definitions.yaml").read_text(encoding="utf-8")


def start_frr_k8s(
    lab: Lab, node: str, log: Path, namespace: str = "metallb-system"
) -> subprocess.Popen[bytes]:
    """Start it on a node; it ends with the lab."""
    kubeconfig = str(lab.folder / "kubeconfig-node")
    argv = ("unshare", "--mount", "sh", "-ec", _NODE, "sh", str(_built()), kubeconfig, node)
    with log.open("wb") as sink:
        words = lab.enter_argv(node, (*argv, namespace))
        return subprocess.Popen(words, stdout=sink, stderr=subprocess.STDOUT)


@cache
def _built() -> Path:
    """Build it where that has not been done; return the folder of its files."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ferrolb/frr-k8s"
    subprocess.run([_BUILD, folder], check=True)
    return folder
