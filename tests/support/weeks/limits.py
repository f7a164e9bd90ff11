"""The documented limits, each with the rule that recognizes it in any week."""

from math import inf
from typing import NamedTuple

from tests.support.limits import Limits
from tests.support.weeks.connections import Connection
from tests.support.weeks.kubernetes import Workload
from tests.support.weeks.machines import SILENT, Trouble
from tests.support.weeks.outcome import Fault
from tests.support.weeks.story import APP_KINDS, Kind, Trait, Way

from ferrolb.platform import clock

LIMITS = Limits()

SHORT_FAULT_S = 5.0
"""MetalLB moves nothing for a shorter fault, so idle connections outlast it."""
PASSING_ENDS_S = 5.0
"""After so long a silence, no packet is passed to a node any more."""
NEWS_S = 2.0
"""After its link has returned, a node waits so long for another speaker."""
GOSSIP_S = 0.5
"""Until the other speakers know that a node has withdrawn a route."""

_HARMLESS = (Kind.UPDATE, Kind.UPGRADE, Kind.CRASH, Kind.API, Kind.CONTROLLER, Kind.BLOCK)
_SILENCES = (Kind.CUT, Kind.CABLE, Kind.SWITCH, Kind.PAUSE, Kind.SUSPEND)
_CLIENTS = (Fault.CACHED_CLIENT, Fault.NEW_CLIENT)
_OF_ONE_NODE = (Fault.BAD_ROUTE, Fault.DEAD_POD, Fault.AVOIDED_POD)


class Breach(NamedTuple):
    fault: Fault
    workload: Workload
    nodes: set[str]
    """Those that the fault is about; for a lacking route, those that would serve."""
    connection: Connection | None = None
    follows_change: bool = False
    """Whether a change of the fit nodes has justified the move that broke the connection."""

    @property
    def key(self):
        """What stays the same while it lasts. Some faults are a breach for each node."""
        return (self.fault, *self.nodes) if self.fault in _OF_ONE_NODE else self.fault


def reasons_to_move(world, workload):
    """Return the steps of today that may move an app's traffic."""
    app = workload.app
    if app.way is Way.LAYER2 and world.settings.waits_like_metallb(app) and _is_short_day(world):
        return []
    has_restarts = any(_today(world, node, Trouble.NO_SPEAKER) for node in world.machines)
    cordons_count = world.heeds_cordons(workload) or has_restarts  # a cordon ends the grace
    return [
        step
        for step in world.steps_today
        if step.kind not in _HARMLESS
        and (step.kind not in APP_KINDS or step.target == app.name)
        and (step.kind is not Kind.CORDON or cordons_count)
        and (step.kind is not Kind.ROUTER or app.way is Way.BGP)
    ]


def would_metallb_keep(world, workload):
    """Return whether today's only fault is too short for MetalLB, and no setting asks for haste."""
    settings, app = world.settings, workload.app
    has_bfd = app.way is Way.BGP and settings.is_production
    is_hasty = not (settings.keeps_connections or settings.waits_like_metallb(app))
    return _is_short_day(world) and not (has_bfd or is_hasty)


def _is_short_day(world):
    steps = [step for step in world.steps_today if step.kind not in (Kind.API, Kind.CONTROLLER)]
    return len(steps) == 1 and _is_short_fault(steps[0])


def _today(world, node, *troubles):
    return world.machines[node].spans(*troubles, since=world.day_began)


def _should_be_kept(breach, world):
    """Return whether a connection has broken although the speakers keep connections."""
    return breach.connection is not None and world.settings.keeps_connections


def _is_short_fault(step):
    return step.kind in _SILENCES and step.seconds < SHORT_FAULT_S


def _has_stopped_drained(world, node):
    """Return whether a node's speaker knew of a cordon or maintenance at each of its stops."""
    stops = [span.began for span in _today(world, node, Trouble.NO_SPEAKER)]
    marks = _today(world, node, Trouble.CORDONED, Trouble.MAINTENANCE)
    may_be_blind = any(step.kind in (Kind.API, *_SILENCES) for step in world.steps_today)
    is_marked = all(any(mark.began < stop < mark.ended for mark in marks) for stop in stops)
    return is_marked and not may_be_blind


def _signs_of_a_shutdown(world, node):
    """Return the present absence of a node's speaker with each trouble that has ended its grace."""
    return [
        (absence, sign)
        for absence in world.machines[node].spans(Trouble.NO_SPEAKER, since=clock.now())
        for sign in _today(world, node, Trouble.CORDONED, Trouble.NO_KUBELET, Trouble.BOOTING)
        if absence.overlaps(sign)
    ]


# New requests


@LIMITS.stated("failover.md", "Limits")
def no_failback_from_an_unreachable_node(breach, world):
    clients = world.clients_of(breach.workload)
    is_stranded = clients is not None and clients.owner in world.story.unreachable
    is_about_clients = breach.fault in _CLIENTS or breach.connection is not None
    return is_about_clients and is_stranded and world.settings.is_production


@LIMITS.stated("layer2.md", "When the API server is gone")
def speakers_without_the_api_server(breach, world):
    """No node that would serve can know that it is needed."""
    if breach.fault not in (*_CLIENTS, Fault.NO_ROUTE):
        return False
    serving = (world.machines[node] for node in world.serving(breach.workload))
    working = [machine for machine in serving if machine.is_working]
    return bool(working) and all(machine.is_outdated for machine in working)


@LIMITS.stated("failover.md", "When the grace ends early")
def no_grace_for_a_node_that_shuts_down(breach, world):
    """Without the grace nobody stands in, even if no other node can take the address."""
    serving = world.serving(breach.workload)
    if breach.fault is not Fault.NEW_CLIENT or any(world.machines[n].is_working for n in serving):
        return False
    return bool(_signs_of_a_shutdown(world, world.clients_of(breach.workload).owner))


@LIMITS.stated("decisions/failover/__init__.py", "Slower failovers")
def dead_successor_at_the_end_of_the_grace(breach, world):
    """Nobody pings a node without addresses until it is next in line."""
    if breach.fault is not Fault.NEW_CLIENT:
        return False
    owner = world.clients_of(breach.workload).owner
    others = (world.machines[node] for node in world.machines.keys() - {owner})
    failover_s = world.settings.failover_s(breach.workload.app)
    return any(machine.is_silent for machine in others) and any(
        clock.now() < max(absence.began, sign.began) + failover_s
        for absence, sign in _signs_of_a_shutdown(world, owner)
    )


@LIMITS.stated("decisions/failover/__init__.py", "Slower failovers")
def lone_node_awaits_news_of_the_owners(breach, world):
    if breach.fault not in _CLIENTS:
        return False
    heard = [one for one in world.machines.values() if one.is_working and not one.is_silent]
    return len(heard) == 1 and bool(heard[0].spans(Trouble.UNPLUGGED, since=clock.now() - NEWS_S))


@LIMITS.stated("failover.md", "When the grace ends early")
def no_grace_after_a_node_has_seemed_dead(breach, world):
    """Nobody stands in again if it returns without its speaker."""
    serving = world.serving(breach.workload)
    if breach.fault is not Fault.NEW_CLIENT or any(world.machines[n].is_working for n in serving):
        return False
    owner = world.clients_of(breach.workload).owner
    failover_s = world.settings.failover_s(breach.workload.app)
    return any(
        absence.overlaps(silence) and silence.ended - silence.began > failover_s
        for absence in world.machines[owner].spans(Trouble.NO_SPEAKER, since=clock.now())
        for silence in _today(world, owner, *SILENT)
    )


@LIMITS.stated("failover.md", "Limits")
def pod_lost_without_the_api_server(breach, world):
    is_unseen = any(pod.is_listed and not pod.runs for pod in breach.workload.pods)
    return breach.connection is None and is_unseen and world.machines.is_api_down


@LIMITS.stated("failover.md", "Limits")
def former_owner_has_missed_the_takeover(breach, world):
    """No node is left that could tell it."""
    if breach.fault is not Fault.CACHED_CLIENT:
        return False
    answering = world.clients_of(breach.workload).answers
    others = (world.machines[node] for node in world.machines.keys() - answering)
    return all(machine.is_silent for machine in others) and any(
        cut.began < death.began <= cut.ended
        for owner in answering
        for cut in _today(world, owner, Trouble.CUT)
        for successor in breach.nodes
        for death in _today(world, successor, *SILENT)
    )


@LIMITS.stated("bgp.md", "Set the hold time")
def dead_node_without_bfd(breach, world):
    is_silent = all(world.machines[node].is_silent for node in breach.nodes)
    return breach.fault is Fault.BAD_ROUTE and is_silent and not world.settings.is_production


@LIMITS.stated("bgp.md", "Keep routes while a speaker restarts")
def graceful_restart(breach, world):
    """Not on a drained node: its speaker withdraws the routes when it stops."""
    if breach.fault is not Fault.BAD_ROUTE or not breach.nodes <= world.router.stale:
        return False
    return not any(_has_stopped_drained(world, node) for node in breach.nodes)


@LIMITS.stated("layer2.md", "When the API server is gone")
def route_of_a_speaker_without_the_api_server(breach, world):
    is_outdated = all(world.machines[node].is_outdated for node in breach.nodes)
    return breach.fault is Fault.BAD_ROUTE and is_outdated


# Moves


@LIMITS.stated("bgp.md", "Keep routes while a speaker restarts")
def restart_without_graceful_restart(breach, world):
    if breach.workload.app.way is not Way.BGP or world.settings.is_production:
        return False
    if breach.fault is Fault.NEEDLESS_MOVE:
        return all(world.machines[node].has(Trouble.NO_SPEAKER) for node in breach.nodes)
    has_restarted = any(_today(world, node, Trouble.NO_SPEAKER) for node in world.machines)
    is_lost = breach.fault is Fault.BUSY_CONNECTION and not world.settings.keeps_connections
    return has_restarted and is_lost


@LIMITS.stated("failover.md", "When the grace ends early")
def no_stand_in_after_all_have_restarted(breach, world):
    """The address moves for a new client, and takes the connections that are not kept."""
    is_lost = breach.connection is not None and not world.settings.keeps_connections
    is_move = breach.fault is Fault.NEEDLESS_MOVE or is_lost
    if not is_move or breach.workload.app.way is not Way.LAYER2:
        return False
    [owner] = breach.nodes
    restarts = [_today(world, node, Trouble.NO_SPEAKER) for node in world.machines]
    return any(
        all(any(map(absence.overlaps, of_node)) for of_node in restarts)
        for absence in _today(world, owner, Trouble.NO_SPEAKER)
    )


@LIMITS.stated("failover.md", "When the grace ends early")
def a_client_keeps_asking(breach, world):
    """No stand-in answers for a node that has no interface in the clients' network.

    When its speaker is back, the address returns to it.
    """
    if breach.fault is not Fault.NEEDLESS_MOVE or breach.workload.app.way is not Way.LAYER2:
        return False
    unreachable = set(world.story.unreachable)
    owner = world.clients_of(breach.workload).owner
    is_return = owner in unreachable and bool(_today(world, owner, Trouble.NO_SPEAKER))
    return breach.nodes <= unreachable or is_return


@LIMITS.stated("bgp.md", "Keep routes while a speaker restarts")
def crash_with_bfd(breach, world):
    is_withdrawal = breach.fault is Fault.NEEDLESS_MOVE and breach.workload.app.way is Way.BGP
    crashed = {step.target for step in world.steps_today if step.kind is Kind.CRASH}
    return is_withdrawal and world.settings.is_production and breach.nodes <= crashed


@LIMITS.stated("bgp.md", "Routers that keep a dead node's routes")
def admin_down_as_a_failure(breach, world):
    if breach.fault is not Fault.NEEDLESS_MOVE or breach.workload.app.way is not Way.BGP:
        return False
    drops = world.settings.is_production and Trait.ADMIN_DOWN in world.story.router
    return drops and all(world.machines[node].has(Trouble.NO_SPEAKER) for node in breach.nodes)


# Connections


@LIMITS.stated("connections.md", "What still breaks")
def dead_node_or_stopped_pod(breach, world):
    return breach.connection is not None and world.connections.has_lost_its_end(breach.connection)


@LIMITS.stated("concepts.md", "What happens to connections")
def move_after_a_change_of_the_fit_nodes(breach, world):
    """After short faults the address must be back before an idle connection notices."""
    if not breach.follows_change or world.settings.keeps_connections:
        return False
    reasons = reasons_to_move(world, breach.workload)
    if breach.connection.is_idle:
        return not all(map(_is_short_fault, reasons))
    return bool(reasons)


@LIMITS.stated("decisions/connections/__init__.py", "Limits")
def overlapping_restarts(breach, world):
    if not _should_be_kept(breach, world):
        return False
    absences = (span for node in world.machines for span in _today(world, node, Trouble.NO_SPEAKER))
    going_on = [span for span in absences if span.ended > clock.now()]
    return len(going_on) > 1


@LIMITS.stated("decisions/connections/__init__.py", "Limits")
def start_beside_an_absent_carrier(breach, world):
    """For the others, a speaker is also down while its node is unreachable."""
    if not _should_be_kept(breach, world):
        return False
    carrier = breach.connection.node
    return any(
        restart.overlaps(absence)
        for absence in _today(world, carrier, Trouble.NO_SPEAKER, *SILENT)
        for node in world.machines.keys() - {carrier}
        for restart in _today(world, node, Trouble.NO_SPEAKER)
    )


@LIMITS.stated("decisions/connections/__init__.py", "Limits")
def new_carrier_behind_an_absent_one(breach, world):
    """Packets pass from carrier to carrier in the order of their names."""
    if not _should_be_kept(breach, world):
        return False
    connection = breach.connection
    return any(
        absence.began < connection.carrier_since
        for node in world.connections.way_of(connection)
        if node < connection.node
        for absence in world.machines[node].spans(Trouble.NO_SPEAKER, since=clock.now())
    )


@LIMITS.stated("connections.md", "What still breaks")
def rebooted_node_without_rules(breach, world):
    if not _should_be_kept(breach, world):
        return False
    way = world.connections.way_of(breach.connection)
    return any(
        _today(world, node, Trouble.OFF)
        and not world.machines[node].is_working
        and "connections" not in world.machines[node].host.rules
        for node in way[-1:]
    )


@LIMITS.stated("connections.md", "When a carrier is silent")
def long_silence_of_a_carrier(breach, world):
    if not _should_be_kept(breach, world):
        return False
    silences = _today(world, breach.connection.node, *SILENT)
    return sum(min(span.ended, clock.now()) - span.began for span in silences) >= PASSING_ENDS_S


@LIMITS.stated("connections.md", "When a carrier is silent")
def silence_of_a_routed_carrier(breach, world):
    """A carrier that has withdrawn its route, as after a cordon, is awaited."""
    if not _should_be_kept(breach, world) or breach.connection.is_idle:
        return False
    node = breach.connection.node
    routed_at = world.routed_at[breach.workload].get(node, -inf)
    return any(silence.began < routed_at + GOSSIP_S for silence in _today(world, node, *SILENT))


@LIMITS.stated("connections.md", "When a carrier is silent")
def silence_of_a_carrier_that_seems_to_shut_down(breach, world):
    if not _should_be_kept(breach, world):
        return False
    node = breach.connection.node
    return any(
        silence.overlaps(absence)
        for silence in _today(world, node, *SILENT)
        for absence in _today(world, node, Trouble.NO_SPEAKER)
    )
