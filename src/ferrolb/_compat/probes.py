"""Released methods of `Announcer` and `FrameDriver` that search for an address's owner."""

from __future__ import annotations

from ipaddress import ip_address
from typing import TYPE_CHECKING

from ferrolb.model import MacAddress
from ferrolb.protocols import arp_ndp

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import InterfaceRule, IPAddress
    from ferrolb.platform.net import FrameDriver
    from ferrolb.protocols.arp_ndp import Announcer, Gratuitous, Outcome


class _Search:
    """Replaces one announcer's `on_frame`, to return `Found` for the addresses that it seeks."""

    def __init__(self, announcer: Announcer) -> None:
        self._announcer, self._on_frame = announcer, announcer.on_frame
        self.sought: dict[IPAddress, InterfaceRule] = {}
        self.new: dict[IPAddress, InterfaceRule] = {}

    def __call__(self, index: int, frame: bytes, *, now: float, is_stale: bool = False) -> Outcome:
        responder, own_macs = self._announcer._responders.get(index), self._announcer._own_macs
        if responder and (owned := responder.owned_by_sender(frame, own_macs)):
            ip = ip_address(owned.ip)
            is_sought = ip in self.sought or (ip in self.new and owned.mac not in own_macs)
            if is_sought and ip not in self._announcer.addresses:
                return arp_ndp.Found(ip, MacAddress(owned.mac), owned.is_answer)
        return self._on_frame(index, frame, now=now, is_stale=is_stale)


def _search(announcer: Announcer) -> _Search:
    search: _Search = vars(announcer).setdefault("on_frame", _Search(announcer))
    return search


def _admitted(announcer: Announcer, ip: IPAddress, rule: InterfaceRule | None) -> list[int]:
    return [
        index
        for index, responder in announcer._responders.items()
        if rule is not None
        and responder.speaks_protocol_of(ip)
        and rule.admits(responder.interface.name)
    ]


def seek(self: Announcer, rules: Mapping[IPAddress, InterfaceRule]) -> None:
    """Set the addresses that this node does not announce, but whose owners it looks for."""
    _search(self).sought = dict(rules)


def await_owner(self: Announcer, ip: IPAddress, rule: InterfaceRule) -> None:
    """Report other hosts that have this not yet announced address, until `forget_owner`."""
    _search(self).new[ip] = rule


def forget_owner(self: Announcer, ip: IPAddress) -> None:
    """Stop reporting other hosts that have an address passed to `await_owner`."""
    _search(self).new.pop(ip, None)


def questions(self: Announcer, ip: IPAddress) -> list[Gratuitous]:
    """Return requests that ask whether another host also has an address of this node."""
    return [one.question(ip) for one in self._responders.values() if ip.packed in one.addresses]


def searches(self: Announcer, ip: IPAddress) -> list[Gratuitous]:
    """Return probes that find the owner of an address passed to `seek`."""
    indexes = _admitted(self, ip, _search(self).sought.get(ip))
    return [self._responders[index].question(ip) for index in indexes]


def challenges(self: Announcer, ip: IPAddress, mac: MacAddress) -> list[Gratuitous]:
    """Return probes for an address to one MAC; a switch cannot answer these for a dead host."""
    indexes = _admitted(self, ip, _search(self).sought.get(ip))
    return [
        responder.unicast_probe(ip, mac)
        for index, responder in self._responders.items()
        if ip.packed in responder.addresses or index in indexes
    ]


def probes(self: Announcer, ip: IPAddress) -> list[Gratuitous]:
    """Return probes that check whether an address passed to `await_owner` is in use."""
    indexes = _admitted(self, ip, _search(self).new.get(ip))
    return [self._responders[index].probe(ip) for index in indexes]


def ask(self: FrameDriver, ip: IPAddress) -> None:
    """Send the announcer's `questions`."""
    self._send(questions(self._announcer, ip))


def search(self: FrameDriver, ip: IPAddress) -> None:
    """Send the announcer's `searches`."""
    self._send(searches(self._announcer, ip))


def challenge(self: FrameDriver, ip: IPAddress, mac: MacAddress) -> None:
    """Send the announcer's `challenges`."""
    self._send(challenges(self._announcer, ip, mac))


def probe(self: FrameDriver, ip: IPAddress) -> None:
    """Send the announcer's `probes`."""
    self._send(probes(self._announcer, ip))
