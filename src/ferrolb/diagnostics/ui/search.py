"""Finds Services, addresses, nodes and pools."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.ui.messages import Entry
from ferrolb.model import BadAddress, parse_address

if TYPE_CHECKING:
    from collections.abc import Sequence

MAX_RESULTS: Final = 15
"""The most search results shown; the browser's time for each key press grows with them."""

_PASTED: Final = re.compile(r"(?:[a-z]+://)?(?:\[(.+)\](?::\d*)?|([\d.]+):\d*|([^/]+))(?:/.*)?")
"""Extracts the host from a search text with a scheme, port, path or prefix length."""

_PADDING: Final = re.compile(r"(?<=:)0+(?=[\da-f])")
"""Leading zeros in a part of an IPv6 address."""


def search(entries: Sequence[Entry], text: str) -> list[Entry]:
    """Return the Services, nodes and pools that match all search words, whole words first."""
    text = text.strip().lower()
    first = []
    host = "".join(found.groups("")) if (found := _PASTED.fullmatch(text)) else text
    if not isinstance(ip := parse_address(host.strip("[]")), BadAddress):
        text = str(ip)
        first.append(Entry("address", text))
    for word in set(_PADDING.sub("", text).split()):
        entries = [entry for entry in entries if word in entry.words]
    whole = f" {text} "
    return first + sorted(entries, key=lambda entry: whole not in entry.words)


def words_of(*texts: str) -> str:
    """Join texts into the lower-case string that a search looks at, for `Entry.words`."""
    return f" {' '.join(texts).lower()} "
