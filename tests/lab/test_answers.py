"""`ferrolb explain` against the truth, which is a client's request.

A request that fails has a finding that names its fault, or the manual lists the cause as one that
the cluster cannot know. A healthy Service has no finding. After a pasted remedy the request
succeeds, also while any one node is down. The long profile has all faults and more pairs, lets
nodes fail after faults of the whole cluster too, and waits for the finding to end after a repair.
`-k` runs only the selected trials; `-s` shows the counts.
"""

import base64
import random
import ssl
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import httpx2
import pytest
import yaml
from tests.support.cluster import DEADLINE_S
from tests.support.installers import ROOT
from tests.support.lab_faults import (
    BGP,
    FAULTS,
    HEALTHY,
    INTENDED,
    SAMPLE,
    VLAN,
    Fault,
    Repair,
    possible_pairs,
)
from tests.support.lab_router import HAS_ROUTER, RoutedCluster
from tests.support.lab_tenant import NETWORK, NETWORK_POLICIES
from tests.support.lab_trial import Trial, run_together
from tests.support.repetitions import IS_LONG, amount

from ferrolb.sandbox.lab import Lab, LabOptions

pytestmark = [
    pytest.mark.rule("ASK-1"),
    pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root for its user"),
]

_AT_ONCE = 50
"""Faulty tenants. A speaker reports on 64 addresses and interfaces."""


def with_faults(*faults: Fault) -> Trial:
    given = max((one.given for one in faults), key=len)
    return Trial(name=" + ".join(one.name for one in faults), given=given, faults=faults)


IN_LAB = [one for one in SAMPLE if not one.is_only_in_objects]
"""`tests/integration/test_remedies.py` has the others."""
ALONE = [with_faults(one) for one in FAULTS if IS_LONG or one in IN_LAB]
PAIRS = [
    with_faults(*pair) for pair in random.Random(1).sample(possible_pairs(), amount(2, long=80))
]
SOUND = [Trial(name=name, given=given) for name, given in HEALTHY.items()][:: 1 if IS_LONG else 2]
AS_INTENDED = [
    Trial(name=f"{name} with {state.name}", given=(*given, state))
    for state in INTENDED
    for name, given in (("layer 2", ()), ("BGP", BGP))
]
TRIALS = [*ALONE, *PAIRS, *SOUND, *AS_INTENDED]


def rounds(wanted: list[Trial]) -> Iterator[tuple[list[Trial], bool]]:
    """Yield the trials that run together, and whether nodes fail afterwards."""
    exclusive = [one for one in wanted if any(each.reaches_others for each in one.faults)]
    intended = [one for one in wanted if one in AS_INTENDED]
    others = [one for one in wanted if one not in exclusive + intended]
    for has_cards in (False, True):
        some = [one for one in others if (VLAN in one.given) is has_cards]
        healthy, faulty = ([one for one in some if bool(one.faults) is it] for it in (False, True))
        if some:
            yield [*healthy, *faulty[:_AT_ONCE]], True
        for first in range(_AT_ONCE, len(faulty), _AT_ONCE):
            yield [Trial(name="bystander"), *faulty[first : first + _AT_ONCE]], True
    for one in exclusive:
        bystanders = [Trial(name="bystander")] * all(each.has_bystander for each in one.faults)
        yield [*bystanders, one], one.has_remedy and IS_LONG
    for state in INTENDED:
        if some := [one for one in intended if state in one.given]:
            yield some, False


def api_client(kubeconfig: Path) -> httpx2.Client:
    content = yaml.safe_load(kubeconfig.read_text())
    cluster, user = content["clusters"][0]["cluster"], content["users"][0]["user"]
    authority = base64.b64decode(cluster["certificate-authority-data"]).decode()
    return httpx2.Client(
        base_url=cluster["server"],
        headers={"Authorization": f"Bearer {user['token']}"},
        verify=ssl.create_default_context(cadata=authority),
        timeout=DEADLINE_S,
        trust_env=False,
    )


@pytest.fixture(scope="module")
def _trials_have_run(request, tmp_path_factory) -> None:
    selected = [one for one in request.session.items if one.path == request.path]
    wanted = [one.callspec.params["trial"] for one in selected if "trial" in one.fixturenames]
    if any(one.name == "test_counts" for one in selected):
        wanted = TRIALS
    folder = tmp_path_factory.mktemp("lab")
    # with a grace, another node would stand in for a killed speaker for a minute
    # each round fails every node
    options = LabOptions(
        name="answers",
        has_fast_failover=True,
        root=folder,
        speaker_arguments=("--restart-grace=0",),
    )
    with Lab.up(options) as lab, api_client(lab.kubeconfig) as api:
        cluster = RoutedCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        done = lab.exec("sw", ["sh", "-ec", NETWORK])
        assert done.returncode == 0, done.stderr
        cluster.apply(NETWORK_POLICIES)
        cluster.start_router()
        cluster.wait_members()
        for trials, fails_nodes in rounds(wanted):
            run_together(cluster, api, trials, fails_nodes=fails_nodes)
            if trials[0].name == "bystander":
                trials[-1].error = trials[-1].error or trials[0].error


@pytest.mark.usefixtures("_trials_have_run")
@pytest.mark.parametrize("trial", TRIALS, ids=lambda one: one.name.replace(" ", "_"))
def test_trial(trial):
    if trial.error:
        raise trial.error
    assert not trial.remaining


@pytest.mark.usefixtures("_trials_have_run")
@pytest.mark.long
def test_counts():
    passed = [one for one in ALONE if one.error is None]
    outages = [one for one in passed if one.has_failed_request]
    repaired = Counter(one.faults[0].repair for one in outages if one.has_failed_over)
    counts = {
        "faults": len(passed),
        "outages explained": sum(bool(one.faults[0].code) for one in outages),
        "unknowable": sum(not one.faults[0].code for one in outages),
        "pasted": repaired[Repair.PASTED],
        "pasted with a side effect": repaired[Repair.COMMENTED_OUT],
        "pairs": sum(one.error is None for one in PAIRS),
        "healthy": sum(one.error is None for one in SOUND + AS_INTENDED),
    }
    print(counts)  # noqa: T201
    assert counts["outages explained"] >= 45
    assert counts["pasted"] >= 20
    assert counts["unknowable"] <= 4


@pytest.mark.parametrize("name", [one.name for one in FAULTS if not one.code])
def test_the_manual_lists_what_cannot_be_known(name):
    manual = (ROOT / "docs/troubleshooting.md").read_text()
    section = manual.partition("## What explain cannot know\n")[2].partition("\n## ")[0]
    assert f"| {name}" in section
