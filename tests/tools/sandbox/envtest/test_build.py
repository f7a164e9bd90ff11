"""What `make envtest-build` builds beside ready binaries; the compiler is a stand-in."""

import os
import re
import subprocess
from pathlib import Path
from typing import Final

import pytest
from tests.tools.sandbox.envtest.programs import SCRIPTS, make_binaries, write_program

from ferrolb.sandbox.envtest import find_binaries

SCRIPT: Final = Path(__file__).parents[4] / "scripts" / "build_envtest.sh"
NODES: Final = SCRIPT.with_name("build_nodes.sh")
USUAL: Final = ("kube-controller-manager", "kube-proxy")
"""What the folders lack that controller authors have."""

GO: Final = """#!/bin/sh
if [ "$1" = env ]; then echo "$GOCACHE"; fi
if [ "$1" = build ] || [ "$1" = test ]; then
  while [ "$1" != -o ]; do shift; done
  name=$(basename "$2")
  echo "${name%.*}" >>"$BUILT"
  echo '#!/bin/sh' >"$2"
  chmod +x "$2"
fi
"""


MICROMAMBA: Final = """#!/bin/sh
while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
for name in kube-apiserver kube-controller-manager kube-proxy kube-scheduler kubelet; do
  printf '#!/bin/sh\\necho fetched\\n' >"$2/bin/$name"
done
"""


@pytest.fixture
def build(tmp_path):
    """Return a function that runs the script and returns what was compiled, and what it said."""
    write_program(tmp_path / "go", GO)
    write_program(tmp_path / "micromamba", "#!/bin/sh\nexit 1\n")  # has no such version
    log = tmp_path / "built"

    def run(script=SCRIPT, *programs, **environment):
        log.write_text("")
        done = subprocess.run(
            [script, *programs],
            env={
                "PATH": f"{tmp_path}:{os.environ['PATH']}",
                "HOME": str(tmp_path),
                "GOCACHE": str(tmp_path / "cache"),
                "BUILT": str(log),
                "FERROLB_ENVTEST_DIR": str(tmp_path / "ours"),
                "FERROLB_ENVTEST_IGNORE_SPACE": "1",
                **environment,
            },
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return log.read_text().split(), done.stderr

    return run


def test_what_ready_binaries_lack_is_built_once_and_found(tmp_path, build):
    ready = make_binaries(tmp_path / "ready", without=USUAL)
    environment = {"KUBEBUILDER_ASSETS": str(tmp_path / "ready")}
    assert build(**environment)[0] == [*USUAL]
    assert build(**environment)[0] == []
    found = find_binaries({**environment, "FERROLB_ENVTEST_DIR": str(tmp_path / "ours")})
    assert (found.etcd, found.kube_apiserver) == (ready.etcd, ready.kube_apiserver)
    assert found.kube_controller_manager == tmp_path / "ours" / "kube-controller-manager"
    assert found.kube_proxy == tmp_path / "ours" / "kube-proxy"


def test_nothing_is_built_beside_ready_binaries_that_lack_nothing(tmp_path, build):
    make_binaries(tmp_path / "ready")
    assert build(KUBEBUILDER_ASSETS=str(tmp_path / "ready"))[0] == []
    assert not (tmp_path / "ours").exists()


def test_the_rest_is_built_when_the_ready_binaries_are_not_named_any_more(tmp_path, build):
    make_binaries(tmp_path / "ready", without=USUAL)
    build(KUBEBUILDER_ASSETS=str(tmp_path / "ready"))
    assert build()[0] == ["etcd", "kube-apiserver"]
    assert build()[0] == []


def test_what_real_nodes_need_is_built_once_beside_the_others(tmp_path, build):
    assert len(build()[0]) == 4
    assert build(NODES)[0] == ["backend", "kube-scheduler", "kubelet"]
    assert build()[0] == build(NODES)[0] == []
    found = find_binaries({"FERROLB_ENVTEST_DIR": str(tmp_path / "ours")})
    assert found.kubelet == tmp_path / "ours" / "kubelet"
    (tmp_path / "ours" / ".kubelet").write_text("another version\n")
    assert build(NODES)[0] == ["kubelet"]


def test_kubernetes_own_tests_are_built_for_who_asks_for_them(build):
    programs = ["agnhost", "network.test"]
    assert build(NODES, *programs)[0] == programs
    assert build(NODES, *programs)[0] == []


def test_what_is_to_be_had_ready_is_not_built(tmp_path, build):
    write_program(tmp_path / "micromamba", MICROMAMBA)
    assert build()[0] == ["etcd"]
    assert build(NODES)[0] == ["backend"]
    assert build()[0] == build(NODES)[0] == []
    for name in ("kube-apiserver", "kubelet"):
        said = subprocess.run([tmp_path / "ours" / name], capture_output=True, check=True)
        assert said.stdout == b"fetched\n"


def test_another_version_is_fetched_and_never_built_from_the_pinned_sources(tmp_path, build):
    with pytest.raises(AssertionError, match=r"found no Kubernetes 1\.2\.3"):
        build(FERROLB_KUBERNETES="1.2.3")
    build()
    write_program(tmp_path / "micromamba", MICROMAMBA)
    assert build(FERROLB_KUBERNETES="1.2.3")[0] == []
    assert "fetched" in (tmp_path / "ours" / "kube-apiserver").read_text()


def test_programs_of_another_version_are_never_taken_for_this_one(tmp_path, build):
    make_binaries(tmp_path / "ready", without=USUAL)
    make_binaries(tmp_path / "ours")
    assert build(KUBEBUILDER_ASSETS=str(tmp_path / "ready"))[0] == [*USUAL]
    assert build()[0] == ["etcd", "kube-apiserver"]
    assert {path.name for path in (tmp_path / "ours").glob("[!.]*")} == {*SCRIPTS}


def test_ready_server_of_another_minor_version_is_told(tmp_path, build):
    modules = (SCRIPT.parent / "envtest" / "go.mod").read_text()
    ours = re.search(r"k8s.io/kubernetes (v1\.\d+)\.\d+\n", modules)
    assert ours
    for version, is_told in (("v1.2.3", True), (f"{ours[1]}.99", False)):
        folder = tmp_path / version
        server = f"#!/bin/sh\necho Kubernetes {version}\n"
        make_binaries(folder, without=USUAL, kube_apiserver=server)
        _, said = build(KUBEBUILDER_ASSETS=str(folder))
        assert (f"kube-apiserver there is {version}" in said) == is_told
