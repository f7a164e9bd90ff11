"""The controller against another program that writes the same status: counts, and what is said."""

import asyncio
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import pytest
from tests.support.cluster import Cluster, pool, running_cluster, service, wait_until
from tests.support.explaining import wait_explained

from ferrolb.platform.kube import SERVICES, WatchOptions, connect

NODES = ["172.20.0.2", "172.20.0.3"]
MARK = "metallb.io/ip-allocated-from-pool"


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        up.apply(pool("p", "192.0.2.0/28"), service("web"))
        up.start_controller()
        up.wait_address("web", "192.0.2.0")
        yield up


def of_status(*ips: str) -> dict[str, Any]:
    return {"status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips] or None}}}


def quarrel(cluster: Cluster, change: dict[str, Any], *, seconds: float, name: str = "k3s") -> int:
    """Undo at once, under this name, whatever else is written; return how often that was."""

    def shown(obj: dict[str, Any]) -> Any:
        if "status" not in change:
            return obj["metadata"].get("annotations", {}).get(MARK)
        ingress = (obj["status"].get("loadBalancer") or {}).get("ingress") or []
        return [entry["ip"] for entry in ingress]

    wanted = shown({"metadata": {}, **change})

    async def undo() -> int:
        count = 0
        watch = WatchOptions(
            resource_version="0",
            timeout_s=60,
            silence_s=60,
            field_selector="metadata.name=web",
        )
        path = SERVICES.path("default", "web", "status" if "status" in change else None)
        async with connect(cluster.kubeconfig) as client:
            with suppress(TimeoutError):
                async with (
                    asyncio.timeout(seconds),
                    client.stream_watch(SERVICES.path("default"), watch) as lines,
                ):
                    async for line in lines:
                        event = json.loads(line)
                        if event["type"] != "BOOKMARK" and shown(event["object"]) != wanted:
                            count += 1
                            await client.patch(path, change, params={"fieldManager": name})
        return count

    return asyncio.run(undo())


def warnings(cluster: Cluster) -> list[dict[str, Any]]:
    return [event for event in cluster.events("web") if event["reason"] == "StatusOverwritten"]


def test_second_load_balancer_is_overwritten_with_backoff_and_named_once(cluster):
    # the address that it finds, and what is written at 0, 0.5, 1.5, 3.5 and 7.5 s
    assert quarrel(cluster, of_status(*NODES), seconds=8) <= 6
    [event] = wait_until("somebody is named", lambda: warnings(cluster))
    assert (event["type"], event["count"]) == ("Warning", 1)
    assert event["message"].startswith('"k3s" writes the status of this Service too')
    assert "spec.loadBalancerClass" in event["message"]
    assert "--disable=servicelb" in event["message"]
    # it has stopped, and the last word is ours
    cluster.wait_address("web", "192.0.2.0")
    cluster.quiet_writes()
    assert len(warnings(cluster)) == 1
    wait_explained(cluster, "default/web", 1, '"k3s" writes the status')


def test_users_change_takes_effect_despite_a_rival(cluster):
    with ThreadPoolExecutor() as pool_of_one:
        other = pool_of_one.submit(quarrel, cluster, of_status(*NODES), seconds=6)
        wait_until("somebody is named", lambda: warnings(cluster))
        edit = '{"spec":{"loadBalancerIP":"192.0.2.7"}}'
        cluster.kubectl("patch", "service", "web", "-p", edit)
        cluster.wait_event("web", "IPAllocated", 'Assigned IP ["192.0.2.7"]')
        other.result()
    cluster.wait_address("web", "192.0.2.7")


def test_tool_that_writes_the_pool_annotation_is_named(cluster):
    change = {"metadata": {"annotations": {MARK: "of-a-backup"}}}
    assert quarrel(cluster, change, seconds=8, name="argocd-controller") <= 6
    [event] = wait_until("somebody is named", lambda: warnings(cluster))
    assert event["message"].startswith(f'"argocd-controller" writes the annotation {MARK}')


def test_single_foreign_write_is_corrected_without_an_event(cluster):
    patch = ("patch", "service", "web", "--subresource=status", "--type=merge", "-p")
    cluster.kubectl(*patch, json.dumps(of_status()))
    cluster.wait_address("web", "192.0.2.0")
    cluster.kubectl(*patch, json.dumps(of_status(*NODES)))
    cluster.wait_address("web", "192.0.2.0")
    cluster.quiet_writes()
    assert warnings(cluster) == []
