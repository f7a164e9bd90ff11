"""`ferrolb plan` sees what Helm, Flux and Argo CD delete because the files lack it."""

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement
from tests.unit.cli.planning import LAN, Saved

pytestmark = pytest.mark.rule("PLAN-2")

HELM = {"meta.helm.sh/release-name": "net", "meta.helm.sh/release-namespace": "a"}
FLUX = {"kustomize.toolkit.fluxcd.io/name": "net"}
ARGO = {"argocd.argoproj.io/tracking-id": "net:group/Kind:a/b"}


def release(folder, marks, **of_pool):
    saved = Saved(folder)
    for at, more in enumerate([of_pool.get("annotations", {}), {}]):
        saved.objects[at] = merge(saved.objects[at], {"metadata": {"annotations": marks | more}})
    return saved


@pytest.mark.parametrize("marks", [HELM, FLUX, ARGO])
def test_an_omitted_pool_is_named_and_with_prune_deleted(tmp_path, marks):
    saved = release(tmp_path, marks)
    status, text = saved.plan(advertisement())
    assert (status, "IPAddressPool/metallb-system/lan" in text, "--prune" in text) == (
        0,
        True,
        True,
    )
    assert saved.plan(advertisement(), "--prune")[0] == 1
    assert set(saved.codes(advertisement(), "--prune").values()) == {"addressLost"}
    for words in (["--prune"], []):
        assert saved.plan(advertisement(), LAN, *words)[1].startswith("No Service would change")


@pytest.mark.parametrize(
    "annotations", [{"helm.sh/resource-policy": "keep"}, {"meta.helm.sh/release-namespace": "b"}]
)
def test_a_kept_object_and_one_of_another_release_stay(tmp_path, annotations):
    saved = release(tmp_path, HELM, annotations=annotations)
    for words in (["--prune"], []):
        assert saved.plan(advertisement(), *words)[1].startswith("No Service would change")


def test_an_omitted_service_gives_up_its_address(tmp_path):
    saved = release(tmp_path, HELM)
    web = next(each for each in saved.objects if each["kind"] == "Service")
    web["metadata"]["annotations"] |= HELM
    assert saved.codes(advertisement(), LAN, "--prune") == {"web": "addressReleased"}


def test_without_a_release_nothing_is_approved(tmp_path):
    status, text = Saved(tmp_path).plan(advertisement(), "--prune")
    assert (status, "--prune finds no release" in text) == (2, True)
