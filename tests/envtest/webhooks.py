"""Points the registered webhooks at a local controller, and asks whether they answer."""

import contextlib
import json
from typing import Any

from tests.support.cluster import Cluster


def reached_at(port: int, obj: dict[str, Any]) -> dict[str, Any]:
    """Return the object with the loopback interface in place of each webhook's Service."""
    configs = [one["clientConfig"] for one in obj.get("webhooks", ())]
    conversion = obj.get("spec", {}).get("conversion", {})
    if "webhook" in conversion:
        configs.append(conversion["webhook"]["clientConfig"])
    for config in configs:
        config["url"] = f"https://127.0.0.1:{port}{config.pop('service')['path']}"
    return obj


def can_be_made(cluster: Cluster, obj: dict[str, Any]) -> bool:
    """Ask the webhooks, without making anything."""
    with contextlib.suppress(AssertionError):
        cluster.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(obj))
        return True
    return False
