"""With the policy Cluster, new connections must avoid a silent node's Pods, and no others.

Only the rules that speakers write are judged. Those of an absent speaker expire in the kernel.
"""

from ipaddress import ip_address

from tests.support.weeks.outcome import Fault


def steering_faults(world, workload, announcers):
    """Yield each `Fault` in the rules for an app, with the node that has them."""
    if workload.is_local or not world.settings.keeps_connections:
        return
    for name in sorted(announcers):
        machine = world.machines[name]
        if machine.is_silent or not machine.is_working:
            continue
        avoided = _avoided(machine, workload)
        on_silent = {pod for pod in workload.pods if world.machines[pod.node].is_silent}
        if avoided - on_silent:
            yield Fault.AVOIDED_POD, name
        has_choice = any(map(_is_ready, world.kubernetes.backends(workload, name)))
        if has_choice and not machine.is_outdated and any(map(_is_ready, on_silent - avoided)):
            yield Fault.DEAD_POD, name


def _avoided(machine, workload):
    rules = machine.host.rules.get("steering")
    if not (rules and rules.pairs):
        return set()
    ip = workload.app.ip
    return {
        pod for pod in workload.pods if (ip, ip_address(pod.address(ip.version))) in rules.pairs
    }


def _is_ready(pod):
    return pod.is_listed and not pod.is_terminating
