"""Which node has which address: shared ones, several for a Service, `spread`, `in-subnet`."""

import re
from collections import Counter

import pytest
from tests.fakes.memory_api import merge
from tests.programs.manifests import served
from tests.programs.operations import metrics_of
from tests.programs.scenario import DEAD_S, NODES, REACT_S, START_S, SUBNETS
from tests.support.cluster import advertisement, pool

pytestmark = pytest.mark.rule("L1", "L2")

GATEWAY = "gateway.example/controller"


def annotated(obj, annotations):
    return merge(obj, {"metadata": {"annotations": annotations}})


def measured(scenario, name):
    """Return each address of a Service with its node, by the running speakers' metrics."""
    line = re.compile(rf'metallb_speaker_announced{{ip="(.*?)".*service="default/{name}"}} 1')
    running = scenario.cluster.tasks.keys() & NODES
    metrics = {node: scenario.call(metrics_of, scenario.cluster, node) for node in running}
    return {(ip, node) for node in running for ip in line.findall(metrics[node])}


def places(scenario, *names):
    """Return the node of each address, on which the wire, metrics and statuses must agree."""
    found = {}
    for name in names:
        owners = {ip: scenario.owner(ip) for ip in scenario.addresses(name)}
        reported = set()
        for node, status in scenario.statuses(name).items():
            listed = status["metadata"].get("annotations", {}).get("ferrolb.io/addresses")
            reported |= {(ip, node) for ip in (listed.split(",") if listed else owners)}
        assert reported == measured(scenario, name) == owners.items()
        found |= owners
    return found


def write_status(scenario, name, ip):
    scenario.patch("services", name, {"status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})


def test_a_shared_address_follows_the_endpoints_of_both_services(scenario):
    ip = "10.0.0.1"
    shared = {"metallb.io/allow-shared-ip": "key", "metallb.io/loadBalancerIPs": ip}
    local = {"selector": {}, "ports": [{"port": 81}], "externalTrafficPolicy": "Local"}
    mail, endpoints = served("mail", annotations=shared, **local)
    scenario.apply(pool("lan", f"{ip}/32"), advertisement())
    scenario.apply(*served("web", homes=NODES, annotations=shared), mail)
    for node in NODES:
        scenario.apply(endpoints | {"endpoints": [{"nodeName": node}]})
        scenario.wait()
        assert places(scenario, "web", "mail") == {ip: node}


def test_three_addresses_of_each_family_are_on_three_nodes_and_only_a_dead_nodes_move(scenario):
    count = "ferrolb.io/address-count"
    web, endpoints = served(
        "web", homes=NODES, annotations={count: "3"}, externalTrafficPolicy="Local"
    )
    web["spec"]["ipFamilyPolicy"] = "RequireDualStack"
    lan = pool("lan", "10.0.0.1-10.0.0.3", "fd00::1-fd00::3")
    scenario.apply(lan, advertisement(), web, endpoints)
    scenario.wait()
    before = places(scenario, "web")
    assert Counter(before.values()) == dict.fromkeys(NODES, 2)
    assert scenario.assignments("web").keys() == {*NODES}

    dead, living = before["10.0.0.1"], before["10.0.0.2"]
    scenario.restart(living)
    assert places(scenario, "web") == before

    scenario.power_off(dead)
    assert scenario.watch("10.0.0.2", DEAD_S + REACT_S) == [{living}]
    after = places(scenario, "web")
    assert {ip for ip in before if before[ip] != after[ip]} == {"10.0.0.1", "fd00::1"}
    scenario.start(dead)
    assert scenario.watch("10.0.0.2", START_S) == [{living}]
    assert places(scenario, "web") == before

    scenario.annotate("services", "web", count, "1")
    scenario.wait()
    assert places(scenario, "web") == {"10.0.0.1": dead, "fd00::1": dead}
    assert not scenario.answers("10.0.0.2")


def test_spread_is_even_also_after_maintenance(scenario):
    names = [f"web-{number}" for number in range(12)]
    spread = annotated(advertisement(), {"ferrolb.io/placement": "spread"})
    scenario.apply(pool("lan", "192.168.100.16/28"), spread)
    scenario.apply(*(obj for name in names for obj in served(name)))
    scenario.wait()

    def owners():
        return {name: scenario.owner(*scenario.addresses(name)) for name in names}

    before = owners()
    assert Counter(before.values()) == {"n1": 4, "n2": 4, "n3": 4}

    scenario.annotate("nodes", "n2", "ferrolb.io/maintenance", "true")
    scenario.wait()
    after = owners()
    assert Counter(after.values()) == {"n1": 6, "n3": 6}
    assert all(after[name] == node for name, node in before.items() if node != "n2")

    scenario.annotate("nodes", "n2", "ferrolb.io/maintenance", None)
    scenario.apply(*served("later"))
    scenario.wait()
    assert scenario.owner(*scenario.addresses("later")) == "n2"
    assert owners() == after


def test_in_subnet_elects_the_attached_node(scenario):
    ip = "192.168.100.65"
    in_subnet = annotated(advertisement(), {"ferrolb.io/nodes": "in-subnet"})
    scenario.apply(pool("near", f"{ip}/32"), in_subnet, *served("web"))
    scenario.wait()
    first = scenario.owner(ip)
    attached = min({*NODES} - {first})
    scenario.set_subnets(attached, *SUBNETS, "192.168.100.64/28")
    scenario.wait()
    assert scenario.owner(ip) == attached
    scenario.set_subnets(attached, *SUBNETS)
    scenario.wait()
    assert scenario.owner(ip) == first


def test_another_class_is_announced_only_with_a_free_address_of_a_pool_that_names_it(scenario):
    taken, free = "10.0.0.1", "10.0.0.2"
    scenario.apply(pool("lan", f"{taken}-{free}"), advertisement())
    scenario.apply(*served("ours"), *served("gateway", loadBalancerClass=GATEWAY))
    write_status(scenario, "gateway", free)
    assert scenario.watch(free, REACT_S) == [set()]

    scenario.annotate("ipaddresspools", "lan", "ferrolb.io/announce-classes", GATEWAY)
    scenario.wait()
    assert places(scenario, "gateway").keys() == {free}

    write_status(scenario, "gateway", taken)
    scenario.wait()
    assert not scenario.answers(free)
    assert not measured(scenario, "gateway")

    scenario.delete("services", "ours")
    scenario.wait()
    assert places(scenario, "gateway").keys() == {taken}


def test_gateways_answer_while_their_controllers_rewrite_them(scenario):
    """Envoy Gateway applies `externalIPs`; NGINX Gateway Fabric sets a class, and the status."""
    rules = {"ferrolb.io/external-ips": "request", "ferrolb.io/announce-classes": GATEWAY}
    chosen = {"envoy": "10.0.0.105", "nginx": "10.0.0.106"}
    scenario.apply(
        annotated(pool("gateways", "10.0.0.104/30", autoAssign=False), rules),
        advertisement(),
        *served("envoy", homes=NODES, externalIPs=[chosen["envoy"]], externalTrafficPolicy="Local"),
        *served("nginx", loadBalancerClass=GATEWAY),
    )
    write_status(scenario, "nginx", chosen["nginx"])
    scenario.wait()
    for name, ip in chosen.items():
        owner = scenario.owner(ip)
        scenario.patch("services", name, {"metadata": {"labels": {"turn": "next"}}})
        write_status(scenario, "nginx", chosen["nginx"])
        assert scenario.watch(ip, REACT_S) == [{owner}]
        assert places(scenario, name) == {ip: owner}
