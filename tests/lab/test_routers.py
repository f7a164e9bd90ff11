"""Speakers beside each router that MetalLB's users have, judged by the router's own table."""

import os
import re
import shutil
from collections.abc import Callable
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest
from tests.lab.handovers import OURS, is_ready
from tests.support.cluster import pool, wait_until
from tests.support.lab_cluster import LabCluster, lab_options
from tests.support.lab_router import FAR, N1, N2, ROUTER, web
from tests.support.previous_release import assert_has_run, with_its_source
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
[global.route-selection-options.config]
external-compare-router-id = true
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


FRR, BIRD = _ROUTERS


def skip_without(router: Router) -> None:
    if not all(
        shutil.which(one, path="/usr/lib/frr:/usr/sbin:/usr/bin") for one in router.programs
    ):
        pytest.skip(f"needs {router.name}")


def serve(lab: Lab, folder: Path, router: Router, **peer: object) -> tuple[LabCluster, str]:
    """Start the router and a Service; return the cluster and the Service's address."""
    router.start(lab)
    cluster = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
    session = peer_object(address=ROUTER, **{"myASN": NODES_ASN, "peerASN": ASN} | peer)
    cluster.apply(pool("far", FAR), session, bgp_ad(), web("web"))
    lab.add_pod("web-1", "n1", labels={"app": "web"})
    return cluster, cluster.wait_address("web")


def edited(router: Router, replacements: dict[str, str]) -> Router:
    files = dict(router.files)
    for (old, new), path in product(replacements.items(), files):
        files[path] = files[path].replace(old, new)
    return replace(router, files=files)


def paths(lab: Lab, router: Router, ip: str) -> tuple[set[str], set[str]]:
    """Return the nodes from which the router has a route, and those that it has chosen.

    Among equal routes FRR and BIRD would choose all, and the others n1 for its lower router ID.
    """
    table = lab.exec(HOST, TABLES[router.name]).stdout
    chosen = "".join(re.findall(r"^I?\*>.*", table, re.MULTILINE))
    if router.name in (FRR.name, BIRD.name):
        chosen = lab.exec(HOST, ("ip", "route", "show", ip)).stdout
    return {node for node in (N1, N2) if node in table}, {
        node for node in (N1, N2) if node in chosen
    }


# `test_manual` has the others
@pytest.mark.parametrize(
    "router", variants(GOBGP, OPENBGPD, long=_ROUTERS), ids=lambda one: one.name
)
def test_routes_come_and_go_and_outlive_no_speaker(
    router: Router, tmp_path_factory: pytest.TempPathFactory
) -> None:
    skip_without(router)
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="routers", root=folder, nodes=2, kube_proxy=ProxyKind.NONE)
    with Lab.up(options) as lab:
        cluster, ip = serve(lab, folder, router)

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


KINDS = [(router, kind) for router in (FRR, GOBGP, OPENBGPD) for kind in ("eBGP", "iBGP")]


@pytest.mark.parametrize(
    ("router", "kind"),
    variants((BIRD, "eBGP"), long=[(BIRD, "iBGP"), *KINDS]),
    ids=lambda one: getattr(one, "name", one),
)
def test_a_backup_is_used_only_when_the_normal_route_has_gone(
    router: Router, kind: str, tmp_path_factory: pytest.TempPathFactory
) -> None:
    skip_without(router)
    asn = ASN if kind == "iBGP" else NODES_ASN
    router = edited(router, {str(NODES_ASN): str(asn), " bfd on;": " direct;"})
    folder = tmp_path_factory.mktemp("lab")
    options = lab_options(name="backups", root=folder, nodes=2, kube_proxy=ProxyKind.NONE)
    with Lab.up(options) as lab:
        cluster, ip = serve(lab, folder, router, myASN=asn)
        wait_until("both nodes lead there", lambda: paths(lab, router, ip)[0] == {N1, N2})
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        wait_until("n1 gives way", lambda: paths(lab, router, ip) == ({N2}, {N2}))
        lab.fault("freeze", "n2")
        wait_until("n1 sends a backup", lambda: N1 in paths(lab, router, ip)[0])
        assert paths(lab, router, ip) == ({N1, N2}, {N2})
        lab.fault("kill", "n2")
        wait_until("the backup is used", lambda: paths(lab, router, ip) == ({N1}, {N1}))


@pytest.mark.long
def test_an_upgrade_and_its_rollback_draw_no_traffic_to_a_node_in_maintenance(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    skip_without(BIRD)
    folder = tmp_path_factory.mktemp("lab")
    older = " ".join((*with_its_source(folder), OURS))
    chosen = folder / "command"
    chosen.write_text(older)
    command = ("sh", "-c", f'exec $(cat {chosen}) "$@"', "speaker")
    options = lab_options(
        name="mixed", root=folder, nodes=2, kube_proxy=ProxyKind.NONE, speaker_command=command
    )
    with Lab.up(options) as lab:
        router = edited(BIRD, {" bfd on;": "", "neighbor range 10.99.0.0/24": f"neighbor {N1}"})
        [(path, text)] = router.files.items()
        second = text[text.index("protocol bgp") :].replace(N1, N2).replace("nodes", "second")
        router = replace(router, files={path: text + second})  # a dynamic peer keeps no routes
        cluster, ip = serve(lab, folder, router, enableGracefulRestart=True)
        assert_has_run(folder)
        wait_until("both nodes lead there", lambda: paths(lab, router, ip)[1] == {N1, N2})
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        wait_until("n1 gives way", lambda: paths(lab, router, ip) == ({N2}, {N2}))
        changes = folder / "changes"
        lab.exec(HOST, ("sh", "-c", f"ip monitor route > {changes} 2>&1 &"))
        steps = [
            ("n2", OURS),
            ("n2", older),
            ("n1", OURS),
            ("n2", OURS),
            ("n2", older),
            ("n1", older),
        ]
        for node, speaker in steps:
            chosen.write_text(speaker)
            lab.fault("restart", node)
            wait_until(f"{node} is ready", lambda node=node: is_ready(cluster, node))
            cluster.wait_members()
            wait_until("n1 gives way", lambda: paths(lab, router, ip) == ({N2}, {N2}))
        assert ip not in changes.read_text()
        cluster.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
        wait_until("a change is seen", lambda: N1 in changes.read_text())
