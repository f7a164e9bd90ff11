"""The other speakers: the gossip, and how its members are found."""

from __future__ import annotations

import asyncio
import os
import random
from dataclasses import dataclass, replace
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.connections import STARTING, with_offer
from ferrolb.decisions.election import (
    DRAINS,
    MARK,
    PROTOCOL,
    Report,
    completed,
    fitness_of,
    is_shortened,
    keeps_lifelines,
    knows_draining,
    knows_preferences,
    lost_interfaces,
    read_report,
    reads_long_marks,
    reports_of,
    shortened,
    with_lost,
    with_report,
    working_sessions,
)
from ferrolb.decisions.failover import Speaker
from ferrolb.model import NodeName
from ferrolb.platform.kube import ApiError, half_to_full, list_pods
from ferrolb.platform.net import (
    REJOIN_S,
    GossipBindError,
    GossipDriver,
    Rejoin,
    aes_gcm,
    source_address,
)
from ferrolb.platform.reconcile import Backoff
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger
from ferrolb.platform.timeouts import timeout
from ferrolb.protocols.gossip import (
    KEY_BYTES,
    LAN,
    OLD_KEY_BYTES,
    WAN,
    CrashRefuted,
    DeathDenied,
    JoinFailed,
    JoinSucceeded,
    Keyring,
    MemberCrashed,
    MemberHeard,
    MemberJoined,
    MemberLeft,
    Membership,
    MemberState,
    MemberUpdated,
    SettingsError,
    SocketAddress,
    SuspectsChanged,
    SuspicionDenied,
    UserMessage,
    derive_key,
    parse_settings,
)
from ferrolb.speaker.files import read_secret, read_tuning
from ferrolb.speaker.members.join_log import JoinLog
from ferrolb.speaker.members.renumbering import Renumbering
from ferrolb.speaker.options import DEFAULT_FAILOVER_PROFILE, FailoverProfile

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from ferrolb.model import Fitness, IPAddress
    from ferrolb.platform.kube import ApiClient, Change, NodeObject, PodObject
    from ferrolb.protocols.gossip import Event, GossipSettings, Member, Transport
    from ferrolb.speaker.options import GossipOptions, SpeakerOptions

JOIN_PATIENCE_S: Final = 2.0
"""How long a starting speaker waits for the member list before it elects a node. A peer that is
up answers in milliseconds; a peer that starts at the same moment joins us within this time."""

PEERS_RETRY: Final = Backoff(base_s=0.2, cap_s=15.0)
"""The backoff of a starting speaker between failed attempts to list the speakers' Pods.

It announces nothing until the list succeeds or another speaker contacts it: two speakers that do
not know of each other would both answer for the same address.
"""

REST_TIMES: Final = 9
"""The pause after handling a membership change, as a multiple of the time that the handling took.

The handling visits all members, and a hostile sender can invent thousands. Doing it for each
datagram would leave no time to answer pings, and the others would declare this speaker dead. With
hundreds of members, the pause is milliseconds.
"""

PEERS_REFRESH_S: Final = 300.0
"""How often the speakers' Pods are listed."""

QUICK_REJOIN_S: Final = 5.0
"""Seconds between tries to join non-members with fast failover. After a long partition, two
nodes may answer for at most so long."""

MAX_DEAD: Final = 5_000
"""The most dead gossip members remembered; without encryption, any host can invent members."""

_NONCE_BYTES: Final = 12

_FALSE_FIN: Final = (
    "a proxy or firewall closed the connection to a running speaker: "
    "its crash will be detected by the gossip's probes only"
)

_LOST_WORDS: Final = (
    "some interfaces, BGP sessions or kept connections of this node do not fit into the gossip: "
    "the others learn of them once all speakers have this version and fast failover"
)

_NO_ADDRESS: Final = "the own pod has no address yet to advertise to the other speakers"


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberCallbacks:
    """What the gossip reports to the rest of the speaker."""

    changed: Callable[[], None]
    """Members came, went or changed. Called once for many: one exchange can bring thousands."""
    merged: Callable[[], None]
    """Called when a speaker believed dead is back; it may have announced our addresses too."""
    revived: Callable[[], None]
    """Called after other speakers declared this one dead; they may have taken its addresses."""
    heard: Callable[[NodeName], None]
    """A member has answered `ping`."""
    crashed: Callable[[NodeName], None]
    """Called when another speaker's process has crashed; `changed` is called afterwards."""
    left: Callable[[NodeName], None]
    """Called when a speaker leaves the gossip on purpose; `changed` is called afterwards."""
    received: Callable[[bytes], None]
    """Another speaker has sent these bytes with `send`."""
    described: Callable[[bytes], None]
    """Called with this speaker's full gossip metadata whenever that is updated.

    The gossip itself truncates long metadata, so the full text must be sent separately.
    """
    whole_mark: Callable[[NodeName], bytes]
    """Returns a member's full gossip metadata; empty if that has not been received.

    The gossip truncates long metadata, so speakers send the full text in their failover messages.
    """
    suspected: Callable[[], None]
    """Called when this node has refuted the gossip's suspicion that it is dead."""


class Members:
    """Keeps the gossip running and knows its members."""

    def __init__(
        self, client: ApiClient, options: SpeakerOptions, gossip: GossipOptions, on: MemberCallbacks
    ) -> None:
        """Create this speaker's gossip member; it sends nothing until `run`.

        Raises:
            StartupError: the gossip's secret key or its tuning file cannot be used.
        """
        self._client = client
        self._options = options
        self._gossip = gossip
        self._on = on
        self._notifies_soon, self._rests_until = False, 0.0
        self._dead: dict[NodeName, Member] = {}  # in their last known state
        self._failed_at: dict[NodeName, float | None] = {}  # the same keys
        self._former: dict[NodeName, Member] = {}  # also of those that left, oldest first
        self._peers: tuple[SocketAddress, ...] = ()
        self._nodes: dict[SocketAddress, NodeName] = {}
        self._subnets: dict[NodeName, frozenset[str]] = {}
        self._failure = ""
        self._renumbering, self._is_renumbered = Renumbering(), asyncio.Event()
        self._log = get_logger(component="Memberlist")
        self._join_log = JoinLog(self._log)
        bind = SocketAddress(gossip.bind_address, gossip.bind_port)
        settings = _settings(gossip)
        self.port: Final = gossip.bind_port
        self.is_fast = _is_fast(gossip, settings)
        """Whether this speaker uses fast failover rather than MetalLB's gossip timing."""
        self._indexed: tuple[Member, ...] = ()
        self._by_name: dict[NodeName, Member] = {}
        self._loses_words = False
        self._lost = self._sessions = frozenset[str]()
        self._offer = STARTING if options.keeps_connections else ""
        self.grace_s = gossip.restart_grace_s if self.is_fast else 0.0
        """Seconds that a node keeps its addresses without a speaker; 0 without fast failover."""
        self.report = Report(is_starting=True, protocol=PROTOCOL if self.is_fast else 0)
        """What this speaker gossips about its node's readiness and failed interfaces."""
        keyring = _keyring(gossip)
        self.is_encrypted = keyring is not None
        self._membership = self._make_membership(settings, bind, keyring)
        self._driver = GossipDriver(self._membership, on_event=self._on_event, bind=bind)
        self._rejoin = Rejoin(
            self._driver,
            peers=self._absent_peers,
            interval_s=QUICK_REJOIN_S if self.is_fast else REJOIN_S,
        )
        self._has_address = asyncio.Event()
        if not bind.ip.is_unspecified:
            self._has_address.set()
        self.joined = asyncio.Event()
        """Set once the other speakers are known, or the wait for them has timed out."""

    def _make_membership(
        self, settings: GossipSettings, address: SocketAddress, keyring: Keyring | None
    ) -> Membership:
        membership = Membership(
            settings,
            name=self._options.node_name,
            address=address,
            keyring=keyring,
            random=random.SystemRandom(),
            meta=shortened(self._mark()),
        )
        if self.is_fast:
            membership.keep_lifelines(keeps_lifelines)
        membership.check_ports(self._addresses)
        return membership

    def _addresses(self) -> dict[NodeName, SocketAddress]:
        """Return where members and listed Pods listen: without TCP, none becomes a member."""
        listed = {name: peer for peer, name in self._nodes.items() if name}
        return listed | {member.name: member.address for member in self._membership.members}

    def blocked_for(self, transport: Transport) -> tuple[NodeName, ...]:
        """Return some nodes whose speakers answer only by the other protocol."""
        blocked = self._membership.blocked_transports
        return tuple(sorted(name for name in blocked if blocked[name] is transport))

    @property
    def names(self) -> frozenset[NodeName]:
        """The members alive or suspect, this node included."""
        return frozenset(member.name for member in self._membership.members)

    @property
    def older(self) -> frozenset[NodeName]:
        """Members that may be MetalLB 0.16.1 or older, which ignores `preferredNodeSelectors`."""
        return frozenset() if self._gossip.peers_prefer else self.unmarked

    @property
    def unmarked(self) -> frozenset[NodeName]:
        """The members without FerroLB's metadata: any MetalLB, and FerroLB's earliest speakers."""
        members = self._membership.members
        return frozenset(member.name for member in members if not knows_preferences(member.meta))

    @property
    def lost_interfaces(self) -> dict[NodeName, frozenset[str]]:
        """The interfaces that members say they cannot use, of those that advertisements name."""
        told = ((name, lost_interfaces(mark)) for name, mark in self._marks().items())
        return {name: lost for name, lost in told if lost}

    def tell_lost(self, interfaces: frozenset[str]) -> bool:
        """Gossip which interfaces this node cannot use; return whether that is news."""
        if interfaces == self._lost:
            return False
        self._lost = interfaces
        self._describe(is_urgent=True)
        return True

    @property
    def reports(self) -> dict[NodeName, Report]:
        """Each member's gossiped readiness and failed interfaces, if it publishes them."""
        return reports_of(self._marks())

    @property
    def fitness(self) -> Fitness:
        """The nodes' gossiped readiness, failed interfaces and subnets, as input to the election.

        `fitness_of` leaves out what would make older speakers elect differently. The last known
        subnets of nodes whose speaker is absent are added, since failover also ranks those nodes.
        """
        fitness = fitness_of(self._marks())
        known = self._subnets | {
            name: subnets for name, subnets in fitness.subnets.items() if subnets
        }
        self._subnets = {
            name: subnets
            for name, subnets in known.items()
            if name in fitness.subnets or name in self._former
        }
        return replace(fitness, subnets=self._subnets)

    def publish_report(self, report: Report) -> None:
        """Gossip this node's health report.

        It is sent at once if readiness, failed interfaces or access to the API server have changed,
        since elections depend on them.
        """
        before, self.report = self.report, report
        moves = (before.is_starting, before.failed) != (report.is_starting, report.failed)
        self._describe(is_urgent=moves or before.has_api != report.has_api)

    @property
    def all_know_draining(self) -> bool:
        """Whether every member passes over nodes whose endpoints are terminating."""
        return all(knows_draining(member.meta) for member in self._membership.members)

    @property
    def bgp_sessions(self) -> dict[NodeName, frozenset[str]]:
        """The working BGP sessions of the members that report them."""
        marks = self._marks().items()
        return {name: working_sessions(mark) for name, mark in marks if knows_draining(mark)}

    def publish_sessions(self, sessions: frozenset[str]) -> None:
        """Gossip this node's working BGP sessions."""
        if sessions != self._sessions:
            self._sessions = sessions
            self._describe()

    @property
    def working_marks(self) -> dict[NodeName, bytes]:
        """The metadata (marks) of the other members that are not suspected."""
        out = {*self.suspects, self._options.node_name}
        return {name: mark for name, mark in self._marks().items() if name not in out}

    def publish_offer(self, word: str, *, is_urgent: bool) -> None:
        """Gossip for which addresses this node may have open connections (`--keep-connections`).

        `word` is the encoded `Offer`, which tells other nodes to forward those connections' packets
        here.
        """
        if word != self._offer:
            self._offer = word
            self._describe(is_urgent=is_urgent)

    def _mark(self) -> bytes:
        mark = with_lost(MARK + DRAINS, self._lost)
        return with_offer(with_report(mark, self.report, sessions=self._sessions), self._offer)

    def _describe(self, *, is_urgent: bool = False) -> None:
        now = asyncio.get_running_loop().time()
        self._membership.describe(shortened(mark := self._mark()), now=now, is_urgent=is_urgent)
        self._driver.wake()
        self._on.described(mark)
        self._warn_of_lost_words()

    def _reads_whole_marks(self) -> bool:
        """Return whether all members can read the separately sent copies of truncated metadata.

        Otherwise no member may use those full copies, since all must elect from the same data.
        """
        return all(reads_long_marks(member.meta) for member in self._membership.members)

    def _marks(self) -> dict[NodeName, bytes]:
        marks = {member.name: member.meta for member in self._membership.members}
        if any(map(is_shortened, marks.values())) and self._reads_whole_marks():
            marks = {name: completed(marks[name], self._on.whole_mark(name)) for name in marks}
        return marks

    def _warn_of_lost_words(self) -> None:
        before, mark = self._loses_words, self._mark()
        self._loses_words = shortened(mark) != mark and not self._reads_whole_marks()
        if self._loses_words and not before:
            lost = set(mark.split()).difference(shortened(mark).split())
            self._log.warning(_LOST_WORDS, left_out=len(lost))

    def on_whole_marks(self) -> None:
        """Handle a change in the separately sent full copy of a member's gossip metadata.

        The copies matter only if some member's metadata is truncated; then `changed` is scheduled.
        """
        if any(is_shortened(member.meta) for member in self._membership.members):
            self._notify_soon()

    @property
    def speakers(self) -> dict[NodeName, Speaker]:
        """Each member's failover protocol version, and whether it is suspected or starting."""
        reports = ((member, read_report(member.meta)) for member in self._membership.members)
        return {
            member.name: Speaker(
                protocol=report.protocol if report and self.is_fast else 0,
                is_suspected=member.state is MemberState.SUSPECT,
                is_starting=report is not None and report.is_starting,
                has_api=report is None or report.has_api,
            )
            for member, report in reports
        }

    @property
    def suspects(self) -> frozenset[NodeName]:
        """The members that the gossip suspects of being dead."""
        members = self._membership.members
        return frozenset(member.name for member in members if member.state is MemberState.SUSPECT)

    @property
    def dead(self) -> frozenset[NodeName]:
        """Former members that have not left on purpose."""
        return frozenset(self._dead)

    @property
    def missing(self) -> frozenset[NodeName]:
        """Nodes that are not in the gossip, but have a listed speaker Pod or were declared dead."""
        return self.dead.union(self._nodes.values()) - self.names

    @property
    def known(self) -> frozenset[NodeName]:
        """Members, former members, and nodes with a speaker's Pod."""
        return self.names.union(self._dead, self._former, self._nodes.values())

    def silent_since(self, name: NodeName) -> float | None:
        """Return when a suspect or dead speaker crashed or missed its first ping; else None."""
        return self._failed_at.get(name) or self._membership.silent_since(name)

    def address_of(self, name: NodeName) -> SocketAddress | None:
        """Return the gossip IP and port of a current or former member; None if unknown."""
        member = self._find(name) or self._former.get(name)
        return None if member is None else member.address

    def is_present(self, name: NodeName) -> bool:
        """Return whether a node's speaker is a member, and not suspected."""
        return (member := self._find(name)) is not None and member.state is MemberState.ALIVE

    def _find(self, name: NodeName) -> Member | None:
        if (members := self._membership.members) is not self._indexed:
            self._indexed, self._by_name = members, {member.name: member for member in members}
        return self._by_name.get(name)

    def ping(self, name: NodeName) -> None:
        """Ping a member once."""
        self._membership.ping(name, now=asyncio.get_running_loop().time())
        self._driver.wake()

    def send(self, name: NodeName, data: bytes, *, is_tcp: bool = False) -> None:
        """Send a message to a current or former gossip member; drop it if `name` is unknown."""
        if (address := self.address_of(name)) is None:
            return
        if is_tcp:
            self._membership.send_user_by_tcp(address, data, now=asyncio.get_running_loop().time())
        else:
            self._membership.send_user(address, data)
        self._driver.wake()

    def speaker_at(self, ips: Collection[IPAddress]) -> NodeName | None:
        """Return the node whose speaker has one of these IP addresses; None if there is none.

        Live and dead gossip members are searched first, then the listed speaker Pods.
        """
        for member in (*self._membership.members, *self._dead.values()):
            if member.address.ip in ips:
                return member.name
        return next((node for peer, node in self._nodes.items() if node and peer.ip in ips), None)

    async def list_pods(self) -> tuple[PodObject, ...]:
        """Return the speakers' Pods.

        Raises:
            ApiError: the API refused or could not be reached.
        """
        return await list_pods(
            self._client, namespace=self._options.namespace, label_selector=self._gossip.labels
        )

    def count(self) -> int:
        """Return how many members there are."""
        return len(self._membership.members)

    def count_lifelines(self) -> int:
        """Return the number of members whose crash would be detected at once."""
        return len(self._membership.lifelines)

    def drops(self) -> Mapping[str, int]:
        """Return the counts of dropped incoming gossip messages, by reason."""
        return {reason.value: count for reason, count in self._membership.drops.items()}

    async def run(self) -> None:
        """Gossip until cancelled, once it is known what address to advertise.

        Raises:
            StartupError: the address cannot be bound.
        """
        await self._has_address.wait()
        try:
            await self._driver.run()
        except GossipBindError as error:
            raise StartupError(str(error)) from error

    async def find(self) -> None:
        """Keep listing the other speakers' Pods and joining their gossip, until cancelled."""
        async with asyncio.TaskGroup() as group:
            await self._list_until_answered()
            await self._driver.listening.wait()
            group.create_task(self._rejoin.run(), name="rejoin")
            await self._wait_for_others()
            while True:
                await asyncio.sleep(PEERS_REFRESH_S)
                await self._list_peers()

    def on_node(self, change: Change[NodeObject]) -> None:
        """Note a Node's changed addresses, so that the gossip can follow a renumbered node."""
        name, old, new = NodeName(change.key.name), change.old, change.new
        if new is None:
            self._renumbering.forget(name)
        elif old is not None and old.addresses != new.addresses and (used := self.address_of(name)):
            self._renumbering.on_node(name, used.ip, old=old.addresses, new=new.addresses)
            self.on_links()

    def on_links(self) -> None:
        """Schedule a check whether the gossip must move to another address of this node."""
        self._is_renumbered.set()

    async def follow_address(self, is_local: Callable[[IPAddress], bool]) -> None:
        """Rebind the gossip to this node's new IP address after each change, until cancelled."""
        while await self._is_renumbered.wait():
            self._is_renumbered.clear()
            former = self._membership.address.ip
            successors = self._renumbering.successors(self._options.node_name, former)
            if (ip := next(filter(is_local, successors), None)) is None or is_local(former):
                continue
            self._log.warning("the node has another address", old=str(former), new=str(ip))
            try:
                await self._driver.move(SocketAddress(ip, self.port))
            except GossipBindError as error:
                raise StartupError(str(error)) from error
            self.rejoin()

    def _absent_peers(self) -> Iterator[SocketAddress]:
        for peer in self._peers:
            if self._find(name := self._nodes[peer]) is None:
                ips = (peer.ip, *self._renumbering.successors(name, peer.ip))
                yield from (SocketAddress(ip, peer.port) for ip in ips)

    def rejoin(self) -> None:
        """Trigger an immediate attempt to contact the speakers missing from the gossip."""
        self._rejoin.poke()

    async def leave(self) -> None:
        """Gossip that this speaker is leaving; wait up to a second for that to be sent."""
        await self._driver.leave()

    async def _wait_for_others(self) -> None:
        """Wait up to `JOIN_PATIENCE_S` to join the other speakers' gossip, if there are any."""
        if self._peers:
            try:
                async with timeout(JOIN_PATIENCE_S):
                    await self.joined.wait()
            except TimeoutError:
                self._log.warning("no other speaker has answered, going on", peers=len(self._peers))
        self.joined.set()

    async def _list_until_answered(self) -> None:
        failures = 0
        while not (await self._list_peers() and self._has_address.is_set()):
            failures += 1
            await asyncio.sleep(PEERS_RETRY.delay_s(failures, half_to_full))

    async def _list_peers(self) -> bool:
        try:
            pods = await self.list_pods()
        except ApiError as error:
            # logged when the cause changes, not once a try
            if self._failure != error.message:
                self._log.warning("cannot list the other speakers' pods", error=error.message)
            self._failure = error.message
            return False
        if not self._has_address.is_set():
            self._advertise_address(pods)
        else:
            self._failure = ""
        own = self._membership.address
        peers = (peer for peer in _peers(pods, self._gossip.bind_port) if peer != own)
        self._peers = tuple(dict.fromkeys(peers))
        self._nodes = {
            peer: NodeName(pod.node)
            for pod in pods
            for peer in _peers([pod], self._gossip.bind_port)
        }
        self._join_log.keep_only(set(self._absent_peers()))
        return True

    def _advertise_address(self, pods: Sequence[PodObject]) -> None:
        """Choose the gossip address to advertise when the speaker listens on all interfaces.

        The IP of this speaker's Pod is preferred, because the other speakers contact that one.
        HashiCorp's memberlist would instead take a private address of the default route's
        interface.
        """
        own = [pod for pod in pods if pod.metadata.name == self._options.pod_name]
        ip = next(
            (peer.ip for peer in _peers(own, self._gossip.bind_port)), self._gossip.node_address
        )
        if ip is None and own:
            if self._failure != _NO_ADDRESS:
                self._log.warning(_NO_ADDRESS, pod=self._options.pod_name)
            self._failure = _NO_ADDRESS
            return
        if ip is None:  # no Pod: a user runs it by hand, beside others or alone
            ip = next(map(source_address, _peers(pods, self._gossip.bind_port)), None)
        if ip is not None:
            self._membership.move(SocketAddress(ip, self._gossip.bind_port))
        self._has_address.set()

    def _notify_soon(self) -> None:
        if not self._notifies_soon:
            self._notifies_soon = True
            loop = asyncio.get_running_loop()
            loop.call_at(max(loop.time(), self._rests_until), self._notify)

    def _notify(self) -> None:
        self._notifies_soon = False
        loop = asyncio.get_running_loop()
        began = loop.time()
        self._on.changed()
        self._warn_of_lost_words()
        ended = loop.time()
        self._rests_until = ended + REST_TIMES * (ended - began)

    def _on_event(self, event: Event) -> None:
        match event:
            case MemberJoined(member=member):
                self._log.info("node event - node joined", node=member.name)
                is_back = member.name in self._dead
                self._dead.pop(member.name, None)
                self._failed_at.pop(member.name, None)
                self.joined.set()
                self._notify_soon()
                if is_back:
                    self._on.merged()
            case MemberLeft(member=member):
                self._log.info("node event - node left", node=member.name, state=member.state.name)
                self._remember(member)
                self._join_log.on_left(member.address)
                if member.state is MemberState.LEFT:
                    self._on.left(member.name)
                if member.state is MemberState.DEAD and len(self._dead) < MAX_DEAD:
                    self._dead[member.name] = member
                    self._failed_at[member.name] = self._membership.silent_since(member.name)
                self._notify_soon()
            case MemberUpdated() | SuspectsChanged():
                self._notify_soon()
            case DeathDenied():
                self._log.info("other speakers had considered this node dead")
                self._on.revived()
            case JoinSucceeded():
                self._join_log.on_outcome(event)
                self.joined.set()
            case JoinFailed():
                self._join_log.on_outcome(event)
            case _:
                self._on_evidence(event)

    def _remember(self, member: Member) -> None:
        self._former.pop(member.name, None)
        self._former[member.name] = member
        if len(self._former) > MAX_DEAD:
            del self._former[next(iter(self._former))]

    def _on_evidence(self, event: Event) -> None:
        if isinstance(event, UserMessage):
            self._on.received(event.data)
        elif isinstance(event, MemberHeard):
            self._on.heard(event.member.name)
        elif isinstance(event, SuspicionDenied):
            self._on.suspected()
        elif isinstance(event, MemberCrashed):
            self._log.info("a speaker's connection ended without goodbye", node=event.member.name)
            self._on.crashed(event.member.name)
        elif isinstance(event, CrashRefuted):
            self._log.warning(_FALSE_FIN, node=event.member.name)


def _peers(pods: Iterable[PodObject], port: int) -> Iterator[SocketAddress]:
    for pod in pods:
        if not pod.ip:
            continue  # not yet scheduled; the next list has it
        try:
            yield SocketAddress(ip_address(pod.ip), port)
        except ValueError:
            continue


def _is_fast(gossip: GossipOptions, settings: GossipSettings) -> bool:
    """Return whether to use fast failover, according to `--failover-profile`.

    Without that flag, it is used unless the memberlist settings were customized. It is always off
    if `UDPBufferSize` is below the default.
    """
    profile = gossip.failover_profile
    if profile is None:
        profile = DEFAULT_FAILOVER_PROFILE if settings == LAN else FailoverProfile.METALLB
    if profile is FailoverProfile.FAST and settings.udp_buffer_size < LAN.udp_buffer_size:
        get_logger().warning(f"fast failover is off: it needs UDPBufferSize {LAN.udp_buffer_size}")
        return False
    return profile is FailoverProfile.FAST


def _settings(gossip: GossipOptions) -> GossipSettings:
    tuning = read_tuning(gossip.tuning_file)
    if tuning is None:
        return WAN if gossip.is_wan else LAN
    try:
        return parse_settings(tuning)
    except SettingsError as error:
        raise StartupError(f"{gossip.tuning_file}: {error}") from error


def _keyring(gossip: GossipOptions) -> Keyring | None:
    secret, key_bytes = gossip.secret, OLD_KEY_BYTES
    if gossip.secret_folder is not None:
        secret, key_bytes = read_secret(gossip.secret_folder), KEY_BYTES
    if not secret:
        get_logger().warning("the gossip is not encrypted: no memberlist secret is given")
        return None
    return Keyring(
        [derive_key(secret, key_bytes)], aead=aes_gcm, nonce=lambda: os.urandom(_NONCE_BYTES)
    )
