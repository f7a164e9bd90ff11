"""How the nodes of a Service's Pods decide what its probes can show."""

from ipaddress import ip_address

import pytest

from ferrolb.decisions.election import Findings, ProbeResults, node_id
from ferrolb.decisions.forwarding import Hint, Peer, Target, confined_nodes, pod_nodes_of
from ferrolb.decisions.forwarding.context import CheckContext
from ferrolb.decisions.forwarding.suspicions import suspicions
from ferrolb.model import AddressRanges, Endpoints

BOTH = frozenset({"n1", "n2"})


@pytest.mark.parametrize(
    ("terminating", "is_local", "pod_nodes"),
    [({"n2"}, False, {"n1"}), (BOTH, False, BOTH), ({"n2"}, True, BOTH)],
)
def test_a_terminating_pod_counts_only_if_a_proxy_uses_it(terminating, is_local, pod_nodes):
    endpoints = Endpoints(has_usable=True, nodes=BOTH, unready=frozenset(terminating))
    assert pod_nodes_of(endpoints, is_local=is_local) == pod_nodes


@pytest.mark.parametrize(("pod_nodes", "is_suspected"), [(frozenset({"n1"}), False), (BOTH, True)])
def test_a_failure_that_0_8_reports_counts_only_with_a_remote_pod(pod_nodes, is_suspected):
    ip = ip_address("192.0.2.1")
    results = ProbeResults(
        node_id("n1"), failed=AddressRanges.exactly([ip]), served=AddressRanges()
    )
    prober = Peer([], Findings(results=frozenset({results})))
    ctx = CheckContext(
        "n1", targets={ip: Target(ip, "pool", "eth0", 80, pod_nodes)}, peers={"n2": prober}
    )
    assert (ip in suspicions(ctx, signs=(), inherited=())) is is_suspected


ZONES = {"n1": "a", "n2": "b", "n3": "b"}


@pytest.mark.parametrize(
    ("hints", "confined"),
    [
        ([Hint("n1", ["n1"]), Hint("n2", ["n2"])], {"n1", "n2"}),
        ([Hint("n1", ["n1"]), Hint("n2")], set()),
        ([Hint("n1", ["n1"]), Hint("n2", ["n1", "n2"])], {"n2"}),
        ([Hint(name, zones=[zone]) for name, zone in ZONES.items()], {"n1"}),
        ([Hint(name, [name], [zone]) for name, zone in ZONES.items()], {"n1", "n2", "n3"}),
        ([Hint("n1", zones=["a"]), Hint("n2", ["n2"], ["b"]), Hint("n3", ["n3"], ["b"])], {"n1"}),
        ([Hint("n1", zones=["a"]), Hint("n2")], set()),
        ([Hint("n1", zones=["a"]), Hint("", zones=["a"])], set()),
        ([Hint("n1", zones=["b"]), Hint("n4", zones=["c"])], set()),
    ],
    ids=[
        "same node",
        "an endpoint lacks the hint",
        "another node's Pod is for it too",
        "alone in its zone",
        "nodes come before zones",
        "zones apply if node hints are incomplete",
        "an endpoint lacks the zone",
        "an endpoint outside the cluster",
        "no hint for its zone, or no zone",
    ],
)
def test_which_nodes_hints_keep_on_their_own_pods(hints, confined):
    assert confined_nodes(hints, lambda name: ZONES.get(name, "")) == confined
