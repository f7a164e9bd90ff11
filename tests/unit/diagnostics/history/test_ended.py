"""A Service that stops being our load balancer leaves no open fault behind."""

import asyncio

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.virtual_time import run_virtual
from tests.support.night import Night, Output, ask, ask_status, now

CLUSTER_IP = {"spec": {"type": "ClusterIP"}, "status": {"loadBalancer": None, "conditions": None}}
APART_S = 120
"""So that the fault, its end and the question are in different minutes."""


@pytest.mark.parametrize(
    ("name", "change", "code", "words"),
    [
        ("late", CLUSTER_IP, "notLoadBalancer", "stopped waiting for an address"),
        ("late", {"spec": {"loadBalancerClass": "a.org/b"}}, "otherClass", "stopped waiting"),
        ("late", CLUSTER_IP, "serviceDeleted", "was deleted"),
        ("only", CLUSTER_IP, "notLoadBalancer", "the type was no longer LoadBalancer"),
    ],
)
def test_the_end_is_recorded(name, change, code, words, monkeypatch, tmp_path):
    output = Output()

    async def main():
        async with asyncio.TaskGroup() as group:
            night = Night(group, output, monkeypatch)
            await night.begin()
            night.serve("late", pool="tiny")
            await asyncio.sleep(APART_S)
            stored = night.api.objects["services"]
            changed = merge(stored["shop", name], change)
            if code == "serviceDeleted":  # and created again, which a list shows as one change
                del stored["shop", name]
            night.api.put("services", changed)
            await asyncio.sleep(APART_S)
            night.end()
            return now()

    options = ("--from", tmp_path, "--at", f"{run_virtual(main()):%H:%M} UTC")
    output.save(tmp_path)
    answer = ask(f"shop/{name}", *options)
    assert "Still unresolved" not in answer["verdict"]
    assert (answer["code"], words in answer["verdict"]) == (code, True), answer["verdict"]
    assert ask_status(*options)["exit"] == 0
