"""Puts what is measured into a lab's API: a pool, an advertisement, a Service with addresses.

`python -m ferrolb.sandbox.lab.measuring.staging prepare KUBECONFIG` does that once; `change
KUBECONFIG RATE SECONDS` changes the Service so many times a second for so long, and prints how many
times a second it did; `annotate KUBECONFIG NODE true|false` marks a Node for maintenance, or not.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPSConnection
from ipaddress import ip_address
from pathlib import Path
from typing import TYPE_CHECKING, Final

import httpx2

from ferrolb.model import MAINTENANCE_ANNOTATION, array_at
from ferrolb.platform.kube import (
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NODES,
    SERVICES,
    ApiClient,
    PatchType,
    connect,
    load_access,
    parse_object,
)
from ferrolb.platform.runtime import DEFAULT_NAMESPACE
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.measuring.scenery import IPV4, IPV6, POD_PORT, PORT, SERVICE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.model import IPAddress, JsonObject

_NAMESPACE: Final = "default"
_POOL: Final = ("203.0.113.0/24", "fd00:100::/64")
_ADDRESS_S: Final = 15.0
_POLL_S: Final = 0.05


def _change(kubeconfig: Path, rate: float, seconds: float) -> None:
    """Change the Service, by a client cheaper than ours: it shares a CPU with what is measured."""
    access = load_access(kubeconfig, environ={})
    path = SERVICES.path(_NAMESPACE, SERVICE)
    request = httpx2.Request("PATCH", access.server + path)
    if access.auth is not None:
        request = next(access.auth.sync_auth_flow(request))
    headers = {
        "authorization": request.headers.get("authorization", ""),
        "content-type": PatchType.MERGE,
    }
    host, port = request.url.host, request.url.port
    changes = 0
    with closing(
        HTTPSConnection(host, port, context=access.tls)
        if access.tls is not None
        else HTTPConnection(host, port)
    ) as connection:
        start = time.monotonic()
        while time.monotonic() < start + seconds:
            changes += 1
            patch = {"metadata": {"annotations": {"example.org/change": str(changes)}}}
            connection.request("PATCH", path, json.dumps(patch), headers)
            answer = connection.getresponse()
            body = answer.read()
            if answer.status >= HTTPStatus.BAD_REQUEST:
                raise LabError(f"change refused: {answer.status} {body.decode()}")
            time.sleep(max(0.0, start + changes / rate - time.monotonic()))
        taken_s = time.monotonic() - start
    sys.stdout.write(f"{changes / taken_s}\n")


async def _prepare(kubeconfig: Path) -> None:
    async with connect(kubeconfig) as client:
        await client.create(IP_ADDRESS_POOLS.path(DEFAULT_NAMESPACE), _pool())
        await client.create(L2_ADVERTISEMENTS.path(DEFAULT_NAMESPACE), _advertisement())
        await client.create(SERVICES.path(_NAMESPACE), _service())
        end = asyncio.get_running_loop().time() + _ADDRESS_S
        while set(await _addresses(client)) != {IPV4, IPV6}:
            if asyncio.get_running_loop().time() > end:
                raise LabError(f"Service {SERVICE} got no address within {_ADDRESS_S:.0f} s")
            await asyncio.sleep(_POLL_S)


async def _annotate(kubeconfig: Path, node: str, value: str) -> None:
    patch: JsonObject = {"metadata": {"annotations": {MAINTENANCE_ANNOTATION: value}}}
    async with connect(kubeconfig) as client:
        await client.patch(NODES.path(None, node), patch)


async def _addresses(client: ApiClient) -> Sequence[IPAddress]:
    service = parse_object(await client.get(SERVICES.path(_NAMESPACE, SERVICE)))
    return [
        ip_address(str(entry["ip"]))
        for entry in array_at(service, "status", "loadBalancer", "ingress")
        if isinstance(entry, dict)
    ]


def _pool() -> JsonObject:
    return {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "IPAddressPool",
        "metadata": {"name": "measured", "namespace": DEFAULT_NAMESPACE},
        "spec": {"addresses": [*_POOL]},
    }


def _advertisement() -> JsonObject:
    return {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "L2Advertisement",
        "metadata": {"name": "measured", "namespace": DEFAULT_NAMESPACE},
        "spec": {},
    }


def _service() -> JsonObject:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {
            "name": SERVICE,
            "namespace": _NAMESPACE,
            "annotations": {"metallb.io/loadBalancerIPs": f"{IPV4},{IPV6}"},
        },
        "spec": {
            "type": "LoadBalancer",
            "allocateLoadBalancerNodePorts": False,
            "ipFamilyPolicy": "RequireDualStack",
            "selector": {"app": SERVICE},
            "ports": [
                {
                    "name": protocol.lower(),
                    "protocol": protocol,
                    "port": PORT,
                    "targetPort": POD_PORT,
                }
                for protocol in ("TCP", "UDP")
            ],
        },
    }


def main(words: Sequence[str]) -> None:
    """Carry out one command."""
    kubeconfig = Path(words[1])
    if words[0] == "prepare":
        asyncio.run(_prepare(kubeconfig))
    elif words[0] == "annotate":
        asyncio.run(_annotate(kubeconfig, *words[2:]))
    else:
        _change(kubeconfig, float(words[2]), float(words[3]))


if __name__ == "__main__":
    main(sys.argv[1:])
