"""Follows the remedies of `explain` for a layout, and judges by what clients then get."""

import asyncio
import re
from dataclasses import replace
from typing import NamedTuple

from tests.programs import sights
from tests.programs.asking import containers, explain
from tests.programs.cluster import ALL, HOLD_S, running
from tests.programs.objects import locate
from tests.programs.remedies import shell
from tests.programs.remedies.layouts import NAMED, NEW, NODES, PINNED, Layout
from tests.programs.remedies.racks import PEER_FOR_EACH_RACK, put_into_racks

from ferrolb.model import ServiceKey

_KEY = ServiceKey(*locate(NEW)[1])
_COMMAND_S = 0.3
"""The time between two pasted commands."""
_MAX_REMEDIES = 3


class Fate(NamedTuple):
    ips: frozenset[str]
    pool: str | None
    answers: bool
    next_hops: frozenset[str] = frozenset()


async def follow_remedies(seed):
    """Return the codes of the findings whose commands were run."""
    layout = Layout(seed)
    codes = []
    has_gossip = layout.start.get("Flags speaker", {}).get("gossip", True)
    async with running(ALL, layout.start, containers(has_gossip=has_gossip), for_s=0) as cluster:
        put_into_racks(cluster, **layout.asns)
        await asyncio.sleep(1)
        cluster.change({key: each for key, each in layout.mistake.items() if key != NEW})
        await asyncio.sleep(1)
        cluster.change({NEW: layout.mistake[NEW]})
        await asyncio.sleep(HOLD_S)
        answer = _last_resort(await explain(cluster, NEW))
        while (commands := shell.changing_commands(answer.do)) and len(codes) < _MAX_REMEDIES:
            story = "\n".join([f"seed {seed}, {layout.name}: {answer.verdict}", *answer.do])
            codes.append(str(answer.code))
            before, asked = await fates(cluster), _requests(cluster)
            for command in commands:
                shell.run(cluster.server, command)
                await asyncio.sleep(_COMMAND_S)
            await asyncio.sleep(HOLD_S)
            after, next_answer = await fates(cluster), await explain(cluster, NEW)
            faults = [
                *_untold_harm(answer.do, before, after),
                *_untold_networks(answer.do, before, after, asked),
                *_missed_aims(answer, before, after, asked),
            ]
            if next_answer.code == "works" and not after[_KEY].answers:
                faults.append("it is said to be announced, but does not answer")
            if next_answer.verdict == answer.verdict:
                faults.append("the cause is still the same")
            assert not faults, "\n".join([story, *faults, f"{before=}", f"{after=}"])
            answer = _last_resort(next_answer)
        if "new rack" in layout.name and "create a second BGPPeer" in "".join(answer.do):
            codes.append(str(answer.code))
            cluster.change(PEER_FOR_EACH_RACK)
            await asyncio.sleep(HOLD_S)
            assert cluster.router.sessions.keys() == {*NODES}
            assert (await fates(cluster))[_KEY].answers
    return codes


def _last_resort(answer):
    """Keep one of two remedies: after that for the new Service comes one for another team's."""
    lines = [*answer.do]
    taking = [at for at, line in enumerate(lines) if "will reach" in line]
    return replace(answer, do=lines[taking[-1] :]) if taking else answer


async def fates(cluster):
    """Return each Service's fate. It answers if all its traffic goes to nodes that deliver it."""
    services = cluster.server.objects["services"]
    held = {key: _addresses(service) for key, service in services.items()}
    ips = {ip for own in held.values() for ip in own}
    routes = {ip: cluster.router.next_hops(f"{ip}/32") for ip in ips}
    drawing = {ip: {*routes[ip]} for ip in ips}
    for line in await sights.answers(cluster.network, ips):
        _, ip, _, node, _ = line.split()
        drawing[ip].add(node)
    found = {}
    for key, service in services.items():
        endpoints = cluster.server.objects["endpointslices"][key]["endpoints"]
        is_local = service["spec"].get("externalTrafficPolicy") == "Local"
        serving = {end["nodeName"] for end in endpoints} if is_local else set(NODES)
        answers = bool(held[key]) and all(set() < drawing[ip] <= serving for ip in held[key])
        pool = _annotations(service).get("metallb.io/ip-allocated-from-pool")
        next_hops = frozenset().union(*(routes[ip] for ip in held[key]))
        found[ServiceKey(*key)] = Fate(held[key], pool, answers, next_hops)
    return found


def _addresses(service):
    ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress", ())
    return frozenset(entry["ip"] for entry in ingress)


def _annotations(service):
    return service["metadata"].get("annotations", {})


def _requests(cluster):
    """Return the pool and the address that each Service asks for."""
    return {
        ServiceKey(*key): (
            _annotations(service).get(NAMED),
            _annotations(service).get(PINNED) or service["spec"].get("loadBalancerIP"),
        )
        for key, service in cluster.server.objects["services"].items()
    }


def _side_effect(lines):
    """Return the line that names the side effect, if all changing commands are commented out."""
    commands = shell.changing_commands(lines)
    if not set(commands).isdisjoint(lines):
        return ""
    return lines[lines.index(f"# {commands[0]}") - 1]


def _untold_harm(lines, before, after):
    side_effect = _side_effect(lines)
    for key, was in before.items():
        now = after.get(key, Fate(frozenset(), None, answers=False))
        is_named = (
            bool(side_effect) if key == _KEY else str(key) in side_effect or " more" in side_effect
        )
        if not was.ips <= now.ips and not is_named:
            yield f"{key} has lost its address"
        is_outage_named = is_named and re.search("cuts off|deletes|takes the address", side_effect)
        if was.answers and not now.answers and not is_outage_named:
            yield f"{key} no longer answers"
        if was.answers and not side_effect and (lost := was.next_hops - now.next_hops):
            yield f"{key} has lost its route through {sorted(lost)}"


def _untold_networks(lines, before, after, asked):
    for key, now in after.items():
        has_moved = now.pool and before[key].pool not in (None, now.pool)
        is_exposed = now.pool == "public" != before[key].pool
        is_told = f"pool {now.pool}" in _side_effect(lines) or asked[key][0] == now.pool
        if (has_moved or is_exposed) and not is_told:
            yield f"{key} is on the network of pool {now.pool}"


def _missed_aims(answer, before, after, asked):
    """A request is given up only if its holder has asked too, or its pool has no other address."""
    wanted = asked[_KEY][1]
    holders = [key for key, fate in before.items() if wanted in fate.ips and key != _KEY]
    if not holders:
        return
    if "gives up the address" not in _side_effect(answer.do):
        if wanted not in after[_KEY].ips:
            yield "it has not got the address"
        elif any(before[key].answers for key in holders) and not after[_KEY].answers:
            yield "it has the address, but does not answer"
    elif all(asked[key][1] != wanted for key in holders) and after[_KEY].pool == "p":
        yield "the holder could have moved"
