"""Speakers beside each router that MetalLB's users have, judged by the router's own table."""

import os
import shutil
from collections.abc import Callable

import pytest
from tests.support.cluster import pool, wait_until
from tests.support.lab_cluster import LabCluster, lab_options
from tests.support.lab_router import FAR, N1, N2, ROUTER, web
from tests.support.repetitions import variants
from tests.support.routing import bgp_ad, peer_object

from ferrolb.sandbox.demo.routers import _ROUTERS, ASN, HOST, NODES_ASN, Router
from ferrolb.sandbox.lab import Lab, ProxyKind

pytestmark = [
    pytest.mark.skipif(os.getuid() != 0, reason="FRR needs a user of its own"),
]

API = "unix:///run/gobgp.api"
GOBGP = Router(
    name="GoBGP",
    programs=("gobgpd", "gobgp"),
    files={
        "/run/gobgp.toml": f"""\
[global.config]
as = {ASN}
router-id = "{ROUTER}"
[[peer-groups]]
[peer-groups.config]
peer-group-name = "nodes"
peer-as = {NODES_ASN}
[[dynamic-neighbors]]
[dynamic-neighbors.config]
prefix = "10.99.0.0/24"
peer-group = "nodes"
"""
    },
    daemons=(("sh", "-c", f"gobgpd -f /run/gobgp.toml --api-hosts {API} > /run/gobgp.log 2>&1 &"),),
    sessions=("gobgp", "--target", API, "neighbor"),
)
OPENBGPD = Router(
    name="OpenBGPD",
    programs=("/usr/sbin/bgpd", "bgpctl"),
    files={
        "/run/openbgpd/bgpd.conf": f"""\
AS {ASN}
router-id {ROUTER}
fib-update no
neighbor 10.99.0.0/24 {{
  remote-as {NODES_ASN}
}}
allow from any
"""
    },
    daemons=(("/usr/sbin/bgpd", "-f", "/run/openbgpd/bgpd.conf"),),
    sessions=("bgpctl", "show", "summary"),
)
TABLES = {
    "OpenBGPD": ("bgpctl", "show", "rib"),
    "FRR": ("vtysh", "-c", "show bgp ipv4 unicast"),
    "BIRD": ("birdc", "show", "route"),
    "GoBGP": ("gobgp", "--target", API, "global", "rib"),
}


# `test_manual` has the others
@pytest.mark.parametrize(
    "router", variants(GOBGP, OPENBGPD, long=_ROUTERS), ids=lambda one: one.name
)
def test_routes_come_and_go_and_outlive_no_speaker(
    router: Router, tmp_path_factory: pytest.TempPathFactory
) -> None:
    if not all(
        shutil.which(one, path="/usr/lib/frr:/usr/sbin:/usr/bin") for one in router.programs
    ):
        pytest.skip(f"needs {router.name}")
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="routers", root=folder, nodes=2, kube_proxy=ProxyKind.NONE)
    with Lab.up(options) as lab:
        router.start(lab)
        cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        cluster.apply(
            pool("far", FAR),
            peer_object(address=ROUTER, myASN=NODES_ASN, peerASN=ASN),
            bgp_ad(),
            web("web"),
        )
        lab.add_pod("web-1", "n1", labels={"app": "web"})
        ip = cluster.wait_address("web")

        def leads_by(*nodes: str) -> Callable[[], bool]:
            def check() -> bool:
                done = lab.exec(HOST, TABLES[router.name])
                assert done.returncode == 0, done.stderr
                told = {node for node in (N1, N2) if node in done.stdout}
                return told == {*nodes} and (f"{ip}/32" in done.stdout) is bool(nodes)

            return check

        wait_until("both nodes lead there", leads_by(N1, N2))
        lab.fault("kill", "n2")
        wait_until("the dead one does not", leads_by(N1))
        lab.heal("kill", "n2")
        wait_until("it does again", leads_by(N1, N2))
        cluster.kubectl("delete", "service", "web")
        wait_until("nothing leads there", leads_by())
