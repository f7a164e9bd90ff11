"""What administrators, kubelets and Prometheus do to a cluster whose programs run."""

import asyncio

from tests.programs.objects import annotated, condition, spec, status

from ferrolb.platform.telemetry import render


def cordon(cluster, name, *, is_cordoned=True):
    cluster.change(spec(f"Node {name}", unschedulable=is_cordoned))


async def drain(cluster, name):
    """Hand the addresses over, evict the Pods, and switch the node off."""
    cluster.change(annotated(f"Node {name}", "maintenance"))
    await asyncio.sleep(0.5)
    for one in list(cluster.server.objects["endpointslices"].values()):
        moved = [
            end | {"nodeName": "elsewhere"} if end["nodeName"] == name else end
            for end in one["endpoints"]
        ]
        cluster.server.put("endpointslices", one | {"endpoints": moved})
    await cluster.stop(name)
    cluster.unplug(name)
    cluster.change(condition(name, "Ready", "Unknown"), status(f"Pod {name}", phase="Failed"))


def revive(cluster, name):
    """Undo `drain`."""
    cluster.change(annotated(f"Node {name}", "maintenance", None), condition(name, "Ready", "True"))
    cluster.deploy(name)


def deploy_after_long_absence(cluster, name):
    """Start a speaker whose Pod has been unready for long."""
    cluster.deploy(name)
    unready = {"type": "Ready", "status": "False", "lastTransitionTime": "2000-01-01T00:00:00Z"}
    cluster.change(status(f"Pod {name}", conditions=[unready]))


def metrics_of(cluster, name):
    return render(cluster[name].registry)[0].decode()
