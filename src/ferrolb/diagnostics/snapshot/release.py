"""MetalLB's releases, also those that OpenShift ships, and how they elect."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final, NamedTuple, override

from ferrolb.decisions.election import METALLB_RULES, Rules

_METALLB: Final = re.compile(r"v?(?!0\.0)([01])\.([0-9]{1,2})\.([0-9]{1,3})\b")
_OPENSHIFT: Final = re.compile(r"v?([45])\.([0-9]{1,2})\b")


class Change(NamedTuple):
    """The first releases that have some behaviour. OpenShift took the changes in another order."""

    metallb: tuple[int, int, int]
    openshift: tuple[int, int]


_SELECTORS: Final = Change((0, 16, 2), (5, 1))
"""The election follows `Rules.SELECTORS`, and the gossip key shows it."""


@dataclass(frozen=True, slots=True)
class Release:
    """A release of MetalLB, such as (0, 14, 9), or of OpenShift, such as (4, 18)."""

    number: tuple[int, ...] = ()
    """Empty if the release is unknown. It then neither has nor lacks any change."""

    def __bool__(self) -> bool:
        return bool(self.number)

    @override
    def __str__(self) -> str:
        product = "MetalLB of OpenShift" if self._is_openshift else "MetalLB"
        return f"{product} {self.version}".strip()

    @property
    def version(self) -> str:
        """The number as a text, such as `0.14.9`."""
        return ".".join(map(str, self.number))

    @property
    def rules(self) -> Rules:
        """The rules of its election; those of 0.16.1 if the release is unknown."""
        return METALLB_RULES | Rules.SELECTORS if self.has(_SELECTORS) else METALLB_RULES

    def has(self, change: Change) -> bool:
        """Return whether the release is known to have a change."""
        return self.number >= (change.openshift if self._is_openshift else change.metallb)

    def lacks(self, change: Change) -> bool:
        """Return whether the release is known to be from before a change."""
        return bool(self) and not self.has(change)

    @property
    def _is_openshift(self) -> bool:
        return self.number >= (4,)


def read_release(version: str) -> Release:
    """Return the release that a version such as `v0.14.9` or `4.18.0-202501` names."""
    found = _METALLB.match(version) or _OPENSHIFT.match(version)
    return Release(tuple(map(int, found.groups())) if found else ())


def release_of_image(image: str) -> Release:
    """Return the release in an image's tag."""
    return read_release(image.rpartition("/")[2].partition(":")[2])
