"""Layer-2 failover based on ARP and NDP probes, which no FerroLB program uses.

The classes remain because an early release exported them.
"""

from __future__ import annotations

from ferrolb._compat.succession.address_probe import AddressProbe
from ferrolb._compat.succession.claims import LateClaims
from ferrolb._compat.succession.rivals import Rival
from ferrolb._compat.succession.succession import Succession

__all__ = ["AddressProbe", "LateClaims", "Rival", "Succession"]
