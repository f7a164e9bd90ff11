"""Which node has which address, by real frames: several for a Service, `spread`, `in-subnet`."""

import json
import re

import pytest
from tests.support.cluster import advertisement, pool, service, wait_until
from tests.support.lab_cluster import LabCluster, lab_options

from ferrolb.sandbox.lab import Lab, holding

pytestmark = pytest.mark.rule("L1", "L2")

SYSTEM = "-n=metallb-system"
NODES = {"n1", "n2", "n3"}
GATEWAY = "gateway.example/controller"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab")
    with Lab.up(lab_options(name="placement", root=folder)) as lab:
        up = LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        for node in NODES:
            lab.add_pod(f"web-{node}", node, labels={"app": "web"})
        up.wait_members()
        yield up


def configure(cluster, name, *addresses, of_pool=None, of_advertisement=None):
    objects = (
        pool(name, *addresses, autoAssign=False),
        advertisement(name, ipAddressPools=[name]),
    )
    for one, annotations in zip(objects, (of_pool, of_advertisement), strict=True):
        one["metadata"]["annotations"] = annotations or {}
    cluster.apply(*objects)


def web(name, pool_name, count=1, **spec):
    annotations = {"metallb.io/address-pool": pool_name, "ferrolb.io/address-count": str(count)}
    ports = ({"port": 80, "targetPort": 8080},)
    return service(name, annotations=annotations, ports=ports, selector={"app": "web"}, **spec)


def reported(cluster, name):
    """Return the node of each address by the ServiceL2Status objects; {} if one has two."""
    found = cluster.get("servicel2statuses", SYSTEM, f"-l=metallb.io/service-name={name}")["items"]
    pairs = [
        (ip, one.get("status", {}).get("node"))
        for one in found
        for ip in one["metadata"].get("annotations", {}).get("ferrolb.io/addresses", "").split(",")
    ]
    return dict(pairs) if len(dict(pairs)) == len(pairs) else {}


def measured(cluster, name, nodes=NODES):
    """Return the node of each address of the Services whose name begins so, by the metrics."""
    line = re.compile(rf'metallb_speaker_announced{{ip="(.*?)".*service="default/{name}[^"/]*"}} 1')
    return {ip: node for node in nodes for ip in line.findall(cluster.metrics(node))}


def wait_apart(cluster, name, count):
    def check():
        found = reported(cluster, name)
        is_apart = len(found) == count and set(found.values()) == NODES
        return is_apart and found == measured(cluster, name) and found

    places = wait_until(f"{name} is on three nodes", check)
    assert {ip: cluster.wait_owner(ip) for ip in places} == places
    return places


def test_a_shared_address_follows_the_endpoints_of_both_services(cluster):
    ip = "10.99.0.99"
    marks = {"metallb.io/allow-shared-ip": "k", "metallb.io/loadBalancerIPs": ip}
    configure(cluster, "joint", f"{ip}/32")
    cluster.apply(
        service("joint-a", annotations=marks, selector={"app": "web"}),
        service(
            "joint-b",
            annotations=marks,
            selector={},
            ports=[{"port": 81}],
            externalTrafficPolicy="Local",
        ),
    )
    for node in ("n1", "n2"):
        cluster.apply(
            {
                "apiVersion": "discovery.k8s.io/v1",
                "kind": "EndpointSlice",
                "metadata": {
                    "name": "joint-b",
                    "labels": {"kubernetes.io/service-name": "joint-b"},
                },
                "addressType": "IPv4",
                "endpoints": [{"addresses": ["10.244.9.9"], "nodeName": node}],
            }
        )
        wait_until(
            f"only {node} announces both",
            lambda node=node: (
                not measured(cluster, "joint", NODES - {node})
                and all(measured(cluster, name, [node]) for name in ("joint-a", "joint-b"))
            ),
        )
        assert cluster.wait_owner(ip) == node
    cluster.kubectl("delete", "service", "joint-a", "joint-b")


def test_three_addresses_of_each_family_are_on_three_nodes_and_only_a_dead_nodes_move(cluster):
    configure(cluster, "three", "192.168.100.1-192.168.100.3", "fd00:100::1-fd00:100::3")
    # with the policy Cluster, a third of all connections would end in the Pod on the dead node
    spec = {"ipFamilyPolicy": "RequireDualStack", "externalTrafficPolicy": "Local"}
    cluster.apply(web("three", "three", 3, **spec))
    before = wait_apart(cluster, "three", 6)
    for node in NODES:
        cluster.wait_event("three", "nodeAssigned", f'announcing from node "{node}"')

    dead, kept = before["192.168.100.1"], ("192.168.100.2", "fd00:100::3")
    cluster.lab.fault("restart", before[kept[0]])
    cluster.wait_members()
    assert wait_apart(cluster, "three", 6) == before

    for ip in kept:
        cluster.curl(ip)
    with holding(cluster.lab, kept[0], 5) as ipv4, holding(cluster.lab, kept[1], 5) as ipv6:
        cluster.lab.fault("port-down", dead)
        after = {ip: cluster.wait_owner(ip, among=NODES - {dead}) for ip in before}
        wait_until("the statuses follow", lambda: reported(cluster, "three") == after)
        cluster.lab.heal("port-down", dead)
        cluster.wait_members()
        assert wait_apart(cluster, "three", 6) == before
    assert {ip for ip in before if before[ip] != after[ip]} == {"192.168.100.1", "fd00:100::1"}
    assert (ipv4.broken, ipv6.broken) == (0, 0)

    cluster.kubectl("annotate", "--overwrite", "service/three", "ferrolb.io/address-count=1")
    wait_until("one status is left", lambda: reported(cluster, "three") == {"": dead})
    cluster.wait_silent(kept[0])
    assert measured(cluster, "three") == {"192.168.100.1": dead, "fd00:100::1": dead}


def test_spread_is_even_also_after_maintenance(cluster):
    spread = {"ferrolb.io/placement": "spread"}
    configure(cluster, "even", "192.168.100.16/28", of_advertisement=spread)
    cluster.apply(*(web(f"even{number}", "even") for number in range(12)))

    def places(nodes):
        found = measured(cluster, "even")
        return sorted(found.values()) == sorted([*nodes] * (12 // len(nodes))) and found

    before = wait_until("each node has four", lambda: places(NODES))
    cluster.kubectl("annotate", "node/n2", "ferrolb.io/maintenance=true")
    after = wait_until("two nodes have six", lambda: places(NODES - {"n2"}))
    cluster.kubectl("annotate", "node/n2", "ferrolb.io/maintenance-")
    assert all(after[ip] == node for ip, node in before.items() if node != "n2")
    cluster.apply(web("later", "even"))
    assert cluster.wait_owner(cluster.wait_address("later")) == "n2"
    assert measured(cluster, "even") == after


def test_in_subnet_elects_the_attached_node(cluster):
    in_subnet = {"ferrolb.io/nodes": "in-subnet"}
    configure(cluster, "near", "192.168.100.65/32", of_advertisement=in_subnet)
    cluster.apply(web("near", "near"))
    first = cluster.wait_owner("192.168.100.65")
    attached = min(NODES - {first})
    cluster.lab.exec(attached, ["ip", "address", "add", "192.168.100.78/28", "dev", "eth0"])
    cluster.wait_owner("192.168.100.65", among={attached})
    cluster.lab.exec(attached, ["ip", "address", "del", "192.168.100.78/28", "dev", "eth0"])
    cluster.wait_owner("192.168.100.65", among={first})


def test_another_class_is_announced_only_with_a_free_address_of_a_pool_that_names_it(cluster):
    configure(cluster, "guest", "192.168.100.96/30")
    cluster.apply(web("ours", "guest"), web("gateway", "guest", loadBalancerClass=GATEWAY))
    taken, free = cluster.wait_address("ours"), "192.168.100.99"

    def write_status(ip):
        status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": ip}]}}})
        cluster.kubectl("patch", "service/gateway", "--subresource=status", f"-p={status}")

    write_status(free)
    assert not cluster.nodes_answering(free)
    annotation = f"ferrolb.io/announce-classes={GATEWAY}"
    cluster.kubectl("annotate", SYSTEM, "ipaddresspool/guest", annotation)
    cluster.wait_status("gateway", cluster.wait_owner(free))
    write_status(taken)
    cluster.wait_silent(free)
    assert not measured(cluster, "gateway")
    cluster.kubectl("delete", "service/ours")
    wait_until("the address is the gateway's", lambda: taken in measured(cluster, "gateway"))


def test_gateways_answer_while_their_controllers_rewrite_them(cluster):
    """Envoy Gateway applies `externalIPs`; NGINX Gateway Fabric sets a class, and the status."""
    rules = {"ferrolb.io/external-ips": "request", "ferrolb.io/announce-classes": GATEWAY}
    configure(cluster, "gateways", "192.168.100.104/30", of_pool=rules)
    chosen = {"envoy": "192.168.100.105", "nginx": "192.168.100.106"}
    spec = {"ports": ({"port": 80, "targetPort": 8080},), "selector": {"app": "web"}}
    objects = (
        service("envoy", externalIPs=[chosen["envoy"]], externalTrafficPolicy="Local", **spec),
        service("nginx", loadBalancerClass=GATEWAY, **spec),
    )
    status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": chosen["nginx"]}]}}})

    def rewrite(turn):
        for one in objects:
            one["metadata"]["labels"] = {"turn": str(turn)}
        text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        cluster.kubectl("apply", "--server-side", "--force-conflicts", "-f-", stdin=text)
        cluster.kubectl("patch", "service/nginx", "--subresource=status", f"-p={status}")

    rewrite(0)
    owners = {ip: cluster.wait_owner(ip) for ip in chosen.values()}
    for turn in (1, 2, 3):
        rewrite(turn)
        for name, ip in chosen.items():
            assert cluster.wait_address(name) == ip
            assert cluster.wait_owner(ip) == owners[ip]
            assert cluster.curl(ip)["pod"].startswith("web-")
