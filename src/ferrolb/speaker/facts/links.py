"""Reads the subnets and settings of the node's interfaces, for its ConfigurationState."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import IPVS_INTERFACE
from ferrolb.decisions.config import MAX_FACTS, InterfaceFacts, RoutingFacts
from ferrolb.platform.net import (
    REPLY_TABLES,
    answers_for_other_links,
    default_interfaces,
    forwards_ipv4,
    is_wireless,
    policy_routed_interfaces,
    read_rp_filter,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ferrolb.platform.net import Link
    from ferrolb.speaker.interfaces.component import Interfaces

MAX_SUBNETS: Final = 16
"""The most subnets of one interface that are published in the node's ConfigurationState."""

_CARD: Final = re.compile(r"(?:eth|bond|team|vlan|en[dopPs])\d|enx")
"""Name prefixes that tell network cards and their VLANs from the interfaces of Pods."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkFacts:
    """The interface settings, read from the kernel, that a node's ConfigurationState shows."""

    interfaces: tuple[InterfaceFacts, ...] = ()
    filtering_interfaces: tuple[str, ...] = ()
    routing: tuple[RoutingFacts, ...] = ()
    has_ipvs: bool = False
    lacks_strict_arp: bool = False


def observe_links(interfaces: Interfaces, named: Collection[str]) -> LinkFacts:
    """Read the kernel's settings of the interfaces that matter for announcing addresses.

    Those are network cards, interfaces with a subnet, and those `named` in L2Advertisements. Others
    are ignored, so that the result does not change whenever a Pod starts or stops.
    """
    links = [link for link in interfaces.links.values() if link.subnets and not link.is_loopback]
    links.sort(key=lambda link: link.index not in interfaces.usable)
    del links[MAX_FACTS + 1 :]
    has_ipvs = any(link.name == IPVS_INTERFACE for link in interfaces.links.values())
    announcing = (link.name for link in links if link.index in interfaces.usable)
    filtering = (
        _name(link)
        for link in interfaces.links.values()
        if link.index in interfaces.usable
        and (link.name in named or link.subnets or _CARD.match(link.name))
        and all(ip.version != 4 for ip in link.addresses)
        and read_rp_filter(link.name)
    )
    return LinkFacts(
        filtering_interfaces=tuple(sorted(filtering)),
        interfaces=tuple(_facts_of(link, interfaces) for link in links),
        routing=tuple(_routing(interfaces.links)),
        has_ipvs=has_ipvs,
        lacks_strict_arp=has_ipvs and any(map(answers_for_other_links, announcing)),
    )


def _routing(links: Mapping[int, Link]) -> Iterator[RoutingFacts]:
    for version, index in sorted(default_interfaces().items()):
        if index in links:
            routed = policy_routed_interfaces(version, ignored=REPLY_TABLES)
            own = (link for link in links.values() if link.index in routed or link.kind == "vrf")
            yield RoutingFacts(
                version=version,
                default_interface=_name(links[index]),
                policy_routed=tuple(sorted(map(_name, own))[:MAX_FACTS]),
            )


def _name(link: Link) -> str:
    return link.name.encode(errors="replace").decode()


def _facts_of(link: Link, interfaces: Interfaces) -> InterfaceFacts:
    return InterfaceFacts(
        name=_name(link),
        mac=link.mac.hex(":"),
        subnets=tuple(sorted(map(str, link.subnets))[:MAX_SUBNETS]),
        has_carrier=link.has_carrier,
        can_announce=link.index in interfaces.usable,
        is_excluded=interfaces.is_excluded(link),
        is_wireless=is_wireless(link.name),
        rp_filter=read_rp_filter(link.name),
        forwards=forwards_ipv4(link.name),
    )
