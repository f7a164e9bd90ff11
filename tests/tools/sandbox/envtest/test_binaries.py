"""Where the binaries are looked for, and what is said when they are not there."""

from dataclasses import replace

import pytest
from tests.tools.sandbox.envtest.programs import make_binaries

from ferrolb.sandbox.envtest import EnvtestError, find_binaries


def test_named_folder_of_ready_binaries_comes_first(tmp_path):
    made = make_binaries(tmp_path / "ready")
    make_binaries(tmp_path / "ours")
    environment = {
        "KUBEBUILDER_ASSETS": str(tmp_path / "ready"),
        "FERROLB_ENVTEST_DIR": str(tmp_path / "ours"),
    }
    assert find_binaries(environment) == made


def test_our_own_build_is_used_without_a_named_folder(tmp_path):
    made = make_binaries(tmp_path / "ours")
    environment = {"KUBEBUILDER_ASSETS": "", "FERROLB_ENVTEST_DIR": str(tmp_path / "ours")}
    assert find_binaries(environment) == made


def test_our_own_build_is_in_the_cache_unless_said_otherwise(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".cache" / "ferrolb").mkdir(parents=True)
    made = make_binaries(tmp_path / ".cache" / "ferrolb" / "envtest")
    assert find_binaries({}) == made


def test_what_ready_folders_lack_comes_from_our_own_build_if_there_is_one(tmp_path):
    make_binaries(tmp_path / "ready", without=("kube-controller-manager", "kube-proxy"))
    environment = {
        "KUBEBUILDER_ASSETS": str(tmp_path / "ready"),
        "FERROLB_ENVTEST_DIR": str(tmp_path / "ours"),
    }
    found = find_binaries(environment)
    assert (found.kube_controller_manager, found.kube_proxy) == (None, None)
    ours = make_binaries(tmp_path / "ours")
    assert find_binaries(environment) == replace(
        found, kube_controller_manager=ours.kube_controller_manager, kube_proxy=ours.kube_proxy
    )


@pytest.mark.parametrize("name", ["kube-apiserver", "etcd"])
def test_missing_binary_is_named_with_where_it_was_looked_for_and_what_to_do(tmp_path, name):
    ready, ours = tmp_path / "ready", tmp_path / "ours"
    for folder in (ready, ours):
        make_binaries(folder)
        (folder / name).unlink()
    for named, places in (("", f"{ours}"), (f"{ready}", f"{ready} or {ours}")):
        with pytest.raises(EnvtestError) as failure:
            find_binaries({"KUBEBUILDER_ASSETS": named, "FERROLB_ENVTEST_DIR": str(ours)})
        assert str(failure.value) == f"no {name} in {places}: `make envtest-build` builds it"
