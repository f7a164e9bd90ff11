"""The schema, version 1, of the `record` in log lines with the message "decision".

Controller and speakers log their assignments, announcements and states so. Empty fields are
omitted.
"""

from __future__ import annotations

from typing import Annotated, Final

from msgspec import Meta, Struct, field

VERSION: Final = 1

_Seconds = Annotated[float, Meta(ge=-1e8, le=1e8)]


class Request(Struct, frozen=True, rename="camel"):
    """A Service's logged request for addresses: IP family, pool, specific IPs and ports.

    `sharing` and `backend` are checksums of its sharing key and its selector.
    """

    family: str = ""
    policy: str = "SingleStack"
    prefers_ipv6: bool = False
    pool: str = ""
    ips: tuple[str, ...] = ()
    ports: tuple[tuple[str, int], ...] = ()
    sharing: int = 0
    backend: int = 0
    other_pods: bool = False


class PoolInputs(Struct, frozen=True, rename="camel"):
    """A pool's settings and state, as logged with an address assignment.

    `reserved` means that the pool is restricted to Services other than the one being assigned.
    """

    ranges: tuple[str, ...] = ()
    manual: bool = False
    avoids_buggy: bool = False
    pinned: bool = False
    priority: int = 0
    reserved: bool = False
    full: bool = False


class Inputs(Struct, frozen=True):
    """The logged inputs of an assignment or announcement, with selectors already evaluated."""

    flags: str = ""
    """The names of the logged decision's boolean inputs that were true, separated by spaces.

    The flag `partial` means that too few inputs were logged to replay the decision.
    """
    nodes: dict[str, str] = field(default_factory=dict)
    """By node, its unusual states, such as `notReady`, separated by spaces."""
    scores: dict[str, int] = field(default_factory=dict)
    peers: tuple[str, ...] = ()
    advertisements: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The matching BGPAdvertisements with their `peers`."""
    request: Request = Request()
    former: tuple[str, ...] = ()
    """The addresses that the Service got back from a deleted Service of the same name."""
    holders: dict[str, Request] = field(default_factory=dict)
    """The other Services that already had the requested address, with their ports and settings."""
    pools: dict[str, PoolInputs] = field(default_factory=dict)

    def has(self, flag: str) -> bool:
        """Return whether the logged decision has this flag, such as `partial`."""
        return flag in self.flags.split()

    def facts(self, node: str) -> list[str]:
        """Return the recorded states of a node, such as `notReady`."""
        return self.nodes.get(node, "").split()


class Record(Struct, frozen=True):
    """A structured log record: a decision about `services`, or a new `state` of `name`."""

    kind: str
    """A decision (layer2, bgp, address), a state (speaker, controller, session, pool), or a note
    that records were left out (omitted)."""
    by: str = ""
    """The node of the speaker that wrote the record; empty for the controller."""
    ago: _Seconds = 0.0
    """How many seconds before the log line's time stamp the recorded change happened."""
    services: tuple[str, ...] = ()
    """The Services decided on, each as NAMESPACE/NAME and its addresses, separated by spaces."""
    name: str = ""
    state: str = ""
    reason: str = ""
    text: str = ""
    why: str = ""
    """For the kind `layer2`, why the addresses are in their `state` on the node that wrote this."""
    pool: str = ""
    source: str = field(default="", name="from")
    """The node that announced before this decision; for an assignment, the previous pool."""
    target: str = field(default="", name="to")
    seconds: _Seconds = field(default=0.0, name="for")
    """A duration that depends on `kind`.

    It is how long the node was silent (speaker), how long the address went unanswered (layer2), or
    for how long records were left out of the log (omitted).
    """
    peers: tuple[str, ...] = ()
    before: tuple[str, ...] = ()
    """The Service's previous addresses."""
    count: int = 0
    only: tuple[str, ...] = ()
    """For the kind `omitted`, the objects whose decisions were not logged; empty if too many."""
    inputs: Inputs = Inputs(flags="partial")
