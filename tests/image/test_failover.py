"""The image's speakers load some modules lazily, but none of those during a failover."""

from pathlib import Path

import pytest
from tests.image.conftest import BuiltImage
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster

NODES = {"n1", "n2", "n3"}
IMPORT = "import time:"


@pytest.mark.rule("MEM-1")
@pytest.mark.parametrize("flags", [(), ("--keep-connections",)], ids=["defaults", "keeping"])
def test_a_failover_waits_for_no_import(image: BuiltImage, start_lab, flags):
    [libraries] = image.root.glob("usr/lib/*-linux-gnu")
    [loader] = libraries.glob("ld-linux-*")
    python = loader, "--library-path", libraries, (image.root / "usr/bin/python3").resolve()
    as_installed = (
        () if flags else ("setpriv", "--bounding-set=-net_admin", "--inh-caps=-net_admin")
    )
    command = map(str, (*as_installed, *python, "-I", "-X", "importtime", image.root / "speaker"))
    lab = start_lab(
        name="imports",
        has_fast_failover=True,
        speaker_command=tuple(command),
        speaker_arguments=flags,
    )
    cluster = LabCluster(folder=lab.folder, kubeconfig=lab.kubeconfig, lab=lab)
    for node in NODES:
        lab.add_pod(f"web-{node}", node, labels={"app": "web"})
    cluster.wait_members()
    cluster.apply(pool("main", "192.168.100.5/32"), advertisement(), service("web"))

    def announcers():
        events = cluster.kubectl("describe", "service", "web")
        return {node for node in NODES if f'announcing from node "{node}"' in events}

    def imports(node):
        lines = Path(lab.folder, f"speaker-{node}.log").read_text().splitlines()
        return [line.rpartition("|")[2].strip() for line in lines if line.startswith(IMPORT)]

    [owner] = wait_until("a node announces", announcers)
    before = {node: imports(node) for node in NODES - {owner}}
    lab.fault("port-down", owner)
    lab.fault("kill", owner)
    wait_until("another node announces", lambda: announcers() - {owner})

    assert {node: imports(node) for node in before} == before
    for loaded in before.values():
        assert "uvicorn.server" in loaded
        assert not {"uvicorn.main", "ferrolb.platform.kube.login.oidc"} & set(loaded)
        assert ("ferrolb.platform.net.passing_rules" in loaded) == bool(flags)
