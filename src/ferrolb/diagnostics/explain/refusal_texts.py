"""Parses the message with which the API server refuses a Pod.

No structured field says which admission plugin has refused it. If a message's wording changes, the
refusal is still quoted, with less specific advice.
"""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, field
from enum import Enum, auto
from fractions import Fraction
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping


class Refuser(Enum):
    """What has refused a Pod."""

    SCC = auto()
    POD_SECURITY = auto()
    QUOTA = auto()
    QUOTA_WITHOUT_AMOUNT = auto()
    """A quota limits a resource for which the Pod names no amount."""
    QUOTA_SCOPE = auto()
    """The Pod's PriorityClass is allowed only in namespaces with a quota for it."""
    LIMIT_RANGE = auto()
    ACCOUNT = auto()
    WEBHOOK = auto()
    SILENT_WEBHOOK = auto()
    ADMISSION_POLICY = auto()
    OTHER = auto()
    UNKNOWN = auto()
    """There is no message."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Refusal:
    """The parts of the API server's message."""

    by: Refuser
    why: str = ""
    """The message, without the parts that say nothing about the cause."""
    name: str = ""
    """The quota, webhook, policy binding, account or required SCC that the message names."""
    amounts: Mapping[str, tuple[Fraction, Fraction]] = field(default_factory=dict)
    """For each exceeded resource of a quota, what one Pod requests, and what is used."""
    unspecified: tuple[str, ...] = ()
    """The resources of a quota for which the Pod names no amount."""


_NAME: Final = r"(?P<name>[a-z0-9][a-z0-9.:-]*)"
_SIGNS: Final = (
    (Refuser.WEBHOOK, f'admission webhook "{_NAME}" denied'),
    (Refuser.SILENT_WEBHOOK, f'(?:Internal error occurred: )?failed calling webhook "{_NAME}"'),
    (Refuser.ADMISSION_POLICY, f"ValidatingAdmissionPolicy '[^']+' with binding '{_NAME}'"),
    (Refuser.SCC, f'failed to retrieve the required SCC "{_NAME}"'),
    (Refuser.SCC, "unable to validate against any security context constraint"),
    (Refuser.POD_SECURITY, "violates PodSecurity"),
    (
        Refuser.QUOTA,
        f"exceeded quota: {_NAME}, requested: (?P<requested>\\S+), used: (?P<used>\\S+),",
    ),
    (Refuser.QUOTA_WITHOUT_AMOUNT, f"failed quota: {_NAME}: must specify (?P<unspecified>.+)"),
    (Refuser.QUOTA_SCOPE, "insufficient quota to match these scopes"),
    (Refuser.LIMIT_RANGE, r"\[?(?:m..imum \S+ usage|\S+ max limit to request ratio) per "),
    (Refuser.ACCOUNT, f'error looking up service account \\S+ serviceaccount "{_NAME}" not found'),
)
"""How each kind of message begins. The rest may be any text that a policy's author has chosen."""

_OPENING: Final = re.compile(
    r'(?:\(combined from similar events\): )?(?:Error creating: )?(?:pods "[^"]*" is forbidden: )?'
)
_SCC_FAILURES: Final = re.compile(r"unable to validate against any security context constraint: ")
_UNUSABLE_SCC: Final = re.compile(r'provider "[^"]+": Forbidden: not usable by [^,\]]+(?:, )?')

_QUANTITY: Final = re.compile(r"([0-9]{1,20}(?:\.[0-9]{1,9})?)(m|[kMGT]|[KMGT]i)?")
_UNITS: Final = {
    **{f"{prefix}i": Fraction(1024**power) for power, prefix in enumerate("KMGT", 1)},
    **{prefix: Fraction(1000**power) for power, prefix in enumerate("kMGT", 1)},
    "m": Fraction(1, 1000),
}


def read_refusal(message: str) -> Refusal:
    """Return the parts of a `FailedCreate` event's or condition's message."""
    why = " ".join(_OPENING.sub("", message, count=1).split())
    for by, sign in _SIGNS:
        if found := re.match(sign, why):
            parts = found.groupdict()
            requested, used = (_amounts(parts.get(name, "")) for name in ("requested", "used"))
            if by is Refuser.QUOTA and not (requested and requested.keys() == used.keys()):
                break
            return Refusal(
                by=by,
                why=_without_unusable_sccs(why) if by is Refuser.SCC else why,
                name=parts.get("name", ""),
                amounts={name: (amount, used[name]) for name, amount in requested.items()},
                unspecified=_resources(parts.get("unspecified", "")),
            )
    return Refusal(by=Refuser.OTHER if why else Refuser.UNKNOWN, why=why)


def write_quantity(amount: Fraction) -> str:
    """Return an amount as a Kubernetes quantity, such as `3`, `250m` or `512Mi`."""
    if amount.denominator != 1:
        return f"{math.ceil(amount * 1000)}m"
    mebibytes = amount / _UNITS["Mi"]
    return f"{math.ceil(mebibytes)}Mi" if mebibytes >= 1 else str(amount)


def _without_unusable_sccs(why: str) -> str:
    """Drop the dozen SCCs that the account may not use, unless there is nothing else."""
    failures = _SCC_FAILURES.sub("", why)
    if failures.startswith("["):
        failures = failures[1:].removesuffix("]")
    return _UNUSABLE_SCC.sub("", failures).removesuffix(", ") or failures


def _amounts(text: str) -> dict[str, Fraction]:
    """Read a list such as `pods=1,limits.memory=512Mi`, as far as its quantities are usual ones."""
    pairs = (item.partition("=") for item in text.split(","))
    return {
        name: Fraction(found[1]) * _UNITS.get(found[2], Fraction(1))
        for name, _, quantity in pairs
        if (found := _QUANTITY.fullmatch(quantity))
    }


def _resources(text: str) -> tuple[str, ...]:
    """Read a list such as `limits.cpu for: speaker,frr; limits.memory for: frr`."""
    return tuple(filter(None, (part.partition(" for: ")[0].strip() for part in text.split(";"))))
