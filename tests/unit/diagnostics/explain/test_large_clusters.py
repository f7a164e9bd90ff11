"""`status` does no work for what it does not print, and examines Services that are alike once."""

import asyncio
import cProfile
import json
import random

import pytest
from bench import fleet
from tests.fakes.memory_api import merge
from tests.support.checking import ask

from ferrolb.decisions.announce.routes import decide_routes
from ferrolb.diagnostics.collect import SnapshotReader, open_saved, read_everything
from ferrolb.diagnostics.explain import MAX_EXPLAINED, Examination, ServiceCounts, diagnose
from ferrolb.diagnostics.explain.trial import Trial


@pytest.fixture
def saved(tmp_path):
    def saved(objects):
        path = tmp_path / "cluster.json"
        path.write_text(json.dumps({"kind": "List", "items": objects}))
        return path

    return saved


def cluster(nodes, services):
    return [obj for _, obj in fleet.whole(nodes, services)]


def calls_of(function, *words):
    """Return how often a command calls a function, and the command's output."""
    with cProfile.Profile() as profile:
        output = ask(*words)
    calls = (each.callcount for each in profile.getstats() if each.code is function.__code__)
    return sum(calls), output.text


@pytest.mark.parametrize("wanted", ["192.0.2.1", "198.18.0.1", "198.18.0.9/32"])
def test_a_remedy_is_simulated_only_by_the_command_that_prints_it(saved, wanted):
    request = {"metadata": {"annotations": {"metallb.io/loadBalancerIPs": wanted}}}
    pending = [merge(fleet.pending(number)[1], request) for number in range(10, 15)]
    source = f"--from={saved([*cluster(3, 4), *pending])}"
    trials, text = calls_of(Trial.__init__, "status", source)
    assert (trials, "5 pending" in text) == (0, True)
    trials, text = calls_of(Trial.__init__, "explain", "team-12/service-000012", source)
    assert (trials > 0, "kubectl annotate" in text) == (True, True)


def test_routes_are_not_decided_for_each_service_on_each_node(saved):
    decisions, text = calls_of(decide_routes, "status", f"--from={saved(cluster(20, 80))}")
    assert "80 served" in text
    assert 0 < decisions <= 2 * 20 + 2 * 40


MISHAPS = [
    ("Service", {"spec": {"externalTrafficPolicy": "Cluster"}}),
    ("Service", {"metadata": {"labels": {"tier": "public"}}}),
    ("EndpointSlice", {"endpoints": []}),
    ("EndpointSlice", {"ports": []}),
    ("Node", {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}),
    (
        "Node",
        {"metadata": {"labels": {"node.kubernetes.io/exclude-from-external-load-balancers": ""}}},
    ),
    ("Node", {"metadata": {"labels": {"rack": "a"}}}),
    ("Pod", {"status": {"phase": "Pending"}}),
    ("BGPPeer", {"spec": {"nodeSelectors": [{"matchLabels": {"rack": "a"}}]}}),
    ("BGPAdvertisement", {"spec": {"nodeSelectors": [{"matchLabels": {"rack": "a"}}]}}),
    ("BGPAdvertisement", {"spec": {"serviceSelectors": [{"matchLabels": {"tier": "public"}}]}}),
]


@pytest.mark.parametrize("seed", range(25))
def test_a_service_among_others_gets_the_diagnosis_that_it_gets_alone(saved, seed):
    rng = random.Random(seed)
    objects = cluster(3, 24)
    for kind, patch in MISHAPS:
        objects = [
            merge(obj, patch) if obj["kind"] == kind and rng.random() < 0.3 else obj
            for obj in objects
        ]
    decisions = asyncio.run(read_everything(SnapshotReader(open_saved(saved(objects)))))
    counts = ServiceCounts(decisions)
    counts.examine()

    def said(found):
        ways = [(way.summary, way.nodes, way.causes) for way in found.ways]
        return [each.as_json() for each in found.findings], ways

    assert len(counts.diagnoses) == 24
    for found in counts.diagnoses.values():
        assert said(found) == said(diagnose(Examination(decisions), found.service))


def test_a_list_examines_the_chosen_services_and_names_what_it_has_not(saved):
    objects = cluster(3, MAX_EXPLAINED + 1)
    [broken] = (
        obj
        for obj in objects
        if obj["metadata"]["name"] == "service-000004" and obj["kind"] == "Service"
    )
    broken["spec"]["loadBalancerSourceRanges"] = ["10.0.0.1"]
    source = f"--from={saved(objects)}"
    [chosen] = json.loads(ask("get", "svc", "service-000004", "-ojson", source).text)["items"]
    assert chosen["state"] == "in doubt"
    whole = json.loads(ask("get", "svc", "-ojson", source).text)
    assert {item["why"] for item in whole["items"]} == {"not examined"}
    assert whole["unknown"][-1].startswith("whether 301 Services work")
