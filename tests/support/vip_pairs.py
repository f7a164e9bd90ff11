"""Every pair of events for `ferrolb vip`: one node has the address, and it moves for a reason.

The promises are those of `ownership.judge`. Two events get more time only if one lets the address
expire.
"""

from tests.support import ownership_pairs
from tests.support.ownership.judge import MARGIN_S, QUIET_S, TWICE_S
from tests.support.ownership.knowledge import can_know
from tests.support.ownership_pairs import EVENTS, Event
from tests.support.vip_world import VIP, VipWorld

from ferrolb.decisions.election import elect

STEP_S = 0.1

REST_S = 8.0
"""From the end of the last event until all is at rest."""


def _striking(effect, seconds):
    return Event(lambda world, node: world.strike(node, effect, seconds), seconds, moves=True)


def _shut_down(world, node):
    """As systemd does: all get SIGTERM, and the network stays until the server has ended."""
    world.strike(node, "killed", 8.0)
    world.restart_speaker(node, 8.0)
    world.after(4.0, world.strike, node, "down", 4.0)


def _all_are_slow(world, _node):
    for node in world.nodes.values():
        world.after(world.random.random(), world.strike, node, "slow", 10.0)


VIP_EVENTS = {name: event for name, event in EVENTS.items() if name != "maintenance"} | {
    "long crash": _striking("stopped", 22.0),
    "long pause": _striking("paused", 22.0),
    "server is killed": _striking("killed", 4.0),
    "server hangs": _striking("hung", 6.0),
    "late answer": _striking("hung", 1.9)._replace(moves=False),
    "all are slow": Event(_all_are_slow, 11.0),
    "shutdown": Event(_shut_down, 10.0, moves=True),
}

EXPIRIES = {"long crash", "long pause"}
EXPIRY_S = 2.0
"""After these events, the address expires. The other nodes wait so much longer to be sure."""

SERVER_TROUBLES = {"late answer", "all are slow", "API is away"}
"""None is a reason to move. Beside another event, the owner's server can seem the worst."""


def case_at(seed):
    return ownership_pairs.case_at(seed, VIP_EVENTS)


def faults_of(case, *, report=None):
    """Run a case of `ownership_pairs`, and return the promises that it breaks."""
    world = VipWorld(case.setup).start()
    world.run(1.0 + world.random.random())
    world.moves.clear()
    world.takes.clear()
    (owner,) = world.holders
    order = [*dict.fromkeys((owner.name, *elect(VIP, world.nodes, scores={})))]
    events = [(at, name, world.nodes[order[role % len(order)]]) for at, name, role in case.events]
    world.disturbances = len(events)
    for at, name, node in events:
        world.after(at, VIP_EVENTS[name].begin, world, node)
    seconds = max(at + VIP_EVENTS[name].seconds for at, name, _ in events) + REST_S
    gap_s = outage_s = longest_outage_s = twice_s = 0.0
    for _ in range(int(seconds / STEP_S)):
        world.run(STEP_S)
        gap_s += STEP_S * (owner not in world.holders)
        twice_s += STEP_S * _is_doubled(world)
        outage_s = outage_s + STEP_S if _is_unserved(world) else 0.0
        longest_outage_s = max(longest_outage_s, outage_s)
    if report:
        report(
            case.setup, [(at, name, node.name) for at, name, node in events], *world.moves, sep="\n"
        )
    faults = []
    if longest_outage_s > _allowed_outage_s(case):
        faults.append(f"in time: no node has the address for {longest_outage_s:.1f} s")
    is_single = len(events) == 1
    doubles = [t for t in world.doubles if is_single or (t.is_in_contact and t.can_know)]
    if doubles or twice_s > TWICE_S:
        faults.append(f"never both: {doubles}, for {twice_s:.1f} s")
    if len(world.holders) != 1 or _is_unserved(world):
        faults.append(f"at rest: {[node.name for node in world.holders]} have the address")
    is_known = is_single or all(take.can_know for take in world.takes)
    if (world.moves or gap_s) and is_known and not _is_reason_to_move(events, owner):
        faults.append(f"it stays: {world.moves}, away for {gap_s:.1f} s")
    return faults


def _allowed_outage_s(case):
    allowed_s = case.setup.failover_s + MARGIN_S
    if EXPIRIES.isdisjoint(name for _, name, _ in case.events):
        return allowed_s
    return allowed_s + (EXPIRY_S if len(case.events) == 1 else QUIET_S)


def _is_doubled(world):
    holders = [node.name for node in world.holders if node.process]
    return len(holders) > 1 and world.contacts.have_lasted(holders)


def _is_unserved(world):
    """Return whether clients reach no node with the address, although one could take it."""
    node = world.nodes[world.cache[VIP]]
    if node.is_reachable and node in world.holders:
        return False
    started = (each.node for each in world.processes if each.holder.has_started)
    is_able = any(other.is_reachable and not other.paused for other in started)
    return is_able and can_know(world, "unserved", VIP, node.name)


def _is_reason_to_move(events, owner):
    on_owner = [name for _, name, node in events if node is owner]
    troubles = [name for _, name, _ in events if name in SERVER_TROUBLES]
    is_one_long_silence = on_owner == ["short silence"] * 2
    is_doubtful = len(events) > 1 and any(n != "late answer" or n in on_owner for n in troubles)
    return is_one_long_silence or is_doubtful or any(VIP_EVENTS[name].moves for name in on_owner)
