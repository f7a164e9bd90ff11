"""What the commands say of the newest MetalLB, and of later ones."""

import pytest
from tests.support.checking import ask, codes_of
from tests.support.cluster import advertisement, pool
from tests.support.routing import bgp_ad
from tests.unit.cli.migrating import Saved


def installed(folder, version):
    return Saved(folder).images("quay.io/metallb/{}:" + version)


@pytest.mark.parametrize(
    ("version", "has_key", "differs"),
    [("v0.16.1", True, True), ("v0.16.2", True, False), ("v0.16.2", False, True)],
)
def test_preferences_move_no_address_of_0_16_2(tmp_path, version, has_key, differs):
    codes = set()
    for name in ("n1", "n2"):
        saved = installed(tmp_path, version)
        variables = saved.container()["env"]
        variables[:] = [one for one in variables if has_key or "SECRET_KEY" not in one["name"]]
        saved.objects[f"Node/{name}"]["metadata"]["labels"] = {"edge": "yes"}
        preferred = [{"weight": 1, "preference": {"matchLabels": {"edge": "yes"}}}]
        codes |= codes_of(saved.add(advertisement(preferredNodeSelectors=preferred)).check())
    assert codes == ({"electionDiffers"} if differs else set())


@pytest.mark.parametrize(
    ("version", "mode", "stops"),
    [("v0.16.2", "frr-k8s", False), ("v0.16.2", "native", True), ("v0.16.1", "frr-k8s", True)],
)
def test_prepending_stops_both_ways_unless_metallb_applies_it(tmp_path, version, mode, stops):
    saved = installed(tmp_path, version).bgp(mode).add(bgp_ad(asPathPrepend=2))
    expected = {"routeAttributeChanges"} if stops else set()
    assert codes_of(saved.check()) == expected
    saved.roll_out(1, "metallb/{}:" + version)
    saved.roll_out(2, "ferrolb-{}:1")
    assert codes_of(saved.check("--back")) == expected


def test_prepending_for_an_ibgp_peer_stops_the_switch_from_frr_k8s(tmp_path):
    saved = installed(tmp_path, "v0.16.2").bgp("frr-k8s").add(bgp_ad(asPathPrepend=2))
    peer = saved.objects["BGPPeer/router"]["spec"]
    peer["peerASN"] = peer["myASN"]
    assert codes_of(saved.check()) == {"routeAttributeChanges"}


@pytest.mark.parametrize("version", ["v0.16.3", "v0.16.10", "v0.17.0-rc1", "v1.0.0"])
def test_a_later_release_gets_a_warning_and_the_commands(tmp_path, version):
    answer = installed(tmp_path, version).check()
    assert codes_of(answer) == {"newerMetalLB"}
    assert "no obstacle" not in answer["verdict"]
    assert "set image" in str(answer["do"])


@pytest.mark.parametrize(
    ("obj", "path"),
    [
        (bgp_ad(origin="igp"), "spec.origin"),
        (
            pool("more", "10.5.0.0/24", serviceAllocation={"quota": 3}),
            "spec.serviceAllocation.quota",
        ),
        (advertisement(nodeSelectors=[{"matchFields": ["a"]}]), "spec.nodeSelectors[].matchFields"),
        (bgp_ad(isNew=False, nodeSelectors=[{"matchLabels": {"any": "label"}}]), ""),
    ],
)
def test_check_and_status_name_a_field_that_is_not_implemented(tmp_path, obj, path):
    saved = installed(tmp_path, "v0.16.2").add(obj)
    for text in (str(saved.check()), ask("status", f"--from={saved.file}", "-ojson").text):
        assert ("unimplementedField" in text) is bool(path)
        assert path in text
