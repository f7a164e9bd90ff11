"""What the reader and the server send to each other."""

from __future__ import annotations

import msgspec


class Entry(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A Service, address, node or pool, as one row of a list."""

    kind: str
    name: str
    severity: str = ""
    state: str = ""
    addresses: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    words: str = ""
    """What a search looks at, in lower case."""


class Update(msgspec.Struct, frozen=True, kw_only=True):
    """Sent by the reader whenever a view may have changed."""

    source: str
    """The API server or the saved files."""
    is_saved: bool = False
    read_at: str = ""
    is_late: bool = False
    """The next reading has begun and takes unusually long."""
    headlines: tuple[str, ...] = ()
    """The current problems, or that there is none."""
    entries: tuple[Entry, ...] | None = None
    """None while the cluster cannot be read."""


class Question(msgspec.Struct, frozen=True):
    """Sent by the server; the reader replies with HTML."""

    view: str
    name: str = ""
    page: int = 1
