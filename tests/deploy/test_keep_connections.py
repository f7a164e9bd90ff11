"""Speakers get NET_ADMIN unless kept connections are turned off, with the chart and Kustomize."""

import pytest
from tests.support.installers import Helm, container_of, kustomize, of_kind

FLAGS = {None: [], True: ["--keep-connections"], False: ["--keep-connections=false"]}
COMPONENTS = {None: [], True: ["keep-connections"], False: ["no-keep-connections"]}


def flags_in(found, prefix):
    return [one for one in container_of(found, "speaker")["args"] if one.startswith(prefix)]


@pytest.mark.parametrize("keeps", FLAGS)
@pytest.mark.parametrize("is_admin", [False, True])
def test_flag_and_capability(tmp_path, keeps, is_admin):
    own = {"keepConnections": keeps, "netAdmin": is_admin}
    values = {"openshift": {"enabled": True}, "speaker": own}
    components = ["openshift", *COMPONENTS[keeps], *["net-admin"] * is_admin]
    wanted = ["NET_RAW", *["NET_ADMIN"] * (keeps is not False or is_admin)]
    for found in (Helm().render(values=values), kustomize(tmp_path, *components)):
        [constraints] = of_kind(found, "SecurityContextConstraints")
        assert flags_in(found, "--keep-connections") == FLAGS[keeps]
        assert container_of(found, "speaker")["securityContext"]["capabilities"]["add"] == wanted
        assert constraints["allowedCapabilities"] == wanted


@pytest.mark.parametrize(
    ("own", "wanted"),
    [
        ({}, []),
        ({"cordonIsMaintenance": True}, ["--cordon-is-maintenance"]),
        ({"cordonIsMaintenance": False}, ["--cordon-is-maintenance=false"]),
    ],
)
def test_a_cordon_has_three_settings(own, wanted):
    assert flags_in(Helm().render(values={"speaker": own}), "--cordon") == wanted


@pytest.mark.parametrize(
    ("value", "wanted"), [(None, []), (True, []), (False, ["--avoid-dead-pods=false"])]
)
def test_dead_pods_are_avoided_unless_that_is_turned_off(value, wanted):
    found = Helm().render(values={"speaker": {"avoidDeadPods": value}})
    assert flags_in(found, "--avoid-dead-pods") == wanted


def test_the_time_limit_applies_to_the_default():
    found = Helm().render(values={"speaker": {"keepConnectionsFor": "2h"}})
    assert flags_in(found, "--keep-connections") == ["--keep-connections-for=2h"]


@pytest.mark.parametrize("mask", ["0xF0000000", 0xF0000000])
def test_the_mask_may_be_a_text_or_a_number(mask):
    found = Helm().render(values={"speaker": {"replyMarkMask": mask}})
    assert "--reply-mark-mask=0xf0000000" in container_of(found, "speaker")["args"]
