"""Reads the subnets and settings of the node's interfaces, for its ConfigurationState."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import IPVS_INTERFACE
from ferrolb.decisions.config import MAX_FACTS, AddressFacts, InterfaceFacts, RoutingFacts
from ferrolb.platform.net import (
    REPLY_TABLES,
    answers_for_other_interfaces,
    default_interfaces,
    forwards_ipv4,
    gateways_by_version,
    is_wireless,
    policy_routed_interfaces,
    read_rp_filter,
)
from ferrolb.speaker.bgp.addresses import source_candidates

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ferrolb.platform.net import KernelInterface
    from ferrolb.speaker.interfaces.component import Interfaces

MAX_SUBNETS: Final = 16
"""The most subnets of one interface that are published in the node's ConfigurationState."""

_MAX_ADDRESSES: Final = 32
"""The most addresses of the node that are published. More are those of Services, as with IPVS."""

_PHYSICAL: Final = re.compile(r"(?:eth|bond|team|vlan|en[dopPs])\d|enx")
"""Name prefixes that tell NICs and their VLANs from the interfaces of Pods."""


@dataclass(frozen=True, slots=True, kw_only=True)
class InterfaceSettings:
    """The interface settings, read from the kernel, that a node's ConfigurationState shows."""

    interfaces: tuple[InterfaceFacts, ...] = ()
    filtering_interfaces: tuple[str, ...] = ()
    interfaces_without_ndp: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    interface_addresses: tuple[AddressFacts, ...] = ()
    routing: tuple[RoutingFacts, ...] = ()
    has_ipvs: bool = False
    lacks_strict_arp: bool = False


def read_interface_settings(interfaces: Interfaces, named: Collection[str]) -> InterfaceSettings:
    """Read the kernel's settings of the interfaces that matter for announcing addresses.

    Those are NICs, interfaces with a subnet, and those `named` in L2Advertisements. Others
    are ignored, so that the result does not change whenever a Pod starts or stops.
    """
    shown = [
        interface
        for interface in interfaces.by_index.values()
        if interface.subnets and not interface.is_loopback
    ]
    shown.sort(key=lambda interface: interface.index not in interfaces.usable)
    del shown[MAX_FACTS + 1 :]
    has_ipvs = any(interface.name == IPVS_INTERFACE for interface in interfaces.by_index.values())
    announcing = (interface.name for interface in shown if interface.index in interfaces.usable)
    usable = [
        interface
        for interface in interfaces.by_index.values()
        if interface.index in interfaces.usable
        and (interface.name in named or interface.subnets or _PHYSICAL.match(interface.name))
    ]
    filtering = (
        _name(interface)
        for interface in usable
        if all(ip.version != 4 for ip in interface.addresses) and read_rp_filter(interface.name)
    )
    without_ndp = (_name(interface) for interface in usable if interface.link_local is None)
    sources = source_candidates(interfaces.of_node)
    addresses = sorted({source.address for source in sources})
    return InterfaceSettings(
        filtering_interfaces=tuple(sorted(filtering)),
        interfaces_without_ndp=tuple(sorted(without_ndp)),
        addresses=tuple(addresses) if len(addresses) <= _MAX_ADDRESSES else (),
        interface_addresses=sources,
        interfaces=tuple(_facts_of(interface, interfaces) for interface in shown),
        routing=tuple(_routing_facts(interfaces.by_index)),
        has_ipvs=has_ipvs,
        lacks_strict_arp=has_ipvs and any(map(answers_for_other_interfaces, announcing)),
    )


def _routing_facts(shown: Mapping[int, KernelInterface]) -> Iterator[RoutingFacts]:
    gateways = gateways_by_version()
    for version, index in sorted(default_interfaces().items()):
        if index in shown:
            routed = policy_routed_interfaces(version, ignored=REPLY_TABLES)
            own = (
                interface
                for interface in shown.values()
                if interface.index in routed or interface.kind == "vrf"
            )
            yield RoutingFacts(
                version=version,
                default_interface=_name(shown[index]),
                gateway=str(gateways.get(version, "")),
                policy_routed=tuple(sorted(map(_name, own))[:MAX_FACTS]),
            )


def _name(interface: KernelInterface) -> str:
    return interface.name.encode(errors="replace").decode()


def _facts_of(interface: KernelInterface, interfaces: Interfaces) -> InterfaceFacts:
    return InterfaceFacts(
        name=_name(interface),
        mac=interface.mac.hex(":"),
        subnets=tuple(sorted(map(str, interface.subnets))[:MAX_SUBNETS]),
        has_carrier=interface.has_carrier,
        can_announce=interface.index in interfaces.usable,
        is_excluded=interfaces.is_excluded(interface),
        is_wireless=is_wireless(interface.name),
        rp_filter=read_rp_filter(interface.name),
        forwards=forwards_ipv4(interface.name),
    )
