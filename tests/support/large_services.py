"""Services with each list and text that a tenant can write, as large as kube-apiserver takes it.

That is 256 KiB for all annotations, and 1.5 MiB for the stored object.
"""

from collections.abc import Iterator
from typing import Any

from tests.support.cluster import service

_TEXT_BYTES = 250_000


def large_services() -> Iterator[dict[str, Any]]:
    """Yield the Services, each named after what is large in it."""
    ips = [f"10.{200 + (n >> 16)}.{n >> 8 & 255}.{n & 255}" for n in range(95_000)]
    ports = [{"name": f"p{n}", "port": n} for n in range(1, 50_001)]
    labels = {f"k{n}": "v" for n in range(110_000)}
    listed, word = ",".join(ips)[:_TEXT_BYTES].rpartition(",")[0], "{$a" * (_TEXT_BYTES // 3)
    shared = {"metallb.io/allow-shared-ip": "k", "ferrolb.io/address-count": "16"}
    yield service("external-ips", externalIPs=ips)
    yield service("ports", ports=ports, annotations=shared)
    yield service("ports-and-ips", ports=ports[:25_000], externalIPs=ips[:45_000])
    yield service("source-ranges", loadBalancerSourceRanges=[f"{ip}/32" for ip in ips[:80_000]])
    yield service("selector", selector=labels, externalTrafficPolicy="Local", annotations=shared)
    yield service("requested-ip", loadBalancerIP=",".join(ips))
    yield service("annotations", annotations={f"metallb.io/a{n}": "" for n in range(15_000)})
    for name, value in {"labels": labels, "finalizers": [f"a.b/{key}" for key in labels]}.items():
        made = service(name)
        made["metadata"][name] = value
        yield made
    for mark in (
        *("metallb.io/loadBalancerIPs", "metallb.io/address-pool", "metallb.io/allow-shared-ip"),
        *("metallb.io/ip-allocated-from-pool", "ferrolb.io/addresses", "ferrolb.io/address-count"),
    ):
        name = mark.partition("/")[2].lower()
        yield service(f"{name}-list", annotations={mark: listed})
        yield service(f"{name}-word", annotations={mark: word})
