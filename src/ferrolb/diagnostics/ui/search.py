"""Finds Services, addresses, nodes, pools and BGPPeers."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.ui.messages import Entry
from ferrolb.model import BadAddress, parse_address

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

MAX_RESULTS: Final = 15
"""The most search results shown; the browser's time for each key press grows with them."""

_PASTED: Final = re.compile(r"(?:[a-z]+://)?(?:\[(.+)\](?::\d*)?|([\d.]+):\d*|([^/]+))(?:/.*)?")
"""Extracts the host from a search text with a scheme, port, path or prefix length."""

_PORT: Final = re.compile(r"(?:\]|\.\d+):(\d+)")
"""The port after an address."""

_OF_KIND: Final = re.compile(r"(\w+)/(.+)")
"""An object as kubectl writes it, if the first part is one of the `_KINDS`."""

_KINDS: Final = {
    **dict.fromkeys(("service", "services", "svc"), "service"),
    **dict.fromkeys(("node", "nodes"), "node"),
    **dict.fromkeys(("pool", "pools", "ipaddresspool", "ipaddresspools"), "pool"),
    **dict.fromkeys(("peer", "peers", "bgppeer", "bgppeers"), "peer"),
}

_DNS_NAME: Final = re.compile(r"([a-z][\w-]*)\.([\w-]+)(?:\.svc(?:\..*)?)?")
"""A Service as the cluster's DNS calls it: its name, then its namespace."""

_PADDING: Final = re.compile(r"(?<=:)0+(?=[\da-f])")
"""Leading zeros in a part of an IPv6 address."""

_PART_OF_ADDRESS: Final = re.compile(r"[\d.]*\.[\d.]*|[\da-f:]*:[\da-f:]*")


def search(entries: Sequence[Entry], text: str) -> list[Entry]:
    """Return the entries that match, whole words first; for an address, in the order of theirs."""
    address = _address_in(text)
    found = matching(entries, text)
    text = address or text.strip().lower()
    if _PART_OF_ADDRESS.fullmatch(text):
        found.sort(key=lambda entry: (not entry.addresses, entry.address_key))
    found.sort(key=lambda entry: f" {text} " not in entry.words)
    return [Entry("address", address), *found] if address else found


def matching(entries: Iterable[Entry], text: str) -> list[Entry]:
    """Return the entries that have all words of a text, which may be an address with a port."""
    found = list(entries)
    address = _address_in(text)
    if address and (port := _PORT.search(text)):
        found = [entry for entry in found if f" {address} " in entry.words]
        # of the Services that share the address; another port may be the mistake in question
        return [entry for entry in found if f" {port[1]} " in entry.words] or found
    for word in set(_PADDING.sub("", address or text.lower()).split()):
        found = _having(found, word)
    return found


def _having(entries: list[Entry], word: str) -> list[Entry]:
    """Return the entries that contain a word, or that it names in another way."""
    if word[0] == ":" and word[1:].isdigit():
        return [entry for entry in entries if word in entry.words or f" {word[1:]} " in entry.words]
    if (typed := _OF_KIND.fullmatch(word)) and (kind := _KINDS.get(typed[1])):
        return [
            entry
            for entry in entries
            if word in entry.words or (entry.kind == kind and typed[2] in entry.words)
        ]
    if dns := _DNS_NAME.fullmatch(word):
        key = f" {dns[2]}/{dns[1]} "
        return [entry for entry in entries if word in entry.words or key in entry.words]
    states = {state for state in {entry.state for entry in entries} if word in state.split()}
    return [entry for entry in entries if word in entry.words or entry.state in states]


def words_of(*texts: str) -> str:
    """Join texts into the lower-case string that a search looks at, for `Entry.words`."""
    return f" {' '.join(texts).lower()} "


def port_words(port: str) -> tuple[str, ...]:
    """Return the ways to write a port such as `TCP/80`."""
    protocol, _, number = port.partition("/")
    return port, number, f"{number}/{protocol}"


def _address_in(text: str) -> str:
    """Return the IP address in its usual form if the text is one, or a URL with one; else ""."""
    text = text.strip().lower()
    host = "".join(found.groups("")) if (found := _PASTED.fullmatch(text)) else text
    ip = parse_address(host.strip("[]"))
    return "" if isinstance(ip, BadAddress) else str(ip)
