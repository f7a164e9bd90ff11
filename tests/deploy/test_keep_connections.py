"""Only `keepConnections` and `netAdmin` give speakers NET_ADMIN, in the chart as with Kustomize."""

import pytest
from tests.support.installers import Helm, container_of, kustomize, of_kind


@pytest.mark.parametrize(("is_on", "is_admin"), [(False, False), (True, False), (False, True)])
def test_flag_and_capability(tmp_path, is_on, is_admin):
    own = {"keepConnections": is_on, "netAdmin": is_admin}
    values = {"openshift": {"enabled": True}, "speaker": own}
    components = [
        "prometheus",
        "openshift",
        *["keep-connections"] * is_on,
        *["net-admin"] * is_admin,
    ]
    wanted = ["NET_RAW", *["NET_ADMIN"] * (is_on or is_admin)]
    for found in (Helm().render(values=values), kustomize(tmp_path, *components)):
        speaker = container_of(found, "speaker")
        [constraints] = of_kind(found, "SecurityContextConstraints")
        assert ("--keep-connections" in speaker["args"]) == is_on
        assert speaker["securityContext"]["capabilities"]["add"] == wanted
        assert constraints["allowedCapabilities"] == wanted


@pytest.mark.parametrize("mask", ["0xF0000000", 0xF0000000])
def test_the_mask_may_be_a_text_or_a_number(mask):
    found = Helm().render(values={"speaker": {"replyMarkMask": mask}})
    assert "--reply-mark-mask=0xf0000000" in container_of(found, "speaker")["args"]
