"""`--at` on a running lab, with real gossip and logs that come through the API server."""

from datetime import UTC, datetime

import pytest
from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_cluster import SHORT_GRACE, LabCluster
from tests.support.lab_router import web
from tests.support.past import ask
from tests.support.repetitions import IS_LONG

pytestmark = [
    pytest.mark.rule("PAST-1"),
    pytest.mark.skipif(not IS_LONG, reason="on a busy machine, speakers fall silent by themselves"),
]

IP = "10.99.0.50"


@pytest.fixture(scope="module")
def cluster(start_lab):
    lab = start_lab(name="past", has_fast_failover=True, speaker_arguments=SHORT_GRACE)
    cluster = LabCluster(folder=lab.folder, kubeconfig=lab.kubeconfig, lab=lab)
    for node in ("n1", "n2", "n3"):
        lab.add_pod(f"web-{node}", node=node, labels={"app": "web"})
    cluster.wait_members()
    cluster.apply(pool("lan", f"{IP}/32"), advertisement(), web("web"))
    wait_until(
        "every program has logged its first decision",
        lambda: not ask(IP, "--kubeconfig", cluster.kubeconfig, "--at=now")["unknown"],
    )
    return cluster


def wait_change(cluster, code, since):
    def check():
        answer = ask(IP, "--kubeconfig", cluster.kubeconfig, "--at=now")
        assert not answer["unknown"]
        changes = (one for one in answer.get("changes", ()) if one["code"] == code)
        return [one for one in changes if one["service"] and one["at"] > since]

    return wait_until(f"--at names {code}", check)[0]


def test_the_assignment_is_named(cluster):
    assert wait_change(cluster, "assigned", "")["text"] == f'default/web got {IP} from pool "lan"'


@pytest.mark.parametrize(
    ("fault", "code"),
    [
        ("freeze", "speakerSilent"),
        ("stop", "speakerStopped"),
        ("black-hole", "cutOff"),
        ("port-down", "cutOff"),
        ("kill", "speakerCrashed"),
    ],
)
def test_a_failover_and_the_return_are_named(cluster, fault, code):
    cluster.wait_members()
    owner, since = cluster.wait_owner(IP), datetime.now(UTC).isoformat()
    cluster.lab.fault(fault, owner)
    try:
        change = wait_change(cluster, code, since)
    finally:
        cluster.lab.heal(fault, owner)
    print(f"{fault} at {since}: {change}")  # noqa: T201 - the delay is shown, not judged
    assert change["from"] == owner
    assert wait_change(cluster, "nodeReturned", since)["to"] == owner
