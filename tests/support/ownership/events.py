"""What each kind of step does to a simulated cluster."""

from dataclasses import replace

from tests.support.builders import make_service
from tests.support.ownership.firewall import Rule

from ferrolb.decisions.announce import addresses_of

EFFECTS = {
    "crash": "stopped",
    "pause": "paused",
    "no-gossip": "no_gossip",
    "no-api": "no_api",
    "refused-api": "refused_api",
    "stale": "stale",
    "no-kubelet": "no_kubelet",
    "silence": "cut",
    "deaf": "deaf",
    "off": "down",
    "no-endpoint": "no_endpoint",
    "maintenance": "maintenance",
    "cordon": "cordoned",
    "terminating": "terminating",
    "no-ndp": "no_ndp",
    "no-rules": "no_rules",
    "no-forwarding": "no_forwarding",
    "no-overlay": "no_overlay",
}
"""The steps that are one fault of a `Node`. Their word is its name, or `all`."""

FILTERS = ("drop", "reject", "reset", "limit", "delay")
"""The steps that add a firewall's `Rule`. Their words are its protocol, source and target."""

SHUTDOWN_S = 2.0
"""From the end of a kubelet to that of its node's network."""


def is_fault(step):
    """Return whether a step can end, unlike an edit."""
    return step.kind not in {"service", "annotate", "clients", "arping"}


def is_disturbance(step):
    """Return whether a step counts as one of a story's faults: an edit does once speakers run."""
    return is_fault(step) or step.at >= 0


def begin(world, step, seconds):
    """Carry out a step, and undo it after so many seconds."""
    match step.kind:
        case "service":
            _write_service(world, *step.words)
        case "annotate":
            world.setup = replace(world.setup, annotation=step.words[0])
            world.on_api_changed()
        case "no-gateway":
            world.no_gateway.add(fault := object())
            world.after(seconds, world.no_gateway.remove, fault)
        case "loss":
            world.loss = float(*step.words)
            world.after(seconds, setattr, world, "loss", 0.0)
        case kind if kind in FILTERS:
            world.firewall.rules.append(rule := Rule(kind, *step.words))
            world.after(seconds, world.firewall.rules.remove, rule)
        case "clients" | "arping":
            pass  # `Run` sends their requests
        case kind:
            for name in world.nodes if step.words == ("all",) else step.words:
                _strike(world, world.nodes[name], kind, seconds)


def _strike(world, node, kind, seconds):
    match kind:
        case "restart":
            world.restart_speaker(node, seconds)
        case "unplug":  # the switch's port blocks for a while after the carrier is back
            world.strike(node, "no_carrier", seconds / 2)
            world.strike(node, "cut", seconds)
        case "shutdown":
            world.strike(node, "no_kubelet", seconds)
            world.restart_speaker(node, min(seconds, 2 * SHUTDOWN_S))
            if seconds > SHUTDOWN_S:
                world.after(SHUTDOWN_S, world.strike, node, "down", seconds - SHUTDOWN_S)
        case "killall":  # as k3s-killall.sh does it: the host stays up
            for effect in ("no_kubelet", "stopped", "no_rules"):
                world.strike(node, effect, seconds)
        case _:
            world.strike(node, EFFECTS[kind], seconds)


def _write_service(world, name, *ips):
    """Create or edit a Service; without addresses, delete it."""
    written = {each.key.name: [*map(str, addresses_of(each))] for each in world.services}
    written[name] = ips
    every = [ip for own in written.values() for ip in own]
    world.services = [
        make_service(
            key,
            status=own,
            local=world.setup.is_local,
            from_pool="pool",
            sharing="key" if any(every.count(ip) > 1 for ip in own) else None,
        )
        for key, own in written.items()
        if own
    ]
    world.statuses = {ip: node for ip, node in world.statuses.items() if str(ip) in every}
    world.on_api_changed()
