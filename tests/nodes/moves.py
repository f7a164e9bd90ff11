"""Moves the address `WEB` between real nodes."""

from tests.nodes.traffic import WEB
from tests.support.cluster import wait_until

SYSTEM = "-n=metallb-system"
NODES = ("n1", "n2", "n3")


def wait_reached_at(cluster, nodes):
    """Wait until the client itself sends the address's packets to one of these nodes."""
    macs = [one.mac for one in cluster.lab.status().nodes if one.name in nodes]

    def has_moved():
        known = cluster.lab.exec("client", ["ip", "neighbour", "show", WEB]).stdout
        return any(mac in known for mac in macs)

    wait_until(f"the client sends to {nodes}", has_moved)


def state(cluster, node):
    return cluster.get("configurationstate", f"speaker-{node}", SYSTEM)


def begin_maintenance(cluster, node, undo):
    cluster.kubectl("annotate", "node", node, "ferrolb.io/maintenance=true")
    undo.callback(cluster.kubectl, "annotate", "node", node, "ferrolb.io/maintenance-")
    wait_reached_at(cluster, set(NODES) - {node})
