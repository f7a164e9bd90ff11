"""The limits that the manual states, each with the rule that recognizes it in any week."""

from itertools import combinations
from typing import NamedTuple

from tests.support.limits import Limits
from tests.support.weeks.connections import Connection
from tests.support.weeks.kubernetes import Workload
from tests.support.weeks.machines import SILENT, Trouble
from tests.support.weeks.outcome import Fault
from tests.support.weeks.story import APP_KINDS, Kind, Way

from ferrolb.platform import clock

LIMITS = Limits()

SHORT_FAULT_S = 5.0
"""MetalLB moves nothing for a shorter fault, so idle connections outlast it."""
PASSING_ENDS_S = 10.0
"""After so long a silence, no packet is passed to a node any more."""

_HARMLESS = (Kind.UPDATE, Kind.CRASH, Kind.API, Kind.CONTROLLER)
_LINK_LOSSES = (Kind.CUT, Kind.CABLE, Kind.SWITCH)
_CLIENTS = (Fault.CACHED_CLIENT, Fault.NEW_CLIENT)


class Breach(NamedTuple):
    fault: Fault
    workload: Workload
    nodes: set[str]
    """Those that the fault is about; for a lacking route, those that would serve."""
    connection: Connection | None = None


def reasons_to_move(world, workload):
    """Return the steps of today that may move an app's traffic."""
    app = workload.app
    return [
        step
        for step in world.steps_today
        if step.kind not in _HARMLESS
        and (step.kind not in APP_KINDS or step.target == app.name)
        and (step.kind is not Kind.ROUTER or app.way is Way.BGP)
    ]


def has_reason_to_move(world, workload):
    return bool(reasons_to_move(world, workload))


def _today(world, node, *troubles):
    return world.machines[node].spans(*troubles, since=world.day_began)


def _is_short_fault(step):
    return step.kind in _LINK_LOSSES and step.seconds < SHORT_FAULT_S


def _have_restarts_overlapped(world):
    absences = (span for node in world.machines for span in _today(world, node, Trouble.NO_SPEAKER))
    return any(a.began < b.ended and b.began < a.ended for a, b in combinations(absences, 2))


# New requests


@LIMITS.stated(
    "protocols/failover.md",
    "An address is told not to fail back, and moves to a node that clients cannot reach",
)
def no_failback_from_an_unreachable_node(breach, world):
    clients = world.clients_of(breach.workload)
    is_stranded = clients is not None and clients.owner in world.story.unreachable
    is_about_clients = breach.fault in _CLIENTS or breach.connection is not None
    return is_about_clients and is_stranded and world.settings.is_production


@LIMITS.stated(
    "layer2.md",
    "They cannot see changes or write events and statuses until the API server returns.",
)
def speakers_without_the_api_server(breach, world):
    if breach.fault is Fault.BAD_ROUTE:
        return False
    if breach.fault not in (*_CLIENTS, Fault.NO_ROUTE):
        return False
    machines = (world.machines[node] for node in world.serving(breach.workload))
    return all(machine.is_outdated for machine in machines if machine.is_working) and any(
        machine.is_outdated for machine in world.machines.values()
    )


@LIMITS.stated(
    "protocols/failover.md", "No speaker has the API server, and the owner loses its Pod"
)
def pod_lost_without_the_api_server(breach, world):
    is_unseen = any(pod.is_listed and not pod.runs for pod in breach.workload.pods)
    return breach.connection is None and is_unseen and world.machines.is_api_down


@LIMITS.stated(
    "bgp.md", "Without [BFD](bfd.md), a router keeps a dead node's routes for the hold time."
)
def dead_node_without_bfd(breach, world):
    is_silent = all(world.machines[node].is_silent for node in breach.nodes)
    return breach.fault is Fault.BAD_ROUTE and is_silent and not world.settings.is_production


@LIMITS.stated("bgp.md", "the router keeps the routes for up to 120 s")
def graceful_restart(breach, world):
    return breach.fault is Fault.BAD_ROUTE and breach.nodes <= world.router.stale


@LIMITS.stated("layer2.md", "Speakers keep announcing, stay ready, and take over from dead nodes.")
def route_of_a_speaker_without_the_api_server(breach, world):
    is_outdated = all(world.machines[node].is_outdated for node in breach.nodes)
    return breach.fault is Fault.BAD_ROUTE and is_outdated


# Moves


@LIMITS.stated(
    "bgp.md",
    "When a speaker stops, it withdraws its routes. The router then sends the traffic to another "
    "node, which breaks open connections.",
)
def restart_without_graceful_restart(breach, world):
    if breach.workload.app.way is not Way.BGP or world.settings.is_production:
        return False
    if breach.fault is Fault.NEEDLESS_MOVE:
        return all(world.machines[node].has(Trouble.NO_SPEAKER) for node in breach.nodes)
    has_restarted = any(_today(world, node, Trouble.NO_SPEAKER) for node in world.machines)
    is_new = breach.connection is not None and breach.connection.opened_at > world.day_began
    return has_restarted and (breach.fault is Fault.BUSY_CONNECTION or is_new)


@LIMITS.stated("bgp.md", "| the speaker crashes | stay, except with [BFD](bfd.md) |")
def crash_with_bfd(breach, world):
    is_withdrawal = breach.fault is Fault.NEEDLESS_MOVE and breach.workload.app.way is Way.BGP
    crashed = {step.target for step in world.steps_today if step.kind is Kind.CRASH}
    return is_withdrawal and world.settings.is_production and breach.nodes <= crashed


# Connections


@LIMITS.stated("connections.md", "Connections through a dead node, or to a Pod that has stopped.")
def dead_node_or_stopped_pod(breach, world):
    return breach.connection is not None and world.connections.has_lost_its_end(breach.connection)


@LIMITS.stated("failover.md", "Moving an address breaks its open TCP connections.")
def move_without_kept_connections(breach, world):
    """After short faults the address must be back before an idle connection notices."""
    if breach.connection is None or world.settings.is_production:
        return False
    reasons = reasons_to_move(world, breach.workload)
    if breach.connection.is_idle:
        return not all(map(_is_short_fault, reasons))
    return bool(reasons)


@LIMITS.stated("connections.md", "Connections during overlapping speaker restarts.")
def overlapping_restarts(breach, world):
    is_kept = breach.connection is not None and world.settings.is_production
    return is_kept and _have_restarts_overlapped(world)


@LIMITS.stated(
    "connections.md",
    "They stop sooner, after 10 to 14 s, if n2 is unreachable both by ping and on port 7946.",
)
def long_silence_of_a_carrier(breach, world):
    if breach.connection is None or not world.settings.is_production:
        return False
    silences = _today(world, breach.connection.node, *SILENT)
    return sum(min(span.ended, clock.now()) - span.began for span in silences) >= PASSING_ENDS_S


@LIMITS.stated("connections.md", "a short interruption of its network can break its own")
def silence_of_a_cordoned_carrier(breach, world):
    if breach.connection is None or not world.settings.is_production:
        return False
    node = breach.connection.node
    return any(
        silence.began < cordon.ended and cordon.began < silence.ended
        for silence in _today(world, node, *SILENT)
        for cordon in _today(world, node, Trouble.CORDONED)
    )
