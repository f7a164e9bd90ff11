"""The messages between the two processes of `ferrolb ui`: cluster reader and HTTP server."""

from __future__ import annotations

import msgspec


class Entry(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A Service, address, node, pool or BGPPeer, as one row of a list."""

    kind: str
    name: str
    severity: str = ""
    state: str = ""
    addresses: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    words: str = ""
    """The lower-case text of this row against which search words are matched."""
    pool: str = ""
    ports: tuple[str, ...] = ()
    address_key: bytes = b""
    """Sorts by the first address; to parse them at each key press would take too long."""


class Update(msgspec.Struct, frozen=True, kw_only=True):
    """The cluster reader's message to the HTTP server that the page's content may have changed."""

    source: str
    """The URL of the API server, or the path of the saved files."""
    is_saved: bool = False
    read_at: str = ""
    is_late: bool = False
    """Whether the current refresh from the cluster takes unusually long."""
    failure: str = ""
    """Why the cluster cannot be read now. The page then shows the state of `read_at`."""
    headlines: tuple[str, ...] = ()
    """Short texts that name the cluster's current problems, or say that there is none."""
    entries: tuple[Entry, ...] = ()
    """What a search can find."""


class Selection(msgspec.Struct, frozen=True):
    """Filters and order for the list of Services, named as in the URL. Empty: no filter."""

    match: str = ""
    """Words as for the search."""
    state: str = ""
    pool: str = ""
    node: str = ""
    port: str = ""
    sort: str = ""
    """The column to sort by; a leading minus sign means descending."""


class Question(msgspec.Struct, frozen=True):
    """The server's request to the reader process to render a view as HTML."""

    view: str
    name: str = ""
    page: int = 1
    selection: Selection = Selection()

    def parameters(self) -> dict[str, object]:
        """Return the URL query parameters that request this view of the web page."""
        return {"name": self.name, "page": self.page, **msgspec.structs.asdict(self.selection)}
