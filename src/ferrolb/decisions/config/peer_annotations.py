"""Parses the annotations by which each node finds its own AS number and source address."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.addresses import parse_prefix
from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.names import nearest_name
from ferrolb.decisions.config.path_annotations import own_annotations
from ferrolb.decisions.config.references import impossible_interfaces
from ferrolb.decisions.config.selectors import is_label_key
from ferrolb.model import object_at, quote, quote_short

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ferrolb.decisions.config.reading import Reader
    from ferrolb.model import BgpPeer, IPAddress, IPNetwork, Json

SOURCE_FROM: Final = "ferrolb.io/source-address-from"
ASN_FROM_LABEL: Final = "ferrolb.io/my-asn-from-label"

_SOURCE_PATH: Final = f"metadata.annotations[{SOURCE_FROM}]"
_LABEL_PATH: Final = f"metadata.annotations[{ASN_FROM_LABEL}]"

_NUMBERS: Final = re.compile(r"[0-9.-]+")
"""Matches an address or AS number. It is a legal name too, but hardly meant as one."""


def read_asn_label(raw: Json, reader: Reader) -> str:
    """Return the key of the label with each node's AS number; "" if there is none."""
    written = own_annotations(raw).get(ASN_FROM_LABEL)
    if written is None:
        return ""
    key = str(written).strip()
    if not is_label_key(key) or _NUMBERS.fullmatch(key):
        reader.report(
            _LABEL_PATH,
            f"invalid {ASN_FROM_LABEL} {quote_short(key)}",
            cause="write the key of a Node label without its value, such as example.com/asn",
        )
    return key


def read_source_from(raw: Json, router: IPAddress | None, reader: Reader) -> IPNetwork | str:
    """Return the CIDR or the interface with each node's source address; "" if there is none."""
    written = own_annotations(raw).get(SOURCE_FROM)
    if written is None:
        return ""
    text = str(written).strip()
    prefix = parse_prefix(text)
    spec = object_at(raw, "spec")
    if prefix is None and (impossible_interfaces([text]) or _NUMBERS.fullmatch(text)):
        cause = "write one CIDR, such as 10.255.0.0/24, or the name of one interface, such as lo"
    elif spec.get("sourceAddress"):
        cause = "it contradicts sourceAddress, which is the same for all nodes; remove one of them"
    elif spec.get("interface"):
        cause = "an unnumbered peer connects from its interface; remove the annotation"
    elif prefix and router and prefix.version != router.version:
        cause = f"peerAddress {router} needs a CIDR of IPv{router.version}"
    else:
        return prefix or text
    reader.report(_SOURCE_PATH, f"invalid {SOURCE_FROM} {quote_short(text)}", cause=cause)
    return ""


def unused_label(peer: BgpPeer, nodes: Collection[Mapping[str, str]]) -> list[Issue]:
    """Return a remark if there are nodes, and none has the label with the peer's AS number."""
    key = peer.my_asn_label
    if not (key and nodes) or any(key in labels for labels in nodes):
        return []
    meant = similar_label(key, {name for labels in nodes for name in labels})
    fix = f"did you mean {quote(meant)}?" if meant else "a node gets its session with that label"
    return [Issue(_LABEL_PATH, f"no Node has the label {quote(key)}; {fix}")]


def similar_label(key: str, keys: Iterable[str]) -> str:
    """Return the label key that may be a misspelling of `key`, or the reverse; "" if none is."""
    domain, _, name = key.rpartition("/")
    by_name = {other.rpartition("/")[2].lower(): other for other in sorted(keys)}
    swapped = (other for other in by_name.values() if sorted(other) == sorted(f"{domain}/{name}"))
    return by_name.get(nearest_name(name, by_name) or "") or next(swapped, "")
