"""Every pair of events for `ferrolb vip`: one node has the address, and it moves for a reason."""

from math import inf
from typing import NamedTuple

from tests.support import ownership_pairs
from tests.support.limits import Limits
from tests.support.ownership.judge import MARGIN_S
from tests.support.ownership_pairs import EVENTS, Event
from tests.support.vip_world import LIFETIME_S, VIP, VipWorld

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
LONG_ABSENCES = {"shutdown", "long crash", "long pause"}
CUTS = {"long silence", "cable, then a port that blocks"}
PARTING = {"gossip fails", *CUTS}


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
    for at, name, node in events:
        world.after(at, VIP_EVENTS[name].begin, world, node)
    seconds = max(at + VIP_EVENTS[name].seconds for at, name, _ in events) + REST_S
    gap_s = outage_s = longest_outage_s = 0.0
    for _ in range(int(seconds / STEP_S)):
        world.run(STEP_S)
        gap_s += STEP_S * (owner not in world.holders)
        outage_s = outage_s + STEP_S if _is_unserved(world) else 0.0
        longest_outage_s = max(longest_outage_s, outage_s)
    if report:
        report(
            case.setup, [(at, name, node.name) for at, name, node in events], *world.moves, sep="\n"
        )
    on_owner = [name for _, name, node in events if node is owner]
    on_others = [name for _, name, node in events if node is not owner]
    if _is_one_long_hang([(at, name) for at, name, node in events if node is owner]):
        on_owner = ["server hangs"]
    pair = Pair(world, on_owner, on_others, longest_outage_s, _delay_s(case))
    faults = []
    if longest_outage_s > case.setup.failover_s + MARGIN_S and not OUTAGES.excuse(pair):
        faults.append(f"in time: no node has the address for {longest_outage_s:.1f} s")
    if world.doubles and not DOUBLES.excuse(pair):
        faults.append(f"never both: {world.doubles}")
    holders = [node.name for node in world.holders]
    is_known = holders == [world.cache[VIP]] or the_former_owner_has_missed_the_takeover(pair)
    if len(holders) != 1 or not is_known:
        faults.append(f"at rest: {holders} have the address")
    if (world.moves or gap_s) and not (_is_reason_to_move(on_owner) or MOVES.excuse(pair)):
        faults.append(f"it stays: {world.moves}, away for {gap_s:.1f} s")
    return faults


def _is_unserved(world):
    """Return whether clients reach no node with the address, although one could take it."""
    node = world.nodes[world.cache[VIP]]
    if node.is_reachable and node in world.holders:
        return False
    started = (each.node for each in world.processes if each.holder.has_started)
    return any(other.is_reachable and not other.paused for other in started)


def _delay_s(case):
    """Return from the start of a long absence to the end of a short event beside it."""
    starts = [at for at, name, _ in case.events if VIP_EVENTS[name].seconds > LIFETIME_S]
    ends = [at + s for at, name, _ in case.events if (s := VIP_EVENTS[name].seconds) < LIFETIME_S]
    return max(0.0, max(ends, default=0.0) - min(starts, default=inf))


def _is_one_long_hang(events):
    """Return whether two late answers of one server join into a hang of 3 s or more."""
    starts = [at for at, name in events if name == "late answer"]
    seconds = VIP_EVENTS["late answer"].seconds
    return len(starts) == 2 and 3.0 <= max(starts) - min(starts) + seconds <= 2 * seconds


def _is_reason_to_move(on_owner):
    is_one_long_silence = on_owner == ["short silence"] * 2
    return is_one_long_silence or any(VIP_EVENTS[name].moves for name in on_owner)


class Pair(NamedTuple):
    """Two events that have been played."""

    world: VipWorld
    on_owner: list
    on_others: list
    outage_s: float
    delay_s: float
    """As in a story, a deadline counts from the last change."""

    @property
    def events(self):
        return {*self.on_owner, *self.on_others}


OUTAGES = Limits()
"""When no node may have the address for longer than the failover time and `MARGIN_S`."""

DOUBLES = Limits()
"""When two nodes may have the address."""

MOVES = Limits()
"""When the address may leave a node that works."""

_BLIND_START = "If `vip` now starts on n2, it sees the address as free and may take it too."


@OUTAGES.stated("vip.md", "the address expires, and another node takes over 2 s later")
def the_address_of_an_absent_program_expires(pair):
    return "long crash" in pair.events and pair.outage_s < pair.delay_s + 2 + MARGIN_S


@OUTAGES.stated("vip.md", "If `vip` hangs, the takeover needs up to 20 s in total.")
def the_address_of_a_hanging_program_expires(pair):
    return "long pause" in pair.events and pair.outage_s < pair.delay_s + 20 - LIFETIME_S


@OUTAGES.stated("vip.md", "frozen on all other nodes meanwhile, they wait for up to 17 s after")
def the_only_successor_was_frozen(pair):
    is_absent = not {"long crash", "long pause"}.isdisjoint(pair.on_owner)
    was_frozen = len(pair.world.nodes) == 2 and "long pause" in pair.on_others
    return is_absent and was_frozen and pair.outage_s < LIFETIME_S + 2


@OUTAGES.stated("protocols/failover.md", "The only successor dies while the former owner is cut")
def the_former_owner_has_missed_the_takeover(pair):
    is_cut_off = not CUTS.isdisjoint(pair.on_owner)
    has_died = not {*CUTS, "reboot", "shutdown"}.isdisjoint(pair.on_others)
    return len(pair.world.nodes) == 2 and is_cut_off and has_died


@MOVES.stated("vip.md", _BLIND_START)
@DOUBLES.stated("vip.md", _BLIND_START)
def a_node_starts_blind(pair):
    return any(take.is_blind for take in pair.world.takes)


@DOUBLES.stated("vip.md", "until the partition ends, or until one node's `vip` lets the address")
def a_partition_has_just_ended(pair):
    """That takes a moment, or the address's lifetime if the owner's program is absent."""
    is_absent = not pair.events.isdisjoint(LONG_ABSENCES)
    return not pair.events.isdisjoint(PARTING) and (is_absent or not pair.world.lasting)


@MOVES.stated("vip.md", "If the server is stopping too, `vip` assumes a node shutdown")
def the_server_falls_silent_at_sigterm(pair):
    is_silent = "late answer" in pair.on_owner or "all are slow" in pair.events
    return is_silent and "restart" in pair.on_owner


@MOVES.stated("protocols/vip.md", "has passed no check for 2 s | `unready` | hands it to a `ready`")
def only_the_owner_has_seen_its_server_fail(pair):
    """Another node misses etcd's failure, or the owner its end; or its server is late first."""
    is_late_first = "late answer" in pair.on_owner and "all are slow" in pair.events
    return is_late_first or ("API is away" in pair.events and len(pair.events) > 1)
