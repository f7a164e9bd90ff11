"""Finds configuration that is valid but may not do what its author expects."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.passwords import password_flaw
from ferrolb.decisions.config.reading import object_name
from ferrolb.decisions.config.special import (
    HARDLY_SERVING,
    NEVER_GIVEN,
    blocks_in,
    without_unassignable,
)
from ferrolb.model import BadAddress, Json, is_buggy, object_at, parse_address, quote

if TYPE_CHECKING:
    from ferrolb.decisions.config.pools import PoolDraft
    from ferrolb.model import AddressEntry, BgpPeer, IPNetwork


CONFIG_MAP_KIND: Final = "ConfigMap"

CONFIG_MAP_NAME: Final = "config"
"""What MetalLB's manifests called its configuration until 0.12."""

_MIGRATION: Final = "https://metallb.universe.tf/configuration/migration_to_crds/"
_FORMER_KEYS: Final = re.compile(
    r"^(address-pools|peers|bgp-communities|bfd-profiles)\s*:", re.MULTILINE
)

_DISTINCT_KEYS: Final = re.compile(r"""(?<![\w-])(address-pools|peer-address)["']?\s*:""")
"""Keys that identify MetalLB's old ConfigMap under any name; charts named it after the release."""


def is_former_configuration(raw: Json) -> bool:
    """Return whether a ConfigMap holds a configuration for MetalLB before 0.13."""
    text = object_at(raw, "data").get("config")
    if not isinstance(text, str):
        return False
    has_usual_name = object_name(raw)[1] == CONFIG_MAP_NAME
    return bool(_DISTINCT_KEYS.search(text) or (has_usual_name and _FORMER_KEYS.search(text)))


def config_map_remarks(raw: Json) -> list[Issue]:
    """Return a remark if the ConfigMap holds a configuration for MetalLB before 0.13."""
    if not is_former_configuration(raw):
        return []
    message = (
        "this is the configuration of MetalLB before 0.13, which is not read any more: pools are "
        f"IPAddressPool objects now; how to convert it: {_MIGRATION}"
    )
    return [Issue("data.config", message)]


def peer_remarks(peer: BgpPeer) -> list[Issue]:
    """Return remarks on a BGPPeer's settings that endanger its sessions or its failover."""
    found = []
    if peer.hold_time_s is not None and peer.hold_time_s < 1:  # an OPEN has whole seconds
        when = "while BFD is not up, " if peer.bfd_profile else ""
        text = (
            f"a hold time of 0 switches the timer off, so {when}the router keeps a dead node's "
            "routes; remove holdTime and keepaliveTime to get the default"
        )
        found.append(Issue("spec.holdTime", text))
    if peer.router_id is not None and peer.router_id == peer.address:
        text = (
            f"routerID {peer.router_id} is the router's address, but it sets the node's own ID, "
            "and the router may refuse that; remove it"
        )
        found.append(Issue("spec.routerID", text))
    if flaw := password_flaw(peer.password):
        found.append(Issue("spec.password", f"the password {flaw}"))
    return found


def pool_remarks(draft: PoolDraft) -> list[Issue]:
    """Return remarks on a pool's addresses that are unusable or probably not as intended."""
    found: list[Issue] = []
    gives_any = False
    for line, entry in zip(draft.lines, draft.entries, strict=True):
        given = without_unassignable(entry)
        gives_any = gives_any or any(_is_assignable(prefix, draft) for prefix in given.prefixes)
        texts = [
            *_meaning(entry),
            *_unassignable_remarks(entry, given),
            *_reachability_remarks(given),
        ]
        found += [Issue(f"spec.addresses[{line}]", text) for text in texts]
    if draft.entries and not gives_any:
        text = f"pool {quote(draft.name)} is empty: none of its addresses is ever given"
        found.append(Issue("spec.addresses", text))
    return found


def _is_assignable(prefix: IPNetwork, draft: PoolDraft) -> bool:
    is_one = prefix.prefixlen == prefix.max_prefixlen
    return not (draft.avoid_buggy_ips and is_one and is_buggy(prefix.network_address))


def _meaning(entry: AddressEntry) -> list[str]:
    """Return a remark if an entry has host bits set or is written as IPv4-mapped IPv6."""
    first = entry.prefixes[0]
    if ":" in entry.text and first.version == 4:
        last = entry.prefixes[-1][-1]
        return [f"{quote(entry.text)} means the IPv4 addresses {first[0]}-{last}; write them so"]
    written = parse_address(entry.text.partition("/")[0])
    if "-" in entry.text or isinstance(written, BadAddress) or written == first[0]:
        return []
    instead = f"{written}/{first.max_prefixlen} for that address alone"
    if written != first[-1]:
        instead += f", or {written}-{first[-1]} for all from it on"
    return [
        f"{quote(entry.text)} means all of {first}, which begins before {written}; write {instead}"
    ]


def _unassignable_remarks(entry: AddressEntry, given: AddressEntry) -> list[str]:
    if given is entry:
        return []
    kinds = ", ".join(f"{block.kind} ({block.prefix})" for block in blocks_in(entry, NEVER_GIVEN))
    others = "the other addresses of the line are" if given.prefixes else "the line has no others"
    text = f"{kinds} addresses cannot serve and are never given"
    return [f"{quote(entry.text)}: {text}; {others}"]


def _reachability_remarks(given: AddressEntry) -> list[str]:
    return [
        f"{quote(given.text)}: {block.kind} addresses ({block.prefix}) are given, but many clients "
        f"will not reach them: {block.why}"
        for block in blocks_in(given, HARDLY_SERVING)
    ]
