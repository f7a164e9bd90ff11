"""Replicates among the speakers which node owns each layer-2 address, and nodes' interfaces.

`entries` has the messages and their codec, `channel` delivers them, and `replica` keeps the copy.
Datagrams travel as user messages of the gossip, whose key authenticates them; memberlist ignores
such messages. Nothing here needs the API server. The rules are in `decisions.failover`.

Each new owner increments a counter in the record, called the *term*. If records disagree, the
highest term wins, and the election order breaks a tie.

When a record changes, it is sent to every speaker that supports records. To recover missed changes,
each speaker compares checksums of its records with three members at startup, and then with a random
member every 15 s.
"""

from __future__ import annotations

from ferrolb.protocols.records.channel import RETRY_MAX_S
from ferrolb.protocols.records.entries import (
    MAX_TERM,
    MAX_WITHHELD,
    Ask,
    Complete,
    Consent,
    Entry,
    Ping,
    Reached,
    Record,
    Silent,
    Stopped,
    Withdrawn,
)
from ferrolb.protocols.records.facts import (
    Facts,
    NodeInterface,
    answering_interfaces,
)
from ferrolb.protocols.records.replica import FactsChanged, Replica, fits

__all__ = [
    "MAX_TERM",
    "MAX_WITHHELD",
    "RETRY_MAX_S",
    "Ask",
    "Complete",
    "Consent",
    "Entry",
    "Facts",
    "FactsChanged",
    "NodeInterface",
    "Ping",
    "Reached",
    "Record",
    "Replica",
    "Silent",
    "Stopped",
    "Withdrawn",
    "answering_interfaces",
    "fits",
]
