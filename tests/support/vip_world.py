"""`ferrolb vip` in the speakers' simulated network, with kernels that keep its address.

The effect `no_endpoint` is a node's own API server failing, and `no_api` is etcd failing. A server
can also be `killed`, `hung`, or `slow`.
"""

from ipaddress import ip_address
from itertools import product
from math import inf
from random import Random
from types import SimpleNamespace

from tests.support.ownership_pairs import EVENTS, RETURN_S, ROLES, Event, case_of
from tests.support.ownership_world import WAY_S, Network, Process, World

from ferrolb.decisions.election import elect
from ferrolb.protocols.arp_ndp import Claimed, Reply
from ferrolb.vip.holder import Holder
from ferrolb.vip.peers import JOIN_S
from ferrolb.vip.program import RENEW_S, STOPPING_CHECK_S
from ferrolb.vip.readiness import CHECK_S
from ferrolb.vip.server import Check

VIP = ip_address("10.20.128.1")
LIFETIME_S = 15.0
LATE_S = 1.25
"""The kernel rounds the timer that removes an address."""

API_TIMEOUT_S = 1.0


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
LONG = {"long crash", "long pause"}
PARTING = {"gossip fails", "long silence", "cable, then a port that blocks"}


class VipProcess(Process):
    """It calls the holder as `vip.program` does."""

    def __init__(self, world, node):
        super().__init__(world, node, proxy_s=0.0)
        self.holder = Holder(
            node.name,
            (VIP,),
            inherited=(VIP,) if node in world.holders else (),
            is_routed=world.is_routed,
            failover_s=world.failover_times.get(node.name, world.setup.failover_s),
            lifetime_s=LIFETIME_S,
            chance=world.random.random,
            node_at=lambda mac: world.by_mac[mac].name if mac in world.by_mac else None,
            now=world.now,
        )
        self.machine, self.announcer, self.held = self.holder.machine, self.holder.announcer, None
        self.announcer.set_listener(
            SimpleNamespace(on_request=self._on_request, on_frame=self.machine.on_frame)
        )

    def _on_request(self, interface, ip, *, client, now, **_):
        self.machine.on_client(interface, client, now=now)

    def start(self):
        self.spawn(self._check)
        yield from self._until(lambda: self.holder.has_started, JOIN_S)
        self.machine.on_joined(now=self.world.now)
        yield from self._until(lambda: self.holder.has_started)
        self.is_starting = False
        self.world.after(WAY_S, self.world.gossip)
        while True:
            yield RENEW_S
            self.act()
            self.world.write_address(self.node, self.held)

    def _check(self):
        yield self.world.random.random() * CHECK_S
        while True:
            yield from self._ask(self.holder.on_check, API_TIMEOUT_S, needs_etcd=True)
            yield CHECK_S

    def _ask(self, report, timeout_s, *, needs_etcd):
        """A slow server needs up to 5 s, and a hung one answers when it runs again."""
        world, node, late_at = self.world, self.node, self.world.now + timeout_s
        answer_at = world.now + world.random.uniform(1.0, 5.0)
        while (node.hung or (node.slow and world.now < answer_at)) and not node.killed:
            yield min(0.1, late_at - world.now + WAY_S)
            if world.now >= late_at:
                late_at = world.now + timeout_s + WAY_S
                report(Check.LATE, now=world.now)
        check = Check.FAILED if node.no_endpoint or (node.no_api and needs_etcd) else Check.PASSED
        report(Check.DOWN if node.killed else check, now=world.now)

    def _check_often(self):
        while True:
            yield from self._ask(self.holder.on_last_check, API_TIMEOUT_S / 2, needs_etcd=False)
            yield STOPPING_CHECK_S

    def leave(self):
        self.holder.on_stopping(now=self.world.now)
        self.spawn(self._check_often)
        while not self.holder.may_end(now=self.world.now):
            yield STOPPING_CHECK_S
        yield STOPPING_CHECK_S
        self.world.after(0.0, self.world.end_program, self)

    def act(self):
        world, holder, now = self.world, self.holder, self.world.now
        for echo in self.machine.nodes.take_echoes(now=now):
            world.echo(self, echo)
        actions = holder.take_actions(now=now)
        if holder.has_started and holder.held != self.held:
            self.held = holder.held
            world.write_address(self.node, self.held)
        for action in actions:
            self.carry_out(action, now)
        for sent in self.announcer.frames_to_send(now=now):
            world.claim(self.node, sent)
        frame_at = self.announcer.next_deadline() or inf
        if (
            due := min(holder.next_deadline(), self.machine.nodes.next_echo(), frame_at)
        ) < self.timer_at:
            self.timer_at = due
            world.at(max(due, now + 1e-5), self.wake, due)

    def on_members(self, *, now):
        self.holder.on_members(dict(self.members), now=now)

    def on_frame(self, frame, sender, sent_at, *, now):
        outcome = self.announcer.on_frame(2, frame, now=now)
        outcome = outcome.reply if isinstance(outcome, Claimed) else outcome
        if isinstance(outcome, Reply):
            self.world.reply(self.node, outcome, sender)


class VipWorld(World):
    """`doubles` has each time that a node added the address beside one that it reaches.

    `lasting` is not empty if both still had it a moment later.
    """

    def __init__(self, setup, *, is_routed=False):
        super().__init__(setup)
        self.failover_times = {}
        self.is_routed, self.doubles, self.lasting = is_routed, [], []
        self._expires_at = {}
        for node in self.nodes.values():
            node.killed, node.hung, node.slow = set(), set(), set()

    @property
    def holders(self):
        return [node for node, at in self._expires_at.items() if self.now < at]

    def write_address(self, node, held):
        if held and node not in self.holders:
            reached = [other for other in self.holders if self.connects(node, other)]
            self.doubles += [(self.now, node.name, other.name) for other in reached]
            if reached:
                self.after(RETURN_S, lambda: self.lasting.extend(self.holders[1:]))
        self._expires_at[node] = self.now + LIFETIME_S + LATE_S if held else -inf

    def start_speaker(self, node, proxy_s=0.0):
        if node.down:
            self.write_address(node, ())
        elif node.process is None and not node.stopped:
            node.paused.clear()
            process = node.process = VipProcess(self, node)
            process.deliver(process.on_carrier)
            self.gossip()
            process.spawn(process.start)

    def update_view(self, process):
        """It has no view of the API."""

    def probe(self, node, sent, mac):
        super().probe(node, sent, mac)
        if sent.ip == VIP and self.setup.network is Network.PLAIN:
            for other in self.holders:
                if other is not node and mac in {None, other.mac} and self.passes(other):
                    self.tell(node, VIP, other.mac, is_answer=True)


def case_at(seed):
    """Return the case of a number; consecutive numbers go through all pairs, in a mixed order."""
    pairs = [*product(VIP_EVENTS, VIP_EVENTS, ROLES)]
    Random(0).shuffle(pairs)
    return case_of(*pairs[seed % len(pairs)], seed=seed // len(pairs))


def faults_of(case, *, report=None):
    """Run a case of `ownership_pairs`, and return the promises that it breaks."""
    world = VipWorld(case.setup).start()
    world.run(1.0 + world.random.random())
    world.moves.clear()
    (owner,) = world.holders
    order = [*dict.fromkeys((owner.name, *elect(VIP, world.nodes, scores={})))]
    events = [(at, name, world.nodes[order[role % len(order)]]) for at, name, role in case.events]
    for at, name, node in events:
        world.after(at, VIP_EVENTS[name].begin, world, node)
    on_owner = [name for _, name, node in events if node is owner]
    names = [name for _, name, _ in events]
    may_move = any(VIP_EVENTS[name].moves for name in on_owner)
    may_move |= on_owner == ["short silence"] * 2
    # a node that misses the failure of etcd, or its end, seems to have the better server
    may_move |= "API is away" in names and len({*names}) > 1
    # a prompt server that falls silent just at vip's SIGTERM seems to be ending
    may_move |= "restart" in on_owner and ("late answer" in on_owner or "all are slow" in names)
    # the owner's server may then be silent for 3 s before any other is late
    may_move |= "late answer" in on_owner and "all are slow" in names
    may_move |= _may_start_blind(world, {*names})
    gap_s = 0.0
    for _ in range(int(10 * (max(at + VIP_EVENTS[name].seconds for at, name, _ in events) + 8))):
        world.run(0.1)
        gap_s += 0.1 * (owner not in world.holders)
    if report:
        report(
            case.setup, [(at, name, node.name) for at, name, node in events], *world.moves, sep="\n"
        )
    doubles = () if _is_stated_limit(world, {*names}) else world.doubles
    faults = [f"never both: {double}" for double in doubles]
    if [node.name for node in world.holders] != [world.cache[VIP]]:
        faults.append(f"at rest: {[node.name for node in world.holders]} have the address")
    if not may_move and (world.moves or gap_s):
        faults.append(f"it stays: {world.moves}, away for {gap_s:.1f} s")
    return faults


def _may_start_blind(world, names):
    """A program starts while no other runs, and the switch hides the kernel's answer."""
    is_hidden = world.setup.network is not Network.PLAIN
    absences = {"restart", "crash", "reboot", "shutdown", *LONG}
    return is_hidden and len(world.nodes) == 2 and names <= absences


def _is_stated_limit(world, names):
    """The end of a partition takes a moment, or the lifetime if the owner's program is absent."""
    is_parted = not names.isdisjoint(PARTING)
    is_absent = not names.isdisjoint({"shutdown", *LONG})
    return _may_start_blind(world, names) or (is_parted and (is_absent or not world.lasting))
