"""Layer-2 failover based on ARP and NDP probes, which no FerroLB program uses.

The classes remain because an early release exported them.
"""

from __future__ import annotations

from ferrolb.decisions.succession.address_probe import AddressProbe
from ferrolb.decisions.succession.claims import LateClaims
from ferrolb.decisions.succession.rivals import Rival
from ferrolb.decisions.succession.succession import Succession

__all__ = ["AddressProbe", "LateClaims", "Rival", "Succession"]
