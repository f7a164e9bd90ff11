"""What the dry runs of a speaker's Pod prove about NET_ADMIN."""

import pytest

from ferrolb.diagnostics.explain import NetAdminTrial, needs_trial, trial_pod
from ferrolb.diagnostics.snapshot import Snapshot

DENIED = 'admission webhook "policy.example" denied the request: '


@pytest.mark.parametrize(
    ("with_it", "without_it", "is_found"),
    [
        ("", "", False),
        (DENIED + "too many capabilities", "", True),
        (DENIED + "unknown registry, NET_ADMIN", DENIED + "unknown registry", True),
        (DENIED + "unknown registry", DENIED + "unknown registry", False),
        (DENIED + "no NET_RAW or NET_ADMIN", DENIED + "no NET_RAW or NET_ADMIN", False),
        ("violates PodSecurity: NET_ADMIN", "violates PodSecurity: hostNetwork", False),
        ("unable to validate against any security context constraint: NET_ADMIN", "", False),
    ],
)
def test_only_a_refusal_of_the_capability_is_a_finding(with_it, without_it, is_found):
    trial = NetAdminTrial(namespace="lb", with_it=with_it, without_it=without_it)
    assert (trial.finding() is not None) is is_found


def installed(*args, added):
    container = {
        "name": "speaker",
        "image": "registry.example/ferrolb:1",
        "args": [*args],
        "securityContext": {"capabilities": {"add": added}},
    }
    labels = {"app": "metallb", "component": "speaker"}
    daemon_set = {
        "kind": "DaemonSet",
        "metadata": {"name": "speaker", "namespace": "metallb-system", "labels": labels},
        "spec": {"template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}},
    }
    return Snapshot(objects={"DaemonSet": [daemon_set]})


def test_nothing_is_tried_if_the_speakers_have_the_capability_or_do_not_want_it():
    assert needs_trial(Snapshot())
    assert needs_trial(installed(added=["NET_RAW"]))
    assert not needs_trial(installed(added=["NET_RAW", "NET_ADMIN"]))
    assert not needs_trial(installed("--keep-connections=false", added=["NET_RAW"]))


def test_the_pod_is_the_installed_one_with_the_capability():
    pod = trial_pod(installed(added=["NET_RAW"]), has_net_admin=True)
    [container] = pod["spec"]["containers"]
    assert container["image"] == "registry.example/ferrolb:1"
    assert container["securityContext"]["capabilities"]["add"] == ["NET_RAW", "NET_ADMIN"]
