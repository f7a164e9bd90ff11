"""Imitates how the API server fills in a Service's IP families and cluster IPs, for `plan`."""

from __future__ import annotations

from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.plan.applying import RefusedError
from ferrolb.model import IPFamilyPolicy, array_at, object_at, text_at

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.model import Json, JsonObject

_BALANCER: Final = "LoadBalancer"

_CHOICES: Final = {
    "type": ("ClusterIP", "NodePort", _BALANCER, "ExternalName"),
    "externalTrafficPolicy": ("Cluster", "Local"),
    "ipFamilyPolicy": tuple(policy.value for policy in IPFamilyPolicy),
}

_PLACEHOLDERS: Final = {"IPv4": ip_address("127.0.0.1"), "IPv6": ip_address("100::1")}
"""The base addresses of the dummy cluster IPs that planned Services get.

Only their family matters, so they come from the loopback and discard (RFC 6666) ranges.
"""


def families_of(addresses: Iterable[object]) -> list[str]:
    """Return the IP families of addresses or prefixes, in the order of their first occurrence."""
    return list(dict.fromkeys("IPv6" if ":" in str(address) else "IPv4" for address in addresses))


def complete_service(
    live: JsonObject | None, merged: JsonObject, *, families: Sequence[str], serial: int
) -> JsonObject:
    """Fill in a planned Service's IP families and cluster IPs, as the API server would.

    `live` is the existing Service, if any, and `merged` the planned one. `families` are the
    cluster's IP families, the primary first. `serial` makes new dummy cluster IPs distinct.

    Raises:
        RefusedError: the API server would refuse it. Not every invalid Service is found.
    """
    old = object_at(live, "spec")
    spec = dict(object_at(merged, "spec"))
    for name, choices in _CHOICES.items():
        if spec.get(name) and spec[name] not in choices:
            raise RefusedError(f"spec.{name} must be one of {', '.join(choices)}")
    if spec.get("type") != _BALANCER:
        spec.pop("loadBalancerClass", None)
        return merged | {"spec": spec}
    _check_balancer(old, spec)
    known = {families_of([ip])[0]: ip for ip in (*_cluster_ips(old), *_cluster_ips(spec))}
    asked = [text_at(family) for family in array_at(spec, "ipFamilies")] or list(known)
    if known and asked[0] != next(iter(known)):
        raise RefusedError("the first entry of spec.ipFamilies cannot be changed")
    policy = text_at(spec, "ipFamilyPolicy") or text_at(old, "ipFamilyPolicy")
    chosen = asked[:1] or list(families[:1])
    if policy == IPFamilyPolicy.REQUIRE_DUAL_STACK:
        chosen += _PLACEHOLDERS
    elif policy == IPFamilyPolicy.PREFER_DUAL_STACK:
        chosen += asked if policy == old.get("ipFamilyPolicy") else families
    if missing := set(chosen).difference(families, known):
        raise RefusedError(f"the cluster has no cluster IPs of the family {min(missing)}")
    ips = {family: known.get(family) or str(_PLACEHOLDERS[family] + serial) for family in chosen}
    spec |= {"ipFamilyPolicy": policy, "ipFamilies": list(ips), "clusterIPs": list(ips.values())}
    return merged | {"spec": spec}


def _check_balancer(old: JsonObject, spec: JsonObject) -> None:
    if not array_at(spec, "ports"):
        raise RefusedError("spec.ports must list at least one port")
    _check_ports(array_at(spec, "ports"))
    if spec.get("clusterIP") == "None":
        raise RefusedError("a headless Service cannot be a load balancer")
    if old.get("clusterIP") and text_at(spec, "clusterIP") not in ("", old["clusterIP"]):
        raise RefusedError("spec.clusterIP cannot be changed")
    name = "loadBalancerClass"
    if old.get("type") == _BALANCER and spec.get(name) != old.get(name):
        raise RefusedError(f"spec.{name} cannot be changed")


def _check_ports(ports: Sequence[Json]) -> None:
    names = {text_at(port, "name") for port in ports}
    if len(names) < len(ports) or (len(ports) > 1 and "" in names):
        raise RefusedError("each of several spec.ports needs a name of its own")
    numbers = {
        (str(object_at(port).get("port")), text_at(port, "protocol") or "TCP") for port in ports
    }
    if len(numbers) < len(ports):
        raise RefusedError("spec.ports has the same port and protocol twice")


def _cluster_ips(spec: JsonObject) -> list[Json]:
    return [ip for ip in array_at(spec, "clusterIPs") or [spec.get("clusterIP")] if ip]
