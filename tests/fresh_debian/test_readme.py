"""The README's commands, typed in a fresh Debian 13."""

import re
import shutil
from contextlib import ExitStack
from functools import partial

from tests.fresh_debian.workstation import REPOSITORY
from tests.nodes.conftest import node_options, wait_installed
from tests.nodes.traffic import serve_web
from tests.support.lab_cluster import LabCluster
from tests.support.metallb_published import FOLDER
from tests.support.registry import running_registry

from ferrolb.sandbox.lab import Lab

FOR_A_LAB = {"iproute2", "nftables", "procps", "curl"}


def readme(beginning: str) -> str:
    """Return the README's first command that begins with these words."""
    text = (REPOSITORY / "README.md").read_text()
    return re.search(rf"(?:^\$ |`)({beginning}\b[^#`\n]*)", text, re.MULTILINE)[1].strip()


def installed(output: str) -> set[str]:
    return set(" ".join(re.findall(r"^installing: (.+)", output, re.MULTILINE)).split())


def test_make_run_shows_a_failover(workstation):
    output = workstation.type(readme("make run"))
    assert installed(output.splitlines()[0]) == installed(output) == FOR_A_LAB
    assert "cannot run the network lab" not in output
    assert installed(workstation.type("make run MODE=bgp")) == {"bird2"}


def test_make_test_passes_with_its_lab(workstation):
    shutil.copytree(FOLDER, workstation.clone / "build/manifests")  # needs no access to GitHub
    output = workstation.type(readme("make test"))
    assert installed(output) == FOR_A_LAB
    assert "left out" not in output


def test_make_setup_finds_the_packages_of_all_tests(workstation):
    """CI runs these tests on a fresh machine, so they are not repeated here."""
    assert installed(workstation.type("make setup")) > FOR_A_LAB


def test_the_command_installs_beside_an_externally_managed_python(workstation):
    workstation.type("apt-get install -qq --no-install-recommends pipx > /dev/null")
    assert list(workstation.root.glob("usr/lib/python3*/EXTERNALLY-MANAGED"))
    workstation.type(readme("pipx install"))
    assert "Usage: ferrolb ui" in workstation.type("~/.local/bin/ferrolb ui --help")


def test_the_pushed_image_serves_a_client(workstation, tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    storage = folder / "registry"
    with running_registry(storage) as registry:
        _allow_plain_http(workstation, registry)
        output = workstation.type(readme("make image push").replace("registry.example", registry))
    assert installed(output) == {"python3", "skopeo"}
    assert "each program starts" in output

    with Lab.up(node_options(name="fresh", root=folder)) as lab, ExitStack() as stack:
        for node in ("n1", "n2", "n3"):
            stack.enter_context(running_registry(storage, registry, partial(lab.enter_argv, node)))
        cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        _give_access(workstation, cluster)
        workstation.type(readme("kubectl apply"))
        wait_installed(cluster)
        assert cluster.curl(serve_web(cluster))["pod"].startswith("web-")


def _allow_plain_http(workstation, registry):
    settings = workstation.root / "etc/containers/registries.conf.d/test.conf"
    settings.parent.mkdir(parents=True)
    settings.write_text(f'[[registry]]\nlocation = "{registry}"\ninsecure = true\n')


def _give_access(workstation, cluster):
    """Add what the owner of a cluster has: kubectl and a kubeconfig."""
    shutil.copy(shutil.which("kubectl"), workstation.root / "usr/local/bin")
    kubeconfig = workstation.root / "root/.kube/config"
    kubeconfig.parent.mkdir()
    kubeconfig.write_text(cluster.kubectl("config", "view", "--raw", "--flatten"))
