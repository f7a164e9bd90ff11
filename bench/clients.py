"""The case `clients`: how many new connections fail when a real node loses power.

Each connection has a source port of its own, because a node sends a reused port to the same dead
Pod.

Traefik has its defaults, behind a `Local` Service. FerroLB has two controllers, whose leader is on
the announcing node. Only the rows that name `--drop-dead-endpoints` have a labelled Service;
MetalLB ignores the label.
"""

import json
from pathlib import Path
from typing import Final

from tests.nodes import deaths
from tests.support.lab_cluster import LabCluster

from bench.labs import running_lab
from bench.real_nodes import (
    apply_when_admitted,
    build_image,
    install,
    node_options,
    pack_metallb,
    run,
)
from bench.trial import Trial

WATCH_S: Final = 70
"""Kubernetes marks a dead node's Pods after 40 to 55 s."""

_NODES: Final = ("n1", "n2", "n3")
_OWNER, _STANDBY, _WORKER = _NODES
_INGRESS: Final = Path(__file__).with_name("ingress.yaml")


def measure(trial: Trial) -> None:
    """Let a node without addresses die, and then the one that has them all."""
    image, manifest = (pack_metallb if trial.is_metallb else build_image)(trial.folder)
    traefik = run(["scripts/fetch_tool.sh", "traefik"]).strip()
    with running_lab(node_options(trial.folder, image)) as lab:
        cluster = LabCluster(folder=trial.folder, kubeconfig=lab.kubeconfig, lab=lab)
        install(lab, manifest)
        if not trial.is_metallb:
            deaths.opt_in(cluster, leader=_OWNER, standby=_STANDBY, is_fast=False)
        urls = _deploy(cluster, traefik)
        for role, node in (("worker", _WORKER), ("owner", _OWNER)):
            deaths.wait_served(cluster, [*urls.values()])
            losses = deaths.lose_power(cluster, node, urls.values(), seconds=WATCH_S)
            for way, url in urls.items():
                trial.progress.tell(f"the {role} dies, {way}: {losses[url]}")
                failed, until_s = losses[url]
                trial.record(**{f"{role}_{way}_failed": failed, f"{role}_{way}_s": until_s})
            lab.heal("power-off", node)


def _deploy(cluster: LabCluster, traefik: str) -> dict[str, str]:
    """Create two applications, of which one opts in; return a URL for each way to them."""
    ways = ("local", "cluster", "dropped", "traefik")
    ips = dict(zip(ways, deaths.addresses_of(_OWNER, _NODES), strict=False))
    for each in deaths.configuration():
        apply_when_admitted(cluster.lab, json.dumps(each))
    cluster.apply(_INGRESS.read_text(encoding="utf-8"))
    # It needs no library, only the loader of a position-independent program.
    files = [traefik, *map(str, Path("/").glob("lib*/ld-linux*"))]
    by_name = {f"file-{number}": path for number, path in enumerate(files)}
    volumes = [{"name": name, "hostPath": {"path": path}} for name, path in by_name.items()]
    cluster.apply(
        deaths.on_each_node("cluster"),
        deaths.on_each_node("dropped"),
        deaths.on_each_node(
            "traefik",
            command=[
                traefik,
                "--entryPoints.web.address=:8080",
                "--providers.kubernetesIngress",
            ],
            args=["--global.checkNewVersion=false"],
            volumeMounts=[{"name": name, "mountPath": path} for name, path in by_name.items()],
            pod={"serviceAccountName": "traefik", "volumes": volumes},
        ),
        deaths.exposed(
            "local", ips["local"], externalTrafficPolicy="Local", selector={"app": "cluster"}
        ),
        deaths.exposed("cluster", ips["cluster"]),
        deaths.exposed("dropped", ips["dropped"], labels=deaths.LABEL),
        deaths.exposed("traefik", ips["traefik"], externalTrafficPolicy="Local"),
    )
    urls = {way: f"http://{ip}/" for way, ip in ips.items()}
    ingress = urls.pop("traefik")
    return urls | {"ingress": f"{ingress}cluster", "ingress_dropped": f"{ingress}dropped"}
