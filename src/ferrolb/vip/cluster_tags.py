"""Tells the members of this cluster from those of another one that has the same key."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import IPAddress

_PREFIX: Final = "for="


class ClusterTags:
    """The words by which a node's metadata names its virtual IPs."""

    def __init__(self, addresses: Iterable[IPAddress]) -> None:
        self.own: Final = tuple(f"{_PREFIX}{ip}" for ip in addresses)

    def foreign(self, metadata: bytes) -> list[str]:
        """Return the addresses that a member names, unless one of them is ours.

        A starting member names none, and while a family is being added only one is common.
        """
        words = metadata.decode(errors="replace").split()
        if any(word in self.own for word in words):
            return []
        return [word.removeprefix(_PREFIX) for word in words if word.startswith(_PREFIX)]
