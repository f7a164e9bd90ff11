"""The content of the Secret with the last valid versions: compressed JSON of bounded size."""

from __future__ import annotations

import base64
import json
import zlib
from dataclasses import dataclass, field
from itertools import accumulate
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.last_valid.versions import Revision, ref_of, uid_of
from ferrolb.model import array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Container, Mapping

    from ferrolb.model import Json, JsonObject, ObjectRef

MAX_PACKED_BYTES: Final = 512 * 1024
"""The most compressed data: half of what a Secret may hold, since every speaker watches it."""

MAX_JSON_BYTES: Final = 4 * 1024 * 1024
"""The most data before compression, which bounds a reader's memory. An object takes 300 bytes."""

_KEY: Final = "versions.json.gz"
_GZIP: Final = 16 + zlib.MAX_WBITS


@dataclass(frozen=True, slots=True)
class Saved:
    """The written versions that the controller keeps."""

    versions: Mapping[ObjectRef, JsonObject] = field(default_factory=dict)
    held: Mapping[ObjectRef, JsonObject] = field(default_factory=dict)
    """Earlier versions of BGPPeers that speakers still use, because they reject the newer one."""
    revisions: Mapping[str, Revision] = field(default_factory=dict)
    """Those of `versions`, by UID. Earlier releases neither read nor write them."""

    def for_speakers(self) -> dict[ObjectRef, JsonObject]:
        """Return the versions from which a speaker starts."""
        return {**self.versions, **self.held}


def pack(saved: Saved, *, invalid: Container[ObjectRef] = ()) -> JsonObject:
    """Return the Secret's `data`. If not all fit, `invalid` objects come first, then small ones."""
    sizes = {
        ref: len(json.dumps([version, saved.held.get(ref)]))
        for ref, version in saved.versions.items()
    }
    order = sorted(
        sizes, key=lambda ref: (ref not in invalid and ref not in saved.held, sizes[ref], ref)
    )
    totals = dict(zip(order, accumulate(sizes[ref] for ref in order), strict=True))
    budget = MAX_JSON_BYTES
    while True:
        refs = sorted(ref for ref, total in totals.items() if total <= budget)
        uids = (uid_of(saved.versions[ref]) for ref in refs)
        content = {
            "versions": [saved.versions[ref] for ref in refs],
            "held": [saved.held[ref] for ref in refs if ref in saved.held],
            "revisions": {uid: saved.revisions[uid] for uid in uids if uid in saved.revisions},
        }
        text = json.dumps(content, separators=(",", ":")).encode()
        packed = zlib.compress(text, wbits=_GZIP)
        if len(packed) <= MAX_PACKED_BYTES and len(text) <= MAX_JSON_BYTES:
            return {_KEY: base64.b64encode(packed).decode()}
        budget = budget * 3 // 4


def unpack(secret: Json) -> Saved:
    """Return what a Secret holds; nothing if it is missing, damaged or too large."""
    try:
        packed = base64.b64decode(text_at(secret, "data", _KEY))
        content = json.loads(zlib.decompressobj(_GZIP).decompress(packed, MAX_JSON_BYTES))
    except ValueError, RecursionError, zlib.error:
        return Saved()
    versions, held = (
        {ref_of(version): object_at(version) for version in array_at(content, key)}
        for key in ("versions", "held")
    )
    revisions = {}
    for uid, revision in object_at(content, "revisions").items():
        match revision:
            case [int(generation), int(resource_version)]:
                revisions[uid] = Revision(generation, resource_version)
            case _:
                pass
    return Saved(versions, held, revisions)
