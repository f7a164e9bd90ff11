"""The packets of a TCP handshake that is never completed, for the forwarding check.

`sources` has the resets that test whether a switch lets a node send from a foreign address.
"""

from __future__ import annotations

from ferrolb.protocols.syn.packets import HEADER_BYTES, Attempt, Reply, read_acceptance
from ferrolb.protocols.syn.sources import (
    DISCARD_PORT,
    FOREIGN_SOURCES,
    Role,
    SourceProbe,
    read_source_probe,
)

__all__ = [
    "DISCARD_PORT",
    "FOREIGN_SOURCES",
    "HEADER_BYTES",
    "Attempt",
    "Reply",
    "Role",
    "SourceProbe",
    "read_acceptance",
    "read_source_probe",
]
