"""The programs' own logging in virtual time, and faults that happen to them at night."""

import asyncio
import json
from collections import defaultdict
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

from tests.fakes.memory_api import merge
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import bare
from tests.programs.objects import (
    OWN,
    SLOW_FAILOVER,
)
from tests.programs.operations import metrics_of
from tests.programs.places import answering
from tests.support.cluster import advertisement, node, pool, service

from ferrolb.diagnostics.history import Log
from ferrolb.model import EXCLUDE_LABEL
from ferrolb.platform import clock
from ferrolb.platform.telemetry import configure_logging

EVENING = datetime(2025, 1, 14, 22, tzinfo=UTC)
NODES = ("n1", "n2", "n3")


def now():
    return EVENING + timedelta(seconds=asyncio.get_running_loop().time() - 1000)


class Output:
    """The standard output of all programs, by Pod, with virtual time stamps."""

    def __init__(self):
        self.lines, self.is_closed = defaultdict(list), False
        configure_logging("info", stream=self)

    def write(self, text):
        line = json.loads(text) | {"ts": now().isoformat()}
        host = HOST.get(None)
        if not (self.is_closed or (host and host.is_killed)):
            writer = host.name if host else line.get("record", {}).get("by")
            pod = "controller" if writer in ("c1", None) else f"speaker-{writer}"
            self.lines[pod].append(json.dumps(line))

    def flush(self):
        pass

    def save(self, folder):
        for name, lines in self.lines.items():
            (folder / f"{name}.log").write_text("".join(f"{one}\n" for one in lines))

    def logs(self):
        logs = [Log(name) for name in self.lines]
        for log in logs:
            for line in self.lines[log.name]:
                log.add(line)
        return logs


class Night:
    """Each fault is a generator: it breaks something, yields what `--at` must say, and repairs."""

    def __init__(self, cluster):
        self.cluster, self.api, self.apply = cluster, cluster.server, cluster.apply
        self.router = cluster.add_router("10.9.0.1", asn=1)

    async def begin(self):
        self.apply(*map(self.node, NODES))
        self.configure()
        self.cluster.start("c1")
        self.cluster.deploy(*NODES)
        await asyncio.sleep(10)
        self.serve("web")
        self.serve("local", externalTrafficPolicy="Local")
        self.serve("routed", pool="routed")
        self.serve("only", pool="tiny")
        await asyncio.sleep(60)

    def node(self, name):
        return node(name, host=name)

    def configure(self, **layer2):
        self.apply(pool("lan", "10.0.0.10-10.0.0.99"))
        self.apply(pool("tiny", "10.0.1.1/32", autoAssign=False))
        self.apply(pool("routed", "10.8.0.1/32", autoAssign=False))
        self.apply(advertisement("l2", ipAddressPools=["lan", "tiny"], **layer2))
        self.apply(advertisement("bgp", ipAddressPools=["routed"]) | {"kind": "BGPAdvertisement"})
        spec = {"myASN": 1, "peerASN": 1, "peerAddress": "10.9.0.1", "password": "s3cret"}
        kind = {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer"}
        self.apply(advertisement("router", **spec) | kind)

    def serve(self, name, pool="lan", **spec):
        requested = {
            "metallb.io/address-pool": pool,
            "metallb.io/allow-shared-ip": f"s3cret-{name}",
        }
        obj = service(name, annotations=requested, ipFamilyPolicy="SingleStack", **spec)
        self.endpoints(name, NODES)
        self.apply(merge(obj, {"metadata": {"namespace": "shop"}}))

    def endpoints(self, name, nodes):
        labels = {"kubernetes.io/service-name": name}
        self.apply(
            {
                "kind": "EndpointSlice",
                "metadata": {"namespace": "shop", "name": name, "labels": labels},
                "addressType": "IPv4",
                "ports": [{"port": 8080}],
                "endpoints": [{"addresses": ["10.244.0.1"], "nodeName": one} for one in nodes],
            }
        )

    def address(self, name):
        status = self.api.objects["services"]["shop", name]["status"]
        return status["loadBalancer"]["ingress"][0]["ip"]

    def owner(self, name):
        (found,) = answering(self.cluster, self.address(name))
        return found

    async def power_off(self, name):
        """Return how long the gossip has taken to declare the node's speaker dead."""
        began, witness = clock.now(), min(set(NODES) - {name})
        self.cluster.power_off(name)
        for _ in range(100):
            await asyncio.sleep(0.25)
            if f"ferrolb_gossip_members {len(NODES) - 1}" in metrics_of(self.cluster, witness):
                return clock.now() - began
        raise AssertionError(f"the gossip still counts {name}")


@asynccontextmanager
async def watched_night(output):
    """Yield a cluster that has served for a minute. `output` gets nothing of the programs' end."""
    async with bare(NODES, SLOW_FAILOVER) as cluster:
        night = Night(cluster)
        await night.begin()
        yield night
        output.is_closed = True


async def node_dies(night):
    noticed_s = await night.power_off(owner := night.owner("web"))
    yield "shop/web", "speakerSilent", f"the speaker on {owner} was silent", noticed_s
    night.cluster.deploy(owner)


async def only_node_with_an_endpoint_dies(night):
    night.endpoints("local", [owner := night.owner("local")])
    noticed_s = await night.power_off(owner)
    yield "shop/local", "speakerSilent", f"{owner} was silent, and no other node", noticed_s
    night.cluster.deploy(owner)
    night.endpoints("local", NODES)


async def speaker_stops(night):
    await night.cluster.stop(owner := night.owner("web"))
    yield night.address("web"), "speakerStopped", f"the speaker on {owner} was stopped"
    night.cluster.deploy(owner)


def node_changes(code, patch):
    async def fault(night):
        night.api.put("nodes", merge(night.node(owner := night.owner("web")), patch))
        yield "shop/web", code, f"moved from {owner} to"
        night.api.put("nodes", night.node(owner))

    return fault


async def advertisement_selects_others(night):
    owner = night.owner("web")
    night.configure(nodeSelectors=[{"matchLabels": {"host": one}} for one in NODES if one != owner])
    yield "shop/web", "notSelected", f"no L2Advertisement selected {owner}"
    night.configure()


async def advertisement_prefers_another(night):
    other = min(set(NODES) - {night.owner("web")})
    preference = {"weight": 10, "preference": {"matchLabels": {"host": other}}}
    night.configure(preferredNodeSelectors=[preference])
    yield "shop/web", "preferred", f"preferred {other}"
    night.configure()


async def interface_is_missing(night):
    night.configure(interfaces=["eth7"])
    yield "shop/web", "noInterface", "none of the advertised interfaces"
    night.configure()


async def advertisement_is_deleted(night):
    night.api.remove("l2advertisements", (OWN, "l2"))
    yield "shop/web", "noAdvertisement", "no L2Advertisement applied", 2.5  # held for so long
    night.configure()


async def pool_is_deleted(night):
    night.api.remove("ipaddresspools", (OWN, "tiny"))
    yield "tiny", "poolDeleted", 'pool "tiny" was deleted'
    night.configure()


async def pool_shrinks(night):
    night.apply(pool("tiny", "10.0.1.2/32", autoAssign=False))
    yield "shop/only", "reassigned", 'instead of 10.0.1.1, because pool "tiny" was changed', 5
    night.configure()


async def endpoints_fail(night):
    night.endpoints("web", [])
    yield "shop/web", "noEndpoints", "no endpoint was ready"
    night.endpoints("web", NODES)


async def local_endpoint_fails(night):
    night.endpoints("local", set(NODES) - {owner := night.owner("local")})
    yield "shop/local", "noLocalEndpoints", f"{owner} had no ready endpoint"
    night.endpoints("local", NODES)


async def service_is_deleted(night):
    night.api.remove("services", ("shop", "web"))
    yield "shop/web", "serviceDeleted", "shop/web was deleted"
    night.serve("web")


async def pool_is_full(night):
    night.serve("late", pool="tiny")
    yield "shop/late", "sharingRefused", 'free in pool "tiny", and none could be shared'
    night.api.remove("services", ("shop", "late"))


async def address_is_taken(night):
    night.serve("rival", loadBalancerIP=night.address("web"))
    yield "shop/rival", "sharingRefused", "shop/web had the requested address"
    night.api.remove("services", ("shop", "rival"))


async def session_breaks(night):
    night.router.refuse("n2")
    yield "shop/routed", "sessionDown", 'on n2, because the session with BGPPeer "router" went down'
    night.router.refused.clear()


async def routes_are_no_longer_advertised(night):
    night.api.remove("bgpadvertisements", (OWN, "bgp"))
    yield "router", "noAdvertisement", "shop/routed was withdrawn from BGP on n1, n2, n3", 4.5
    night.configure()


async def pool_becomes_invalid(night):
    night.apply(pool("lan", "10.0.0.0/33"))
    yield "lan", "poolInvalid", 'pool "lan" was invalid'
    night.configure()


FAULTS = (
    node_dies,
    only_node_with_an_endpoint_dies,
    speaker_stops,
    node_changes("maintenance", {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}),
    node_changes("excludedByLabel", {"metadata": {"labels": {EXCLUDE_LABEL: ""}}}),
    node_changes(
        "networkUnavailable",
        {"status": {"conditions": [{"type": "NetworkUnavailable", "status": "True"}]}},
    ),
    advertisement_selects_others,
    advertisement_prefers_another,
    interface_is_missing,
    advertisement_is_deleted,
    pool_is_deleted,
    pool_shrinks,
    pool_becomes_invalid,
    endpoints_fail,
    local_endpoint_fails,
    service_is_deleted,
    pool_is_full,
    address_is_taken,
    session_breaks,
    routes_are_no_longer_advertised,
)
