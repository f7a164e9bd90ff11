"""From observing a real MetalLB to serving and back, by the manual's commands, under traffic.

Run the test on an idle machine, because it can fail on a busy one. It also fails if a connection
and its retry are both reset; docs/migrating.md says how MetalLB causes that. MetalLB's release is
that of the programs in `FERROLB_METALLB_DIR`.
"""

import json
import re
from textwrap import dedent

import pytest
from tests.nodes.conftest import IMAGE, PATIENCE, PROGRAMS, ROOT, TAG, running_nodes, wait_installed
from tests.nodes.metallb_manifests import wait_webhooks
from tests.nodes.real_metallb import VERSION, install_metallb, needs_metallb, write_metallb_images
from tests.nodes.releases import PREVIOUS_IMAGE, write_previous_image
from tests.nodes.services import add_service, addresses
from tests.nodes.traffic import asked_meanwhile, datagrams_meanwhile, serve_web
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.installers import run
from tests.support.repetitions import IS_LONG

from ferrolb.model.crds import crd_text

pytestmark = [
    pytest.mark.alone,
    needs_metallb,
    pytest.mark.skipif(not IS_LONG, reason="takes minutes: left to the long profile"),
]

SYSTEM = "-n=metallb-system"


def documented(heading):
    section = (ROOT / "docs" / "migrating.md").read_text().split(f"# {heading}\n")[1]
    return "\n".join(re.findall(r"^\$ (.+)", section.partition("\n## ")[0], re.MULTILINE))


def paste(cluster, commands):
    return run("bash", "-ec", commands, TAG=TAG, **cluster.environment)


def templates(cluster):
    found = cluster.get("deployments,daemonsets", SYSTEM)["items"]
    return [one["spec"]["template"] for one in found]


def images(cluster):
    return {one["spec"]["containers"][0]["image"] for one in cluster.get("pods", SYSTEM)["items"]}


def wait_agreement(cluster):
    """Wait until both observers have compared everything; they must have found no difference."""
    cluster.kubectl("rollout", "status", "deployments", "-n=ferrolb-observer", PATIENCE)
    for program in PROGRAMS:
        path = f"/api/v1/namespaces/ferrolb-observer/services/{program}:9120/proxy/summary"

        def settled(path=path):
            found = json.loads(cluster.kubectl("get", "--raw", path))
            return found["current"]["same"] and not found["current"]["transition"] and found

        summary = wait_until(f"the {program} is compared", settled)
        assert summary["total"]["unexplained"] == 0, summary


def switch(cluster, web, commands, expected):
    before, name = addresses(cluster), f"new-{len(addresses(cluster))}"
    with asked_meanwhile(cluster, web), datagrams_meanwhile(cluster, web):
        paste(cluster, commands)
        wait_installed(cluster)
        wait_until(f"only {expected} run", lambda: images(cluster) == expected)
        wait_webhooks(cluster)
        add_service(cluster, name)
    after = addresses(cluster)
    assert after.pop(name) not in before.values()
    assert after == before
    cluster.lab.exec("client", ["ip", "neighbour", "flush", "all"])
    assert all(cluster.curl(before[one][0])["pod"] for one in ("web", "a", "b", "c"))


@pytest.mark.rule("MIG-3")
def test_switch_and_way_back_lose_no_request_and_change_no_address(tmp_path):
    with running_nodes(tmp_path, write_metallb_images(tmp_path)) as cluster:
        install_metallb(cluster)
        cluster.kubectl("apply", "-f", str(IMAGE.with_name("ferrolb-observer.yaml")))
        web = serve_web(cluster, ("TCP", "UDP"))
        cluster.apply(pool("others", "203.0.113.1-203.0.113.15"))
        for name in ("gap-1", "gap-2", "c", "b", "a"):
            ports = [{"port": 80, "targetPort": 8080}]
            cluster.apply(service(name, ports=ports, selector={"app": "web"}))
            cluster.wait_address(name)
        cluster.kubectl("delete", "service", "gap-1", "gap-2")  # assigning anew would fill these
        wait_agreement(cluster)
        former, theirs = templates(cluster), images(cluster)

        swap = documented("Swap the images")
        found, _, steps = paste(cluster, documented("Move from MetalLB, and back")).partition(
            "Do:\n"
        )
        assert f"MetalLB {VERSION[1:]} in metallb-system can be switched: 1 remark." in found
        assert "requests less than 100m of CPU" in found
        assert dedent(steps).strip() == swap.replace("$TAG", TAG)
        switch(cluster, web, swap, set(PROGRAMS.values()))

        # now the previous revision is no longer MetalLB's
        cluster.kubectl("rollout", "restart", "deployment/controller", SYSTEM)
        wait_installed(cluster)
        back = paste(cluster, documented("Go back")).partition("Do:\n")[2]
        assert len(back.splitlines()) == 2
        switch(cluster, web, back, theirs)
        _, of_speaker = former
        of_speaker["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "100m"}}  # it stays
        assert templates(cluster) == former
        wait_agreement(cluster)


NODES = ("n1", "n2", "n3")
PREFERRED = [f"203.0.113.{host}" for host in range(1, 7)]
"""Addresses that prefer n2. The hash gives some of them to other nodes."""
SHARED = "203.0.113.20"
HAS_SELECTORS = tuple(map(int, VERSION[1:].split("."))) >= (0, 16, 2)
METALLB = {"image": f"quay.io/metallb/speaker:{VERSION}", "command": None}
OURS = {"image": PROGRAMS["speaker"], "command": None}
PREVIOUS = {"image": PREVIOUS_IMAGE, "command": ["/speaker"]}


def serve_with_selectors(cluster):
    """Add the Services for which MetalLB 0.16.1 and 0.16.2 elect differently."""
    cluster.apply(crd_text("l2advertisements.metallb.io"))  # that of 0.16.1 lacks the preferences
    n2 = {"weight": 1, "preference": {"matchLabels": {"kubernetes.io/hostname": "n2"}}}
    every = {"matchExpressions": [{"key": "hidden", "operator": "DoesNotExist"}]}
    cluster.apply(pool("selected", "203.0.113.0/27"))
    spec = {"ports": [{"port": 80, "targetPort": 8080}], "selector": {"app": "web"}}
    for number, ip in enumerate((*PREFERRED, SHARED)):
        notes = {"metallb.io/allow-shared-ip": "key"} if ip == SHARED else {}
        cluster.apply(service(f"s{number}", annotations=notes, loadBalancerIP=ip, **spec))
        cluster.wait_address(f"s{number}", ip)
    cluster.apply(
        advertisement(
            "selected",
            ipAddressPools=["selected"],
            preferredNodeSelectors=[n2],
            serviceSelectors=[every],
        )
    )


def replace_speaker(cluster, node, container):
    template = {"spec": {"containers": [{"name": "speaker", **container}]}}
    spec = {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}, "template": template}
    cluster.kubectl("patch", "daemonset/speaker", SYSTEM, "-p", json.dumps({"spec": spec}))
    chosen = ("pods", SYSTEM, "-l=component=speaker", f"--field-selector=spec.nodeName={node}")
    cluster.kubectl("delete", *chosen, PATIENCE)
    (pod,) = wait_until("the new speaker is there", lambda: cluster.get(*chosen)["items"])
    assert pod["spec"]["containers"][0]["image"] == container["image"]
    cluster.kubectl("wait", *chosen, "--for=condition=Ready", PATIENCE)


def assert_one_owner(cluster, web, *, has_metallb):
    """Each address gets one answer; the shared one only by the rules of 0.16.1."""
    expected = dict.fromkeys((web, *PREFERRED), 1)
    expected[SHARED] = int(has_metallb and not HAS_SELECTORS)

    def is_settled():
        return all(len(cluster.nodes_answering(ip)) == count for ip, count in expected.items())

    wait_until("each address has one owner", is_settled)
    for ip, count in [*expected.items()] * 2:
        owners = cluster.nodes_answering(ip, at_least=count)
        assert len(owners) == count, (ip, owners)
    for ip in PREFERRED if has_metallb and HAS_SELECTORS else ():
        cluster.assert_answering(ip, "n2")


@pytest.mark.skipif(VERSION < "v0.16", reason="this MetalLB has no serviceSelectors")
def test_each_address_has_one_owner_there_and_back_and_on_to_the_previous_release(tmp_path):
    archives = write_metallb_images(tmp_path), write_previous_image(tmp_path)
    with running_nodes(tmp_path, *archives) as cluster:
        install_metallb(cluster)
        web = serve_web(cluster)
        serve_with_selectors(cluster)
        assert_one_owner(cluster, web, has_metallb=True)
        running = dict.fromkeys(NODES, METALLB)
        for container in (OURS, METALLB, OURS, PREVIOUS):
            with asked_meanwhile(cluster, web):
                for node in NODES:
                    replace_speaker(cluster, node, container)
                    running[node] = container
                    assert_one_owner(cluster, web, has_metallb=METALLB in running.values())
