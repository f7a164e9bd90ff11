"""Failover by probing the segment. No program uses it; an early release exported these classes."""

from __future__ import annotations

from ferrolb.decisions.succession.address_probe import AddressProbe
from ferrolb.decisions.succession.claims import LateClaims
from ferrolb.decisions.succession.rivals import Rival
from ferrolb.decisions.succession.succession import Succession

__all__ = ["AddressProbe", "LateClaims", "Rival", "Succession"]
