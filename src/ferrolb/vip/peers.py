"""The gossip among the control-plane nodes. A member's name is its address."""

from __future__ import annotations

import asyncio
import os
import random
import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.liveness import Speaker
from ferrolb.model import NodeName
from ferrolb.platform.clock import now
from ferrolb.platform.net import GossipBindError, GossipDriver, aes_gcm
from ferrolb.platform.runtime import StartupError
from ferrolb.protocols.gossip import (
    LAN,
    JoinFailed,
    JoinFailure,
    JoinSucceeded,
    Keyring,
    MemberCrashed,
    MemberHeard,
    Membership,
    MemberState,
    SocketAddress,
    UserMessage,
)
from ferrolb.protocols.tickles import PeerLists, is_list

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ferrolb.model import IPAddress
    from ferrolb.protocols.gossip import Event
    from ferrolb.vip.holder import Holder
    from ferrolb.vip.options import VipOptions

JOIN_S: Final = 2.0
"""Seconds for which a starting `ferrolb vip` waits for other nodes."""

REJOIN_S: Final = 1.0
"""Seconds between two attempts to contact the known nodes that are absent or starting.

It is less than `JOIN_S`, so a restarted node is found in time even if it knows none of the others.
"""

_STARTING: Final = b"starting"
"""The whole metadata of a member that cannot take the virtual IP yet."""

_OTHER_KEY: Final = (JoinFailure.MALFORMED, JoinFailure.REMOTE_ERROR)
_RUNNING: Final = Speaker(PROTOCOL)
_KEY_BYTES: Final = 32
_NONCE_BYTES: Final = 12


def new_key() -> str:
    """Return a new random gossip encryption key in hex, as `--key-file` expects it."""
    return os.urandom(_KEY_BYTES).hex()


def read_key(path: Path) -> Keyring:
    """Return the gossip's keys in a file, of which the first encrypts; or raise `StartupError`."""
    remedy = "write the output of `ferrolb vip key` to it, the same on every node"
    try:
        lines = path.read_bytes().split()
    except OSError as error:
        raise StartupError(f"cannot read --key-file {path} ({error.strerror}): {remedy}") from error
    if not (lines and all(re.fullmatch(rb"[0-9a-fA-F]{64}", line) for line in lines)):
        raise StartupError(f"--key-file {path} holds no key: {remedy}")
    keys = [bytes.fromhex(line.decode()) for line in lines]
    return Keyring(keys, aead=aes_gcm, nonce=lambda: os.urandom(_NONCE_BYTES))


class Peers:
    """Runs the gossip between `ferrolb vip` nodes, and passes its events to the `Holder`.

    After each event it calls `act`, which applies the holder's decision about the virtual IP.
    """

    def __init__(
        self,
        options: VipOptions,
        holder: Holder,
        *,
        own: IPAddress,
        key: Keyring,
        act: Callable[[], None],
    ) -> None:
        self._holder = holder
        self._act = act
        self.connections: Final = PeerLists()
        """The TCP connections that the other members have told."""
        self.port = options.gossip_port
        self.addresses: Final = {NodeName(str(ip)): ip for ip in (own, *options.peers)}
        """The IP address of each configured node, and of each that has joined since."""
        self._membership = Membership(
            LAN,
            name=holder.node,
            address=SocketAddress(own, self.port),
            keyring=key,
            random=random.SystemRandom(),
            meta=_STARTING,
        )
        self._membership.keep_lifelines(lambda _: True)
        self._driver = GossipDriver(self._membership, on_event=self._on_event)
        self.configured: Final = {NodeName(str(ip)) for ip in options.peers}
        self._foreign: dict[NodeName, list[str]] = {}  # members, with the addresses that they name
        self._with_other_key: set[NodeName] = set()

    async def listen(self) -> None:
        """Gossip until cancelled; other nodes detect that stop by their closed TCP connections."""
        try:
            await self._driver.run()
        except GossipBindError as error:
            raise StartupError(f"{error}; stop its other user, or set --gossip-port") from error

    async def join(self) -> None:
        """Keep contacting the known nodes that are absent or starting, until cancelled."""
        await self._driver.listening.wait()
        self._follow_members()
        asyncio.get_running_loop().call_later(JOIN_S, self._stop_waiting)
        while True:
            running = {name for name, one in self._holder.members.items() if one == _RUNNING}
            running.update(self._foreign)
            missing = [ip for name, ip in self.addresses.items() if name not in running]
            self._driver.join(SocketAddress(ip, self.port) for ip in missing)
            await asyncio.sleep(REJOIN_S)

    def warnings(self) -> Iterator[str]:
        """Yield what is wrong with the keys and the lists of peers."""
        if self.configured.isdisjoint(self._holder.members):
            yield (
                "no --peer is a member, so nodes that start together will not find each other: "
                "name today's control-plane nodes with --peer, on each of them"
            )
        for name in sorted(self._with_other_key):
            yield (
                f"{name} answers with another key, so the address cannot move between the two: "
                "give both the same --key-file"
            )
        for name, addresses in self._foreign.items():
            yield (
                f"{name} has the same key, but is ignored because it keeps {', '.join(addresses)}: "
                "correct --address or --peer, and give each cluster its own key"
            )

    def report_start(self) -> None:
        """Tell the other nodes that this one has finished starting, and can take the virtual IP."""
        metadata = " ".join(self._holder.cluster.own).encode()
        self._membership.describe(metadata, now=now(), is_urgent=True)
        self._driver.wake()
        self._follow_members()

    def is_present(self, name: NodeName) -> bool:
        """Return whether a node's `ferrolb vip` is in the gossip, and not suspected to be dead."""
        return self._holder.is_present(name)

    def ping(self, name: NodeName) -> None:
        """Ping a member once."""
        self._membership.ping(name)
        self._driver.wake()

    def send(self, name: NodeName, data: bytes, *, is_tcp: bool = False) -> None:
        """Send a gossip message to a node; drop it if the node's address is unknown."""
        if name not in self.addresses:
            return
        address = SocketAddress(self.addresses[name], self.port)
        if is_tcp:
            self._membership.send_user_by_tcp(address, data, now=now())
        else:
            self._membership.send_user(address, data)
        self._driver.wake()

    def tell_all(self, data: bytes) -> None:
        """Send a gossip datagram to every other member."""
        for name in self._holder.members.keys() - {self._holder.node}:
            self.send(name, data)

    def _stop_waiting(self) -> None:
        self._holder.machine.on_joined(now=now())
        self._act()

    def _on_event(self, event: Event) -> None:
        machine = self._holder.machine
        if isinstance(event, UserMessage):
            self._on_message(NodeName(str(event.source.ip)), event.data)
        elif isinstance(event, JoinFailed) and event.reason in _OTHER_KEY:
            self._with_other_key.add(NodeName(str(event.peer.ip)))
        elif isinstance(event, JoinFailed | JoinSucceeded):
            self._with_other_key.discard(NodeName(str(event.peer.ip)))
        elif isinstance(event, MemberHeard):
            machine.nodes.on_echo_reply(event.member.name, None, is_echo=False, now=now())
        elif isinstance(event, MemberCrashed) and event.member.name not in self._foreign:
            machine.nodes.on_ended(event.member.name, now=now())
        self._follow_members()

    def _on_message(self, sender: NodeName, data: bytes) -> None:
        if is_list(data):
            if sender in self._holder.members:
                self.connections.on_datagram(sender, data, now=now())
        elif sender not in self._foreign:
            self._holder.machine.on_datagram(data, now=now())

    def _follow_members(self) -> None:
        speakers = {}
        self._foreign = {}
        for member in self._membership.members:
            if member.state is MemberState.ALIVE:
                self._with_other_key.discard(member.name)
            if addresses := self._holder.cluster.foreign(member.meta):
                self._foreign[member.name] = addresses
                if member.name not in self.configured:
                    self.addresses.pop(member.name, None)
                continue
            self.addresses[member.name] = member.address.ip
            is_suspected = member.state is MemberState.SUSPECT
            speakers[member.name] = Speaker(PROTOCOL, is_suspected, member.meta == _STARTING)
        self._holder.on_members(speakers, now=now())
        self._act()
