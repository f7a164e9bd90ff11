"""The kubeconfig file by which clients find and trust an API server that we run."""

from __future__ import annotations

import base64
from dataclasses import dataclass
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

import yaml

from ferrolb.platform.pki.certificates import write_private

if TYPE_CHECKING:
    from pathlib import Path

CONTEXT_NAME: Final = "ferrolb-dev"
"""Name of cluster, user and context in the file."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Endpoint:
    """The URL, token, CA certificate and kubeconfig path of an API server that we run."""

    url: str
    host: str
    port: int
    token: str
    ca_pem: str
    kubeconfig: Path | None


def endpoint_at(
    host: str, port: int, *, token: str, ca_pem: str, kubeconfig: Path | None
) -> Endpoint:
    """Return the URL and credentials for local clients of an API server on `host` and `port`."""
    reachable = reachable_host(host)
    return Endpoint(
        url=f"https://{f'[{reachable}]' if ':' in reachable else reachable}:{port}",
        host=reachable,
        port=port,
        token=token,
        ca_pem=ca_pem,
        kubeconfig=kubeconfig,
    )


def reachable_host(host: str) -> str:
    """Return the address for local clients of a listener on `host`: loopback for a wildcard."""
    if not host:
        return "127.0.0.1"
    try:
        address = ip_address(host)
    except ValueError:
        return host
    if not address.is_unspecified:
        return host
    return "::1" if address.version == 6 else "127.0.0.1"


def kubeconfig_text(endpoint: Endpoint) -> str:
    """Return a kubeconfig for an API server, with the CA certificate and the token embedded."""
    authority = base64.b64encode(endpoint.ca_pem.encode("ascii")).decode("ascii")
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [
            {
                "name": CONTEXT_NAME,
                "cluster": {"server": endpoint.url, "certificate-authority-data": authority},
            }
        ],
        "users": [{"name": CONTEXT_NAME, "user": {"token": endpoint.token}}],
        "contexts": [
            {
                "name": CONTEXT_NAME,
                "context": {
                    "cluster": CONTEXT_NAME,
                    "user": CONTEXT_NAME,
                    "namespace": "default",
                },
            }
        ],
        "current-context": CONTEXT_NAME,
    }
    return yaml.safe_dump(config, sort_keys=False)


def write_kubeconfig(endpoint: Endpoint) -> None:
    """Write the endpoint's kubeconfig atomically and privately, if it has a path for one."""
    if endpoint.kubeconfig is not None:
        write_private(endpoint.kubeconfig, kubeconfig_text(endpoint).encode("utf-8"))
