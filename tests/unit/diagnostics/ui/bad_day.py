"""A saved cluster with long names, 53 Services, two routers and one dead speaker.

`make screenshot` shows it in docs/ui.png.
"""

from tests.support.cluster import advertisement, node, pool
from tests.support.past import line
from tests.support.routing import bfd_object, bgp_ad, peer_object
from tests.support.serving import save
from tests.unit.diagnostics.explain.saved_objects import NOON, OURS, facts, obj, pod, waiting

from ferrolb import __version__

NODES = tuple(f"worker-{number}.rack-a.frankfurt.example.internal" for number in (1, 2, 10))
FIRST, DEAD, LAST = NODES
LONG_IP = "2001:db8:1234:5678:9abc:def0:1234:5601"
ETH0 = {"name": "eth0", "subnets": ["192.168.100.0/24", "2001:db8:1234:5678::/64"]}
SHOP = "customer-checkout-production"
MOVED = 24
IMAGE = f"ferrolb:{__version__}"


def session(peer, address, **fields):
    return {"peer": peer, "address": address, "myAsn": 64512, "isUp": True, "since": NOON} | fields


def load_balancer(name, ip=None, at=FIRST, *, endpoint=FIRST, **spec):
    """Return a Service with its endpoints, and the status object of the node `at`."""
    one = waiting(name, **spec)
    one["metadata"]["namespace"] = SHOP
    if ip is None:
        return [one]
    family = "IPv6" if ":" in ip else "IPv4"
    one["spec"] |= {"ipFamilies": [family], "clusterIP": "fd00::9" if ":" in ip else "10.96.0.9"}
    one["status"] = {"loadBalancer": {"ingress": [{"ip": ip}]}}
    endpoints = [{"addresses": ["fd00::5" if ":" in ip else "10.244.0.5"], "nodeName": endpoint}]
    slices = obj(
        "discovery.k8s.io/v1/EndpointSlice",
        name,
        SHOP,
        {"kubernetes.io/service-name": name},
        addressType=family,
        ports=[{"port": 8080}],
        endpoints=endpoints if endpoint else [],
    )
    status = {"node": at, "serviceName": name, "serviceNamespace": SHOP}
    return [one, slices, obj("metallb.io/v1beta1/ServiceL2Status", name, status=status)]


def move(time, names, source, target, word="silent", **fields):
    """Return the log line of a move; `word` is what was the matter with the old node."""
    record = {"kind": "layer2", "by": target or source, "services": names, "from": source}
    return line(time, **record, to=target, inputs={"nodes": {source: word}}, **fields)


def objects():
    up = [session("tor-a", "192.168.100.1", bfd="up"), session("tor-b", "192.168.100.2")]
    down = up[1] | {"isUp": False, "failure": "wrongOwnAS"}
    no_bfd = up[0] | {"bfd": "down", "bfdFault": "the router sends no BFD packets"}
    local = {"externalTrafficPolicy": "Local"}
    dns = [{"port": 53, "protocol": "UDP"}, {"port": 53}]
    services = [
        *(
            load_balancer(
                f"payment-gateway-frontend-{n}", f"192.168.100.{n + 90}", at, endpoint=at, **local
            )
            for n, at in enumerate([FIRST, LAST] * 21 + [DEAD] * 4)
        ),
        load_balancer("dns", "192.168.100.200", ports=dns, **local),
        load_balancer("mail", LONG_IP, ports=[{"port": 587}], **local),
        load_balancer("idle", f"{LONG_IP[:-1]}2", endpoint=""),
        *(
            load_balancer(f"late-{n}", annotations={"metallb.io/address-pool": "dns"})
            for n in (1, 2)
        ),
        load_balancer("taken", loadBalancerIP="192.168.100.90"),
        load_balancer("outside", loadBalancerIP="203.0.113.200"),
    ]
    return [
        *(node(name) for name in NODES),
        pod("controller", FIRST, image=IMAGE),
        *(
            pod("speaker", at, image=IMAGE, waiting="CrashLoopBackOff" * (at == DEAD))
            for at in NODES
        ),
        facts(FIRST, version=__version__, interfaces=[ETH0], sessions=up),
        facts(DEAD, version=__version__, interfaces=[ETH0], sessions=up),
        facts(LAST, version=__version__, interfaces=[ETH0], sessions=[no_bfd, down]),
        pool("office-network-frankfurt", "192.168.100.90-192.168.100.139", f"{LONG_IP[:-1]}0/124"),
        pool("dns", "192.168.100.200/32", autoAssign=False),
        pool("routed", "198.51.100.0/28", autoAssign=False),
        *(pool(f"broken-{n}", "mistake") for n in (1, 2, 3)),
        advertisement(),
        bgp_ad(ipAddressPools=["routed"]),
        bfd_object(),
        peer_object("tor-a", "192.168.100.1", bfdProfile="fast"),
        peer_object("tor-b", "192.168.100.2"),
        *(one for some in services for one in some),
    ]


def log():
    """A planned move, and later the failover from the dead speaker, recorded by two others."""
    names = [f"{SHOP}/payment-gateway-frontend-{n} 192.168.100.{n + 90}" for n in range(MOVED)]
    return (
        move("01:02:03", [f"{SHOP}/mail {LONG_IP}"], LAST, FIRST, "maintenance")
        + move("03:14:07", names[::2], DEAD, FIRST, **{"for": 0.31})
        + move("03:14:08", names[1::2], DEAD, LAST, **{"for": 0.42})
    )


def rollout():
    """The speaker of n1 restarts while n2 stands in; n3 is in maintenance and has connections."""
    resting = node("n3")
    resting["metadata"]["annotations"] = {"ferrolb.io/maintenance": "true"}
    return [
        *OURS,
        resting,
        pod("speaker", "n1", waiting="ContainerCreating"),
        pod("speaker", "n3"),
        facts("n2", standIns=[{"node": "n1", "services": 1}]),
        facts("n3", connections={"carried": 1200}),
    ]


def save_bad_day(folder):
    """Write objects and logs, and return their directory."""
    folder = folder / "bad-day"
    folder.mkdir()
    save(folder, objects())
    (folder / "speaker.log").write_text(log())
    return folder
