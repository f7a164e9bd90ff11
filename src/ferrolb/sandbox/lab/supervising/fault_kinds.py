"""The faults of a lab: their names, what each breaks, and which rules of the switch make it."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import RefusedError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import IPAddress

GOSSIP_PORT: Final = 7946
_BURST: Final = 10
"""Frames that are lost together."""


class Where(Enum):
    """What a fault is made of."""

    PROCESS = auto()
    """A signal to a program; the target is a node (its speaker) or a program."""
    CABLE = auto()
    """The switch's port, or a rule on it; the target is a host."""
    RELAY = auto()
    """The way to the API server; the target is a node or `all`."""
    ADDRESS = auto()
    """An address on a host's interface; the target is a host."""
    OVERLAY = auto()
    """The VXLAN device of a node."""
    SCRIPT = auto()
    """A command in `SCRIPTS`; the target is a node."""
    POWER = auto()
    """All that runs on a real node, and its cable."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FaultKind:
    """One kind of fault."""

    name: str
    where: Where
    says: str
    value: str = ""
    """What follows the name after a colon; empty: nothing."""


FAULT_KINDS: Final[dict[str, FaultKind]] = {
    kind.name: kind
    for kind in (
        FaultKind(name="kill", where=Where.PROCESS, says="SIGKILL the speaker; healed: started"),
        FaultKind(name="stop", where=Where.PROCESS, says="SIGTERM the speaker; healed: started"),
        FaultKind(name="freeze", where=Where.PROCESS, says="SIGSTOP the speaker"),
        FaultKind(name="restart", where=Where.PROCESS, says="SIGTERM, then start again"),
        FaultKind(name="port-down", where=Where.CABLE, says="cut the cable at the switch"),
        FaultKind(name="black-hole", where=Where.CABLE, says="drop every frame; the link stays up"),
        FaultKind(name="one-way-in", where=Where.CABLE, says="drop frames to the host"),
        FaultKind(name="one-way-out", where=Where.CABLE, says="drop frames from the host"),
        FaultKind(
            name="loss", where=Where.CABLE, says="drop so many of a hundred", value="PERCENT"
        ),
        FaultKind(
            name="bursts", where=Where.CABLE, says="the same, ten frames in a row", value="PERCENT"
        ),
        FaultKind(name="gossip-partition", where=Where.CABLE, says="drop port 7946, TCP and UDP"),
        FaultKind(name="api-stop", where=Where.RELAY, says="refuse connections to the API"),
        FaultKind(name="api-freeze", where=Where.RELAY, says="let the API fall silent"),
        FaultKind(
            name="duplicate-address",
            where=Where.ADDRESS,
            says="let the host's kernel answer for an address",
            value="ADDRESS",
        ),
        FaultKind(
            name="no-overlay",
            where=Where.OVERLAY,
            says="the Pod network is missing, as after a boot",
        ),
        FaultKind(name="no-forwarding", where=Where.SCRIPT, says="switch IP forwarding off"),
        FaultKind(
            name="forward-drop", where=Where.SCRIPT, says="a firewall drops what is forwarded"
        ),
        FaultKind(
            name="no-rules", where=Where.SCRIPT, says="flush the proxy's rules; healed: restored"
        ),
        FaultKind(
            name="no-pod-routes", where=Where.SCRIPT, says="make other nodes' Pods unreachable"
        ),
        FaultKind(name="no-vlan", where=Where.SCRIPT, says="take eth1 off the second network"),
        FaultKind(
            name="power-off", where=Where.POWER, says="a real node loses power; healed: boots"
        ),
    )
}
"""Every kind by name."""

_FORWARDING: Final = "sysctl -qw net.ipv4.ip_forward={0} net.ipv6.conf.all.forwarding={0}"

SCRIPTS: Final = {
    "no-forwarding": (_FORWARDING.format(0), _FORWARDING.format(1)),
    "forward-drop": (
        (
            "nft 'add table inet fault; add chain inet fault forward"
            " { type filter hook forward priority 0; policy drop; }'"
        ),
        "nft delete table inet fault",
    ),
    "no-rules": (
        "nft list ruleset; nft flush ruleset",
        "(echo flush ruleset; cat) | nft -f -",
    ),
    "no-pod-routes": (
        (
            "ip route show root 10.244.0.0/16 | grep via | while read -r to way;"
            " do ip route replace unreachable $to; echo route replace $to $way; done"
        ),
        "ip -batch -",
    ),
    "no-vlan": (
        'ip -n sw link set "eth1-$0" nomaster',
        'ip -n sw link set "eth1-$0" master br-eth1',
    ),
}
"""What makes and what heals a fault on the node `$0`. The second reads the first's output."""

OPPOSITES: Final = {
    "start": "kill",
    "thaw": "freeze",
    "port-up": "port-down",
    "power-on": "power-off",
}
"""Words that heal a fault, for users that think of them first."""


@dataclass(frozen=True, slots=True)
class Fault:
    """One fault, as asked for."""

    kind: FaultKind
    value: str
    target: str

    @property
    def word(self) -> str:
        """Kind and value as one word, as it was written."""
        return f"{self.kind.name}:{self.value}" if self.value else self.kind.name

    @property
    def table(self) -> str:
        """Name of the table in the switch's namespace that holds the fault's rules."""
        return f"fault-{self.target}-{self.kind.name}"

    @property
    def address(self) -> IPAddress:
        """The value of a fault that takes an address.

        Raises:
            RefusedError: it is none.
        """
        try:
            return ip_address(self.value)
        except ValueError as error:
            raise RefusedError(f"{self.value!r} is not an address") from error

    @property
    def percent(self) -> int:
        """The value of a fault that takes a percentage.

        Raises:
            RefusedError: it is not between 1 and 100.
        """
        if not self.value.isdecimal() or not 1 <= int(self.value) <= 100:
            raise RefusedError(f"{self.value!r} is not a percentage from 1 to 100")
        return int(self.value)


def parse_fault(word: str, target: str) -> Fault:
    """Read `KIND` or `KIND:VALUE`.

    Raises:
        RefusedError: there is no such kind, or its value is missing or bad.
    """
    name, _, value = word.partition(":")
    kind = FAULT_KINDS.get(name)
    if kind is None:
        raise RefusedError(f"no fault {name!r}; there are {', '.join(FAULT_KINDS)}")
    if bool(value) is not bool(kind.value):
        wanted = f"{name}:{kind.value}" if kind.value else name
        raise RefusedError(f"write the fault as {wanted}")
    fault = Fault(kind, value, target)
    if kind.value == "ADDRESS":
        _ = fault.address
    if kind.value == "PERCENT":
        _ = fault.percent
    return fault


def cable_rules(fault: Fault, port: str) -> str:
    """Return the nftables text, for the switch's namespace, that makes a fault of a cable.

    What leaves the host comes in at the switch's port (ingress); what goes to it goes out there.
    """
    rules: dict[str, tuple[str, ...]]
    match fault.kind.name:
        case "black-hole":
            rules = {"ingress": ("counter drop",), "egress": ("counter drop",)}
        case "one-way-in":
            rules = {"egress": ("counter drop",)}
        case "one-way-out":
            rules = {"ingress": ("counter drop",)}
        case "loss":
            drop = f"numgen random mod 100 < {fault.percent} counter drop"
            rules = {"ingress": (drop,), "egress": (drop,)}
        case "bursts":
            drop = f"numgen inc mod {100 * _BURST // fault.percent} < {_BURST} counter drop"
            rules = {"ingress": (drop,), "egress": (drop,)}
        case "gossip-partition":
            gossip = tuple(
                f"meta l4proto {{ tcp, udp }} th {end} {GOSSIP_PORT} counter drop"
                for end in ("sport", "dport")
            )
            rules = {"ingress": gossip, "egress": gossip}
        case _:
            raise RefusedError(f"{fault.kind.name} is not made by rules")
    return "".join(f"{line}\n" for line in _table(fault.table, port, rules))


def _table(name: str, port: str, rules: dict[str, tuple[str, ...]]) -> Iterator[str]:
    yield f"table netdev {name} {{"
    for hook, texts in rules.items():
        yield f" chain {hook} {{"
        yield f'  type filter hook {hook} device "{port}" priority 0; policy accept;'
        for text in texts:
            yield f"  {text}"
        yield " }"
    yield "}"
