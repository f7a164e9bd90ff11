"""Pools with rules, and Services with several addresses, written as users write them."""

from dataclasses import replace
from typing import Any

from tests.support.builders import make_service

from ferrolb.decisions.config import ConfigurationObjects
from ferrolb.model import Pool, PoolSet, Service, parse_address


def pool_object(name: str, *addresses: str, **rules: str) -> dict[str, Any]:
    """Return an IPAddressPool; `reuse_after="1m"` is the annotation ferrolb.io/reuse-after."""
    marks = {f"ferrolb.io/{rule.replace('_', '-')}": value for rule, value in rules.items()}
    return {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "IPAddressPool",
        "metadata": {"name": name, "namespace": "metallb-system", "annotations": marks},
        "spec": {"addresses": list(addresses)},
    }


def loaded(*pools: dict[str, Any]) -> PoolSet:
    """Return what a starting controller reads from these IPAddressPools."""
    return ConfigurationObjects(pools=pools).load_pools().pools


def ruled_pool(name: str, *addresses: str, **rules: str) -> Pool:
    """Return the pool that the controller reads from `pool_object`."""
    config = ConfigurationObjects(pools=[pool_object(name, *addresses, **rules)]).load_pools()
    (pool,) = config.pools.pools.values()
    return pool


def several(
    name: str = "svc",
    *,
    count: object = None,
    addresses: str | None = None,
    external: str = "",
    **fields: Any,
) -> Service:
    """Return a Service with our two annotations and `spec.externalIPs`."""
    marks = {"ferrolb.io/address-count": count, "ferrolb.io/addresses": addresses}
    written = {key: str(value) for key, value in marks.items() if value is not None}
    ips = tuple(parse_address(text) for text in external.split(",") if text)
    return replace(make_service(name, annotations=written, **fields), external_ips=ips)
