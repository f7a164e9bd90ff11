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

_PADDING: Final = re.compile(r"(?<=:)0+(?=[\da-f])")
"""Leading zeros in a part of an IPv6 address."""

_PART_OF_ADDRESS: Final = re.compile(r"[\d.]*\.[\d.]*|[\da-f:]*:[\da-f:]*")


def search(entries: Sequence[Entry], text: str) -> list[Entry]:
    """Return the entries that match, whole words first; for an address, in the order of theirs."""
    address = _address_in(text)
    found = matching(entries, text)
    text = address or text.strip().lower()
    if _PART_OF_ADDRESS.fullmatch(text):
        found.sort(key=lambda entry: entry.address_key)
    found.sort(key=lambda entry: f" {text} " not in entry.words)
    return [Entry("address", address), *found] if address else found


def matching(entries: Iterable[Entry], text: str) -> list[Entry]:
    """Return the entries that have all words of a text, which may be an address with a port."""
    found = list(entries)
    address = _address_in(text)
    if address and (port := _PORT.search(text)):
        found = [entry for entry in found if address in entry.addresses]
        # of the Services that share the address; another port may be the mistake in question
        return [entry for entry in found if f" {port[1]} " in entry.words] or found
    for word in set(_PADDING.sub("", address or text.lower()).split()):
        found = [entry for entry in found if word in entry.words]
    return found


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
