"""Encodes, as gossip metadata, the addresses that a node has connections to, and its interfaces.

The word is `>BUCKETS;MAC,ADDRESS,ADDRESS;…`, with an entry for each of the first ports. Each
further port is a word `<MAC,ADDRESS,ADDRESS`. It is `>starting` until the speaker has read its
node's connections.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.election import with_words, words
from ferrolb.model import MacAddress

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import IPAddress, IPNetwork

STARTING: Final = "starting"

_FIRST_PORTS: Final = 3
"""How many interfaces are listed in the first word of the gossip metadata on kept connections.

Speakers up to 0.5 read only these, and only if the word fits into the gossip's 512 bytes.
"""

_SIGN: Final = b">"
_FURTHER: Final = "<"
_BUCKET_BYTES: Final = 32
_CACHED: Final = 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class Port:
    """An interface through which nodes forward packets of open connections to each other."""

    mac: MacAddress
    ips: tuple[IPAddress, ...]
    """The interface's addresses, at most one of each family."""
    index: int = 0
    subnets: frozenset[IPNetwork] = frozenset()
    """The interface's subnets. Like `index`, they are known only for this node."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Offer:
    """The addresses that a node may have connections to, and its interfaces for their packets."""

    buckets: int
    """A bitmap of the last bytes of the addresses that the node may have connections to.

    A list would not fit into the gossip metadata, and a node that gets a packet by mistake only
    passes it on.
    """
    ports: tuple[Port, ...]


def bucket_of(ip: IPAddress) -> int:
    """Return the number of an address's bit in `Offer.buckets`."""
    return int(ip) & 0xFF


def buckets_of(ips: Iterable[IPAddress]) -> int:
    """Return the bitmap of these addresses' last bytes, for `Offer.buckets`."""
    return sum(1 << bucket for bucket in set(map(bucket_of, ips)))


def own_ports(ports: Iterable[Port], *, main: IPAddress | None) -> tuple[Port, ...]:
    """Return the interfaces to publish for forwarded packets, that in `main`'s subnet first.

    `main` is the gossip's address.
    """

    def is_other(port: Port) -> bool:
        return main is None or not any(main in subnet for subnet in port.subnets)

    return tuple(sorted((port for port in ports if port.subnets), key=is_other))


def offer_word(offer: Offer) -> str:
    """Encode a node's address bitmap and forwarding interfaces as text for its gossip metadata."""
    buckets = b64encode(offer.buckets.to_bytes(_BUCKET_BYTES)).decode()
    ports = [",".join([port.mac.hex(), *map(str, port.ips)]) for port in offer.ports]
    return f" {_FURTHER}".join([";".join([buckets, *ports[:_FIRST_PORTS]]), *ports[_FIRST_PORTS:]])


def with_offer(mark: bytes, word: str) -> bytes:
    """Append a node's encoded address bitmap and interfaces, if any, to its gossip metadata."""
    return with_words(mark, _SIGN, [word] if word else [])


def is_starting(mark: bytes) -> bool:
    """Return whether gossip metadata says that its speaker has yet to read its open connections."""
    return STARTING in words(mark, _SIGN)


@lru_cache(maxsize=_CACHED)
def read_offer(mark: bytes) -> Offer | None:
    """Parse a node's address bitmap and interfaces from gossip metadata; None if absent or bad."""
    buckets, *ports = min(words(mark, _SIGN), default="").split(";")
    ports += sorted(words(mark, _FURTHER.encode()))
    try:
        bits = b64decode(buckets, validate=True)
        offer = Offer(buckets=int.from_bytes(bits), ports=tuple(map(_read_port, ports)))
    except ValueError:
        return None
    return offer if len(bits) == _BUCKET_BYTES else None


def _read_port(text: str) -> Port:
    mac_text, *ip_texts = text.split(",")
    mac, ips = bytes.fromhex(mac_text), tuple(map(ip_address, ip_texts))
    if len(mac) != 6 or mac[0] & 1 or any(ip.is_multicast or ip.is_unspecified for ip in ips):
        raise ValueError(f"{text!r} is not the port of one host")
    return Port(mac=MacAddress(mac), ips=ips)
