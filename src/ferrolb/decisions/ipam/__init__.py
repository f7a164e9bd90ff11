"""Address ownership: pools, the free-address search, sharing rules, counters.

`decisions.assign` interprets a Service's fields, and decides when it loses an address and which
events it gets.
"""

from __future__ import annotations

from ferrolb.decisions.ipam.allocation import Allocation, Assigned
from ferrolb.decisions.ipam.allocator import Allocator
from ferrolb.decisions.ipam.claim import AsideUse, Claim, Terms, claim_of
from ferrolb.decisions.ipam.foreign import ForeignUse, Owner, UseKind
from ferrolb.decisions.ipam.occupancy import AddressChange
from ferrolb.decisions.ipam.own_pools import OwnPools, is_own
from ferrolb.decisions.ipam.pools import PoolUsage, is_compatible, why_reserved
from ferrolb.decisions.ipam.refusal import Refused
from ferrolb.decisions.ipam.rules import RuleViolation
from ferrolb.decisions.ipam.sharing import why_not_joined
from ferrolb.decisions.ipam.space import AWAITED, SetAside

__all__ = [
    "AWAITED",
    "AddressChange",
    "Allocation",
    "Allocator",
    "AsideUse",
    "Assigned",
    "Claim",
    "ForeignUse",
    "OwnPools",
    "Owner",
    "PoolUsage",
    "Refused",
    "RuleViolation",
    "SetAside",
    "Terms",
    "UseKind",
    "claim_of",
    "is_compatible",
    "is_own",
    "why_not_joined",
    "why_reserved",
]
