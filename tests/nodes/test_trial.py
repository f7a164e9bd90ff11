"""The observers beside MetalLB itself, during a fixed tour and then random changes.

    FERROLB_METALLB_DIR=... make test-observer MINUTES=60 SEED=1 BGP=native

BGP may also be `frr-k8s`. Differences are printed as they occur and do not end the run. The folder
that is printed first keeps the audit log, the captures, and a recording for `tests.trial.replay`.

The test fails if an observer reports an unexplained difference, writes to the API, or announces an
address.
"""

import asyncio
import os
import time
from itertools import takewhile

import pytest
from tests.nodes.conftest import IMAGE, PATIENCE
from tests.nodes.real_metallb import needs_metallb
from tests.support.repetitions import IS_LONG
from tests.trial.evidence import (
    ANNOUNCING,
    OBSERVER,
    UNUSUAL,
    audited_verbs,
    capturing,
    frames,
    write_auditing_server,
)
from tests.trial.faults import faults_of
from tests.trial.random_changes import random_rounds
from tests.trial.replay import COMPONENTS, read_recording, report_of, unexplained
from tests.trial.running import Trial, log, metallb_cluster
from tests.trial.tour import TOUR

from ferrolb.diagnostics.compare import Subject

pytestmark = [needs_metallb, pytest.mark.skipif(not IS_LONG, reason="left to `make test-observer`")]

MINUTES = float(os.environ.get("FERROLB_TRIAL_MINUTES") or 60)
SEED = int(os.environ.get("FERROLB_TRIAL_SEED") or 1)
MODE = os.environ.get("FERROLB_TRIAL_BGP") or "native"


def rounds():
    yield from TOUR
    end = time.monotonic() + MINUTES * 60
    yield from takewhile(lambda _: time.monotonic() < end, random_rounds(SEED))


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("trial")


@pytest.fixture(scope="module")
def trial(folder):
    log(f"{MINUTES:g} minutes, seed {SEED}, mode {MODE}, in {folder}")
    write_auditing_server(folder)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBEBUILDER_ASSETS", str(folder))
        with (
            metallb_cluster(folder, MODE) as cluster,
            capturing(cluster.lab, "n1", folder / "pods.pcap", "-icni0", "-Qin"),
            capturing(cluster.lab, "sw", folder / "segment.pcap", "-ibr0"),
            (folder / "recording.jsonl").open("w") as recording,
        ):
            cluster.kubectl("apply", "-f", str(IMAGE.with_name("ferrolb-observer.yaml")))
            cluster.kubectl("rollout", "status", "deployment", "-n", OBSERVER, PATIENCE)
            done = Trial(cluster)
            asyncio.run(done.run(rounds(), recording))
    return done


def test_no_difference_is_unexplained(trial):
    totals = {one["component"]: one["total"] for one in trial.summaries.values()}
    log(f"RESULT differences: {totals}")
    assert [totals[name]["unexplained"] for name in COMPONENTS] == [0, 0]
    # a restart would have reset the totals
    assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in trial.pods] == [0, 0]


def test_most_changes_are_accepted(trial):
    log(f"RESULT changes: {dict(trial.changes)}")
    assert trial.changes["rejected"] < trial.changes.total() / 10


@pytest.mark.parametrize("subject", Subject)
def test_most_decisions_are_compared_and_the_same(trial, subject):
    results = trial.results[subject]
    log(f"RESULT {subject}: {dict(results)}")
    assert results["same"] > max(results.total() / 2, 2 * MINUTES)


def test_the_audit_log_has_only_reads(trial, folder):
    verbs = audited_verbs(folder)
    log(f"RESULT requests: {dict(verbs)}")
    assert verbs.keys() - {"get"} == {"list", "watch"}


def test_the_observers_send_only_requests_to_the_api_and_answers(trial, folder):
    for pod in trial.pods:
        assert not pod["spec"].get("hostNetwork")
        sent = frames(folder / "pods.pcap", f"src host {pod['status']['podIP']}")
        log(f"RESULT frames of {pod['metadata']['name']}: {len(sent)}")
        assert sent
    assert frames(folder / "pods.pcap", UNUSUAL) == []


@pytest.mark.parametrize("kind", [one for one in ANNOUNCING if one != "BGP" or MODE == "native"])
def test_the_same_filter_finds_what_metallb_sends(trial, folder, kind):
    found = frames(folder / "segment.pcap", f"({ANNOUNCING[kind]}) and {UNUSUAL}")
    log(f"RESULT {kind} frames of MetalLB: {len(found)}")
    assert found


def test_each_fault_is_unexplained_in_a_replay(trial, folder):
    entries = read_recording(folder / "recording.jsonl")
    reports = {name: report_of(entries, *fault) for name, fault in faults_of(MODE).items()}
    for name, report in reports.items():
        log(f"RESULT fault, {name}: {report}")
    assert [name for name, report in reports.items() if report is None] == []
    assert [one for name in COMPONENTS for one in unexplained(entries, name)] == []
