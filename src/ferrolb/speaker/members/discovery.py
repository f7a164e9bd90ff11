"""Finds the other speakers through their Pods, and the address at which they find this one."""

from __future__ import annotations

import asyncio
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.model import NodeName
from ferrolb.platform.kube import ApiError, half_to_full, list_pods
from ferrolb.platform.net import (
    REJOIN_S,
    GossipBindError,
    GossipDriver,
    Rejoin,
    source_address,
)
from ferrolb.platform.reconcile import Backoff
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger
from ferrolb.protocols.gossip import (
    Membership,
    SocketAddress,
)
from ferrolb.speaker.members.join_log import JoinLog
from ferrolb.speaker.members.renumbering import RenumberedNodes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from ferrolb.model import IPAddress
    from ferrolb.platform.kube import ApiClient, Change, NodeObject, PodObject
    from ferrolb.speaker.options import GossipOptions, SpeakerOptions

JOIN_PATIENCE_S: Final = 2.0
"""How long a starting speaker waits for the member list before it elects a node. A peer that is
up answers in milliseconds; a peer that starts at the same moment joins us within this time."""

PEERS_RETRY: Final = Backoff(base_s=0.2, cap_s=15.0)
"""The backoff of a starting speaker between failed attempts to list the speakers' Pods.

It announces nothing until the list succeeds or another speaker contacts it: two speakers that do
not know of each other would both answer for the same address.
"""

PEERS_REFRESH_S: Final = 300.0
"""How often the speakers' Pods are listed."""

QUICK_REJOIN_S: Final = 5.0
"""Seconds between tries to join non-members with fast failover. After a long partition, two
nodes may answer for at most so long."""

_NO_ADDRESS: Final = "the own pod has no address yet to advertise to the other speakers"


class Discovery:
    """Lists the speakers' Pods, joins those that are not members, and follows renumbered nodes."""

    def __init__(
        self,
        client: ApiClient,
        options: SpeakerOptions,
        gossip: GossipOptions,
        *,
        is_fast: bool,
        membership: Membership,
        driver: GossipDriver,
    ) -> None:
        self._client = client
        self._options = options
        self._gossip = gossip
        self._membership = membership
        self._driver = driver
        self._peers: tuple[SocketAddress, ...] = ()
        self.nodes: dict[SocketAddress, NodeName] = {}
        """The node of each listed Pod, by the Pod's gossip address."""
        self._failure = ""
        self._renumbering = RenumberedNodes()
        self._is_renumbered = asyncio.Event()
        self._log = get_logger(component="Memberlist")
        self.join_log: Final = JoinLog(self._log)
        self._rejoin = Rejoin(
            self._driver,
            peers=self._absent_peers,
            interval_s=QUICK_REJOIN_S if is_fast else REJOIN_S,
        )
        self.has_address = asyncio.Event()
        if not gossip.bind_address.is_unspecified:
            self.has_address.set()
        self.joined = asyncio.Event()
        """Set once the other speakers are known, or the wait for them has timed out."""

    async def list_pods(self) -> tuple[PodObject, ...]:
        """Return the speakers' Pods.

        Raises:
            ApiError: the API refused or could not be reached.
        """
        return await list_pods(
            self._client, namespace=self._options.namespace, label_selector=self._gossip.labels
        )

    async def find(self, listed: Callable[[frozenset[NodeName]], None]) -> None:
        """Keep listing the other speakers' Pods and joining their gossip, until cancelled.

        After each list, `listed` is called with the nodes that have a speaker's Pod.
        """
        async with asyncio.TaskGroup() as group:
            await self._list_until_answered()
            listed(frozenset(self.nodes.values()))
            await self._driver.listening.wait()
            group.create_task(self._rejoin.run(), name="rejoin")
            await self._wait_for_others()
            while True:
                await asyncio.sleep(PEERS_REFRESH_S)
                if await self._list_peers():
                    listed(frozenset(self.nodes.values()))

    def on_node(self, change: Change[NodeObject], used: SocketAddress | None) -> None:
        """Note a change of a Node's addresses; `used` is its speaker's last gossip address."""
        name = NodeName(change.key.name)
        old = change.old
        new = change.new
        if new is None:
            self._renumbering.forget(name)
        elif old is not None and old.addresses != new.addresses and used:
            self._renumbering.on_node(name, used.ip, old=old.addresses, new=new.addresses)
            self.on_interfaces()

    def on_interfaces(self) -> None:
        """Schedule a check whether the gossip must move to another address of this node."""
        self._is_renumbered.set()

    async def follow_address(self, is_local: Callable[[IPAddress], bool]) -> None:
        """Rebind the gossip to this node's new IP address after each change, until cancelled."""
        while await self._is_renumbered.wait():
            self._is_renumbered.clear()
            former = self._membership.address.ip
            successors = self._renumbering.successors(self._options.node_name, former)
            ip = next(filter(is_local, successors), None)
            if ip is None or is_local(former):
                continue
            self._log.warning("the node has another address", old=str(former), new=str(ip))
            try:
                await self._driver.move(SocketAddress(ip, self._gossip.bind_port))
            except GossipBindError as error:
                raise StartupError(str(error)) from error
            self.rejoin()

    def rejoin(self) -> None:
        """Trigger an immediate attempt to contact the speakers missing from the gossip."""
        self._rejoin.poke()

    def _absent_peers(self) -> Iterator[SocketAddress]:
        members = {member.name for member in self._membership.members}
        for peer in self._peers:
            name = self.nodes[peer]
            if name not in members:
                ips = (peer.ip, *self._renumbering.successors(name, peer.ip))
                yield from (SocketAddress(ip, peer.port) for ip in ips)

    async def _wait_for_others(self) -> None:
        """Wait up to `JOIN_PATIENCE_S` to join the other speakers' gossip, if there are any."""
        if self._peers:
            try:
                async with asyncio.timeout(JOIN_PATIENCE_S):
                    await self.joined.wait()
            except TimeoutError:
                self._log.warning("no other speaker has answered, going on", peers=len(self._peers))
        self.joined.set()

    async def _list_until_answered(self) -> None:
        failures = 0
        while not (await self._list_peers() and self.has_address.is_set()):
            failures += 1
            await asyncio.sleep(PEERS_RETRY.delay_s(failures, half_to_full))

    async def _list_peers(self) -> bool:
        """Update the other speakers' addresses; return whether the API server has answered."""
        try:
            pods = await self.list_pods()
        except ApiError as error:
            # logged when the cause changes, not once a try
            if self._failure != error.message:
                self._log.warning("cannot list the other speakers' pods", error=error.message)
            self._failure = error.message
            return False
        if not self.has_address.is_set():
            self._advertise_address(pods)
        else:
            self._failure = ""
        own = self._membership.address
        peers = (peer for peer in _peers(pods, self._gossip.bind_port) if peer != own)
        self._peers = tuple(dict.fromkeys(peers))
        self.nodes = {
            peer: NodeName(pod.node)
            for pod in pods
            for peer in _peers([pod], self._gossip.bind_port)
        }
        self.join_log.keep_only(set(self._absent_peers()))
        return True

    def _advertise_address(self, pods: Sequence[PodObject]) -> None:
        """Choose the gossip address to advertise when the speaker listens on all interfaces.

        The IP of this speaker's Pod is preferred, because the other speakers contact that one.
        HashiCorp's memberlist would instead take a private address of the default route's
        interface.
        """
        own = [pod for pod in pods if pod.metadata.name == self._options.pod_name]
        pod_ips = (peer.ip for peer in _peers(own, self._gossip.bind_port))
        ip = next(pod_ips, self._gossip.node_address)
        if ip is None and own:
            if self._failure != _NO_ADDRESS:
                self._log.warning(_NO_ADDRESS, pod=self._options.pod_name)
            self._failure = _NO_ADDRESS
            return
        if ip is None:  # no Pod: a user runs it by hand, beside others or alone
            ip = next(map(source_address, _peers(pods, self._gossip.bind_port)), None)
        if ip is not None:
            self._membership.move(SocketAddress(ip, self._gossip.bind_port))
        self.has_address.set()


def _peers(pods: Iterable[PodObject], port: int) -> Iterator[SocketAddress]:
    """Yield the gossip address of each Pod that has a valid IP."""
    for pod in pods:
        if not pod.ip:
            continue  # not yet scheduled; the next list has it
        try:
            yield SocketAddress(ip_address(pod.ip), port)
        except ValueError:
            continue
