"""The programs' own logging in virtual time, and faults that happen to them at night."""

import asyncio
import json
from collections import defaultdict
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from click.testing import CliRunner
from tests.fakes import memory_network
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool, service
from tests.support.memory_cluster import OWN, MemoryCluster

from ferrolb.cli import explain, status
from ferrolb.diagnostics.history import Log
from ferrolb.model import EXCLUDE_LABEL
from ferrolb.platform.telemetry import configure_logging
from ferrolb.protocols.bgp import SessionEnded
from ferrolb.protocols.gossip import MemberLeft, MemberState

EVENING = datetime(2025, 1, 14, 22, tzinfo=UTC)
NODES = ("n1", "n2", "n3")
NOTICED_S = 0.3
"""Until the simulated gossip reports a dead node; tests/lab/test_past.py has the real one."""


def now():
    return EVENING + timedelta(seconds=asyncio.get_running_loop().time() - 1000)


def ask(*words, command=explain.command):
    """Run `ferrolb explain`; return its JSON with the exit status."""
    result = CliRunner().invoke(command, [*map(str, words), "-ojson"], catch_exceptions=False)
    return json.loads(result.output) | {"exit": result.exit_code}


def ask_status(*words):
    return ask(*words, command=status.command)


class Output:
    """The standard output of all programs, by Pod, with virtual time stamps."""

    def __init__(self):
        self.lines, self.muted = defaultdict(list), set()
        configure_logging("info", stream=self)

    def write(self, text):
        line = json.loads(text) | {"ts": now().isoformat()}
        host = memory_network.HOST.get(None)
        # the simulated gossip calls a speaker from the task of another one
        writer = line.get("record", {}).get("by", host and f"n{host[1]}")
        if writer not in self.muted:
            self.lines[f"speaker-{writer}" if writer else "controller"].append(json.dumps(line))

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


class Night(MemoryCluster):
    """Each fault is a generator: it breaks something, yields what `--at` must say, and repairs."""

    def __init__(self, group, output, monkeypatch):
        super().__init__(group, has_gossip=True)
        self.output, self.silent, self.sessions = output, {}, {}
        memory_network.replace_sockets(monkeypatch)
        monkeypatch.setattr(memory_network.Membership, "silent_since", self.silent.get)
        monkeypatch.setattr("ferrolb.speaker.bgp.router.BgpSession", self._session)

    def _session(self, *arguments, on_news, **_):
        def remember(news):
            self.sessions[f"n{memory_network.HOST.get()[1]}"] = (on_news, news)
            on_news(news)

        return memory_network.Session(*arguments, on_news=remember)

    async def begin(self):
        for name in NODES:
            self.apply(self.node(name))
        self.configure()
        self.start_controller()
        for name in NODES:
            self.start_speaker(name)
        await asyncio.sleep(10)
        self.serve("web")
        self.serve("local", externalTrafficPolicy="Local")
        self.serve("routed", pool="routed")
        self.serve("only", pool="tiny")
        await asyncio.sleep(60)

    def end(self):
        self.output.muted |= {*NODES, "", None}
        for task in self.tasks.values():
            task.cancel()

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
        (found,) = self.answering(self.address(name))
        return found

    async def stop(self, name):
        self.tasks[name].cancel()
        await asyncio.wait([self.tasks.pop(name)])

    async def power_off(self, name):
        self.output.muted.add(name)
        (driver,) = (one for one in self.network.gossip if one.membership.own.name == name)
        self.silent[name] = asyncio.get_running_loop().time()
        await asyncio.sleep(NOTICED_S)
        self.network.gossip.remove(driver)
        dead = replace(driver.membership.own, state=MemberState.DEAD)
        driver.membership.broadcast(MemberLeft(dead))
        await self.stop(name)

    def power_on(self, name):
        self.output.muted.remove(name)
        del self.silent[name]
        self.start_speaker(name)


async def node_dies(night):
    await night.power_off(owner := night.owner("web"))
    yield "shop/web", "speakerSilent", f"the speaker on {owner} was silent"
    night.power_on(owner)


async def only_node_with_an_endpoint_dies(night):
    night.endpoints("local", [owner := night.owner("local")])
    await night.power_off(owner)
    yield "shop/local", "speakerSilent", f"{owner} was silent, and no other node"
    night.power_on(owner)
    night.endpoints("local", NODES)


async def speaker_stops(night):
    await night.stop(owner := night.owner("web"))
    yield night.address("web"), "speakerStopped", f"the speaker on {owner} was stopped"
    night.start_speaker(owner)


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
    on_news, established = night.sessions["n2"]
    on_news(SessionEnded(was_established=True))
    yield "shop/routed", "sessionDown", 'on n2, because the session with BGPPeer "router" went down'
    on_news(established)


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

FAILOVER = {
    "kind": "layer2",
    "by": "n1",
    "from": "n2",
    "to": "n1",
    "for": 0.31,
    "pool": "lan",
    "inputs": {"nodes": {"n1": "", "n2": "silent"}},
    "services": ["shop/web 192.0.2.1"],
}
"""A record of version 1, which later releases must still read."""


def line(time, **record):
    head = {"ts": f"2025-01-15T{time}Z", "level": "info", "caller": "decision_log.py:1"}
    return json.dumps(head | {"record": {"v": 1, **record}, "msg": "decision"}) + "\n"
