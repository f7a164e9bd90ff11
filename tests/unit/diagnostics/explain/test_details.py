"""The lines below a verdict: ports, ARP requests and versions."""

import pytest
from tests.fakes.memory_api import merge
from tests.unit.diagnostics.explain.backends import backend
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, served

pytestmark = pytest.mark.rule("ASK-1")


IP = "10.0.0.8"
SERVER = backend(
    {"containerPort": 5353}, {"containerPort": 5353, "protocol": "UDP"}, {"containerPort": 9153}
)


def dns(name, *protocols):
    service, *others = served(name, IP)
    ports = [{"port": 53, "targetPort": 5353, "protocol": one} for one in protocols]
    metadata = {"annotations": {"metallb.io/allow-shared-ip": "dns"}}
    return [merge(service, {"metadata": metadata, "spec": {"ports": ports}}), *others]


def lines(output):
    return [" ".join(line.split()) for line in output.text.splitlines()]


@pytest.mark.parametrize(
    ("protocols", "line"),
    [
        (["TCP", "UDP"], "ports TCP/53, UDP/53"),
        (
            ["TCP"],
            "ports TCP/53; no port of the Service leads to UDP/5353, which its Pods also declare",
        ),
    ],
)
def test_ports_have_their_protocols(run, protocols, line):
    assert line in lines(run([*OURS, SERVER, *dns("web", *protocols)], "explain", "default/web"))


@pytest.mark.parametrize(
    ("subject", "other"),
    [("default/web", "shared with default/zone (UDP/53)"), (IP, "also on UDP/53, default/zone ")],
)
def test_each_service_of_a_shared_address_has_its_ports(run, subject, other):
    shown = lines(run([*OURS, SERVER, *dns("web", "TCP"), *dns("zone", "UDP")], "explain", subject))
    assert shown[shown.index("ports TCP/53") + 1].startswith(other)


def test_an_answered_request_does_not_show_that_clients_resolve_the_address(run):
    asked = facts(questions=[{"address": IP, "asked": 1, "answered": 1}])
    text = run([*OURS, asked], "explain", "default/web").text
    assert "not tested: the client's ARP" in text
    assert "does not confirm that a client asked" in text


def test_versions_are_sorted_by_their_numbers(run):
    speakers = [facts("n1", version="0.10.0"), facts("n2", version="0.9.0")]
    assert "0.9.0, 0.10.0" in run([*OURS, *speakers], "status").text
