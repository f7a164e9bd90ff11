"""What users, clients and routers see of a cluster, as lines of text."""

import asyncio
import json
import re
from functools import cache
from ipaddress import ip_address

from tests.fakes.memory_hosts import ARP, DELAY_S, read_arp
from tests.programs.objects import IP, SECOND_IP
from tests.support.frames import CLIENT, question_of_client

from ferrolb.platform import clock


class Sight:
    """`"answer * by n1" in sight` holds if a line begins so; `*` stands for any text."""

    def __init__(self, lines):
        self.lines = frozenset(lines)

    def __contains__(self, pattern):
        return bool(self.matching(pattern))

    def matching(self, *patterns):
        return {line for one in patterns for line in filter(_compiled(one).match, self.lines)}

    @property
    def owners(self):
        """The nodes to which a client is led for the usual address."""
        return sorted(line.split()[3] for line in self.matching(f"answer {IP} "))

    @property
    def next_hops(self):
        """The nodes from which the router has a route."""
        return sorted(line.split()[3] for line in self.matching("route "))

    def __repr__(self):
        return "\n".join(sorted(self.lines))


@cache
def _compiled(pattern):
    whole_number = r"(?!\d)" if pattern[-1].isdigit() else ""
    return re.compile(".*".join(map(re.escape, pattern.split("*"))) + whole_number, re.DOTALL)


async def look(cluster):
    stored = cluster.server.objects
    lines = [*_services(stored), *_statuses(stored), *_states(stored), *_routes(cluster.router)]
    lines += (f"event {line}" for line in cluster.server.events)
    for name in cluster.tasks:
        lines += (f"{kind} {name} {text}" for kind, text in _program(cluster[name]))
    return Sight([*lines, *await answers(cluster.network)])


async def answers(network, ips=(IP, SECOND_IP)):
    """Ask by unicast: repeated broadcasts would tell the speakers that nobody answers."""
    sent = len(network.frames)
    names = {}
    for host, interface in network.interfaces():
        names[interface.mac] = f"{host.name} {interface.name}"
        for ip in ips:
            question = interface.mac + question_of_client(ip_address(ip))[6:]
            network.carry(host.segments[interface.index], question)
    await asyncio.sleep(3 * DELAY_S)
    replies = (read_arp(frame) for *_, frame in network.frames[sent:] if frame[:6] == CLIENT)
    return [f"answer {ip} by {names[mac]}" for _, mac, ip, _ in replies]


async def announcements(cluster, seconds):
    """Listen for gratuitous ARP; return after how long each came, and from which node."""
    began = clock.now()
    await asyncio.sleep(seconds)
    return [
        (at - began, name)
        for at, name, frame in cluster.network.frames
        if at >= began and frame[12:14] == ARP and read_arp(frame)[2:] == (ip_address(IP),) * 2
    ]


def _services(stored):
    for (_, name), service in stored["services"].items():
        status = service.get("status", {})
        pool = service["metadata"].get("annotations", {}).get("metallb.io/ip-allocated-from-pool")
        for entry in status.get("loadBalancer", {}).get("ingress", ()):
            yield f"address {name} {entry['ip']} from {pool}"
    for (_, name), pool in stored["ipaddresspools"].items():
        yield from _fields(f"pool {name} ", pool.get("status", {}))


def _statuses(stored):
    for kind, plural in (("layer2", "servicel2statuses"), ("bgp", "servicebgpstatuses")):
        for obj in stored[plural].values():
            status = obj.get("status", {})
            ways = status.get("peers") or [one["name"] for one in status.get("interfaces", ())]
            owners = [one["kind"] for one in obj["metadata"].get("ownerReferences", ())]
            service = status.get("serviceName")
            yield f"status {kind} {service} {status.get('node')} {ways} owned by {owners}"
    for (namespace, name), obj in stored["frrconfigurations"].items():
        yield from _fields(f"frr {namespace}/{name} ", obj["spec"])


def _states(stored):
    for (_, name), state in stored["configurationstates"].items():
        who = name.removeprefix("speaker-")
        status = state.get("status", {})
        yield f"state {who} {status.get('result')}"
        for condition in status.get("conditions", ()):
            kind = condition["type"].removeprefix("ferrolb.io/")
            if kind == "nodeFacts":
                yield from _fields(f"fact {who} ", json.loads(condition["message"]))
            else:
                yield f"state {who} {kind}={condition['status']} {condition['message']}"


def _fields(prefix, value, path=()):
    if isinstance(value, dict):
        for name, part in value.items():
            yield from _fields(prefix, part, (*path, name))
    elif isinstance(value, list):
        for part in value:
            yield from _fields(prefix, part, path)
    elif not re.match(r"\d{4}-\d\d-\d\dT", str(value)):  # times differ from run to run
        yield f"{prefix}{'.'.join(path)}={value}"


def _routes(router):
    for name, session in router.sessions.items():
        hello, to = session.open, session.endpoint
        yield (
            f"session {name} asn={hello.asn} id={hello.router_id} hold={hello.hold_time_s} "
            f"restart={session.asks_for_restart} from={session.source} "
            f"to={to.address} port={to.port} device={to.interface} password={to.password}"
        )
        for prefix, route in session.routes.items():
            path = [asn for segment in route.as_path for asn in segment.asns]
            yield (
                f"route {prefix} from {name} via {route.next_hop} path={path} "
                f"med={route.multi_exit_disc} preference={route.local_pref} "
                f"communities={_listed(route.communities)}"
            )


def _listed(values):
    return ",".join(sorted(map(str, values)))


def _program(host):
    problems = [*host.health.missing, *host.health.failures]
    yield ("unready", _listed(problems)) if problems else ("ready", "")
    for family in host.registry.collect():
        if family.name.startswith(("ferrolb", "metallb", "frr")):
            kind = "gauge" if family.type == "gauge" else "count"
            for sample in family.samples:
                if sample.value:
                    yield kind, f"{sample.name}({_listed(sample.labels.values())})={sample.value:g}"
    for line in host.registry.text().splitlines():
        if line.startswith("# TYPE"):
            kind = "gauge" if line.endswith("gauge") else "count"
        elif not line.startswith("#") and float(line.split()[-1]):
            yield kind, line
    if host.bfd and host.bfd.is_running:
        yield from (("bfd", f"{path} {profile}") for path, profile in host.bfd.sessions.items())
    yield from (("rule", text) for text in _rules(host.rules))


def _rules(tables):
    for own, ips in tables.get("ping", {}).items():
        yield f"ping {_listed(ips)} as {own}"
    for hop, (_, route) in tables.get("replies", {}).items():
        yield f"reply {_listed(route.addresses)} via {hop.router} {hop.interface}"
    if passing := tables.get("connections"):
        yield from (f"pass {ip} to {hop.ip}" for ip, hop in passing.first.items())
