"""What an Event is called."""

from __future__ import annotations

import hashlib
import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.model import EventNote

MAX_NAME: Final = 253
"""The longest name of an Event, in characters: that of a DNS subdomain."""

_HASH_BYTES: Final = 8
_NOT_IN_NAME: Final = re.compile(r"[^a-z0-9.-]")


def event_digest(uid: str, note: EventNote) -> bytes:
    """Return a hash of an Event's type, reason and message, and of its object's `uid`.

    It identifies the Event across restarts of the program.
    """
    digest = hashlib.blake2b(digest_size=_HASH_BYTES)
    for text in (uid, note.type.value, note.reason, note.message):
        data = text.encode("utf-8", "replace")
        # The length prefix keeps the boundaries between the texts unambiguous.
        digest.update(len(data).to_bytes(4))
        digest.update(data)
    return digest.digest()


def event_name(name: str, digest: bytes) -> str:
    """Return a name for the Event: a DNS subdomain that begins with the object's name.

    Keep the result stable across releases, so that an upgraded program finds the existing Event and
    continues its `count`.
    """
    suffix = digest.hex()
    text = _NOT_IN_NAME.sub("-", name.lower())[: MAX_NAME - len(suffix) - 1]
    labels = (label.strip("-") for label in text.split("."))
    return ".".join([*(label for label in labels if label), suffix])
