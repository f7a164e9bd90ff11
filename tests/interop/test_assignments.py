"""MetalLB's controller and ours get the same edits: `make test-assignments`.

MetalLB's runs as a process. Ours gets the stored objects on a virtual clock, so that its delays
take no time. Each different outcome must be a row of docs/differences.md. After one, both go on
from MetalLB's addresses.

The edits create, change and delete IPv4 Services in two namespaces, with sharing keys, traffic
policies, address requests and labels. They also change pools. After each edit, the test waits until
FerroLB has applied delayed changes, then compares the assigned addresses.
"""

import asyncio
import os
from collections import Counter, defaultdict
from dataclasses import replace
from ipaddress import ip_address
from itertools import permutations
from pathlib import Path
from random import Random

import pytest
from tests.support.assignment_edits import NAMESPACES, any_pools, edits
from tests.support.builders import make_key
from tests.support.cluster import running_cluster
from tests.support.metallb_controller import MetalLB, running_metallb
from tests.support.pool_rules import loaded
from tests.support.world import World, written

from ferrolb.decisions.announce import View
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.platform.kube import connect, decode_service, service_from

SEQUENCES = int(os.environ.get("FERROLB_SEQUENCES", "0"))
EDITS = 16
REQUESTED_FIRST = "of two Services that can no longer share, the edited one leaves"
OF_OWN_POOLS = ("10.2.0.1", "10.2.0.2", "10.3.0.1")
ORDER = "Services that need an address at the same time are served in any order"


def addresses(world):
    return {str(key): ",".join(world.ips(str(key))) for key in world.services}


def holding(world, ips):
    """Return the Services of `world` with these addresses in their statuses."""
    index, found = View(pools=world.pools).index, {}
    for key, service in world.services.items():
        status = [ip_address(ip)] if (ip := ips.get(str(key))) else []
        found[key] = written(service, status, index.pool_of(status) if status else None)
    return found


class Sequence:
    """One series of edits, on a cluster without Services."""

    def __init__(self, metallb):
        self.metallb = metallb
        self.world = World().configure(loaded(*metallb.pools.values()))
        self.wishes, self.deleted, self.before = {}, {}, {}
        self.users = defaultdict(set)
        """The Services that have had each address."""

    async def edit(self, edit):
        """Make an edit for both; return the name of the Service, if it is one."""
        self.before = addresses(self.world)
        self.note(self.before)
        if isinstance(edit, dict):
            await self.metallb.set_pool(edit)
            self.world.configure(loaded(*self.metallb.pools.values()))
            return None
        name, wish = edit
        if wish is None:
            self.deleted[name] = self.wishes.pop(name), self.before[name]
            await self.metallb.delete(name)
            self.world.delete(name)
        else:
            self.wishes[name] = wish
            stored = await self.metallb.apply(wish.manifest(name))
            self.world.apply(service_from(decode_service(stored)))
        return name

    def note(self, ips):
        for name, ip in ips.items():
            if ip:
                self.users[ip].add(name)

    async def compare(self, edited):
        """Return "equal", or the row that explains the difference, or "unexplained"."""
        ours = addresses(self.world.wait(6).wait(6))
        if (
            await self.metallb.addresses() == ours
            or (theirs := await self.metallb.lasting_addresses()) == ours
        ):
            return "equal"
        for name in sorted(name for name, ip in theirs.items() if not ip):
            await self.metallb.touch(name)
        if (theirs := await self.metallb.lasting_addresses()) == ours:
            return Rule.NOT_RETRIED.words
        row = self.row(edited, ours, theirs)
        if row is None:
            facts = edited, self.wishes, self.deleted, self.before, ours, theirs
            print("edited {}: {}\ndeleted {}\nbefore {}\nours   {}\ntheirs {}".format(*facts))  # noqa: T201
        self.note(ours)
        self.world.services = holding(self.world, theirs)
        for key in self.world.services:
            if ours[str(key)] != theirs[str(key)]:
                self.world.engine.undo_adoption(key)
        self.world.engine.adopt(self.world.services.values())
        self.world.rerun()
        return row or "unexplained"

    def row(self, edited, ours, theirs):
        differing = [name for name in ours if ours[name] != theirs[name]]
        if differing == [edited] and self.has_returned(edited, ours[edited]):
            return Rule.RECREATED.words
        if any(self.joins_strangers(name, theirs) for name in differing):
            return Rule.LOCAL_JOINS.words
        if edited in differing and not theirs[edited] and self.has_displaced(edited, ours):
            return REQUESTED_FIRST
        if any(self.has_overflowed(name, theirs[name]) for name in differing):
            return Rule.OWN_POOL.words
        results = self.results_without_memory(ours, theirs)
        if theirs not in results:
            is_joined = any(self.has_joined(name, ours, theirs) for name in differing)
            return Rule.SHARES_FIRST.words if is_joined else None
        if ours in results:
            return ORDER
        if any(self.has_avoided(name, ours[name], theirs[name]) for name in differing):
            return Rule.FREED.words
        is_back = any(
            not self.before.get(name) and self.is_own(name, ours[name]) for name in differing
        )
        return Rule.RECREATED.words if is_back else None

    def has_overflowed(self, name, theirs):
        """Return whether MetalLB has given a pool for everybody to a Service with its own."""
        wish, team = self.wishes[name], self.metallb.pools["team"]["spec"]["serviceAllocation"]
        is_selected = wish.tier == "edge" or make_key(name).namespace in team["namespaces"]
        was_selected = any(name in self.users[ip] for ip in OF_OWN_POOLS)
        is_new = theirs.startswith("10.1.") and theirs != self.before.get(name)
        return is_new and not wish.request and (is_selected or was_selected)

    def has_joined(self, name, ours, theirs):
        """Return whether a Service shares an address where MetalLB has taken a lower, free one."""
        is_shared = any(ours[other] == ours[name] for other in ours.keys() - {name})
        is_lower = "" < theirs[name] < ours[name] and theirs[name][:5] == ours[name][:5]
        return is_shared and is_lower and not self.wishes[name].address

    def is_own(self, name, ip):
        return name in self.users[ip]

    def has_avoided(self, name, ours, theirs):
        """Return whether a Service has left MetalLB's choice to another, within the same pool."""
        is_same_pool = ours.rpartition(".")[0] == theirs.rpartition(".")[0]
        return is_same_pool and any(
            make_key(other).namespace != make_key(name).namespace
            or (other in self.wishes and not self.before.get(other))
            for other in self.users[theirs] - {name}
        )

    def has_returned(self, name, ip):
        if self.before.get(name) or name not in self.deleted:
            return False
        (old, had), new = self.deleted[name], self.wishes[name]
        is_same = (old.key, old.request) == (new.key, new.request)
        return ip == had and is_same and bool(new.request or old.tier == new.tier)

    def joins_strangers(self, name, theirs):
        if theirs[name] in ("", self.before.get(name), self.wishes[name].address):
            return False
        sharers = [other for other, ip in theirs.items() if ip == theirs[name]]
        return len({self.wishes[one].is_local and make_key(one).namespace for one in sharers}) > 1

    def has_displaced(self, name, ours):
        ip = self.wishes[name].address
        left = [other for other in ours if self.before.get(other) == ip != ours[other]]
        is_kept = self.before.get(name) == ours[name] == ip
        return is_kept and left and not any(self.wishes[other].address for other in left)

    def results_without_memory(self, ours, theirs):
        """Return what a new controller assigns, for each order of the Services that have moved."""
        kept = {
            name: ip
            for name, ip in ours.items()
            if ip and ip == self.before.get(name) == theirs[name]
        }
        results = []
        for order in permutations(sorted(ours.keys() - kept.keys())):
            services = holding(self.world, kept)
            world = World(services={make_key(name): services[make_key(name)] for name in kept})
            world.configure(self.world.pools)
            for name in order:
                world.apply(replace(services[make_key(name)], own_pool=None))
            results.append(addresses(world))
        return results


async def compare_all(cluster, log):
    outcomes = Counter()
    async with connect(cluster.kubeconfig) as client:
        metallb = MetalLB(client, log)
        for seed in range(SEQUENCES):
            rng = Random(seed)
            for pool in any_pools(rng):
                await metallb.set_pool(pool)
            sequence = Sequence(metallb)
            for edit in edits(rng, EDITS):
                outcome = await sequence.compare(await sequence.edit(edit))
                outcomes[f"unexplained, seed {seed}" if outcome == "unexplained" else outcome] += 1
            for name in sequence.wishes:
                await metallb.delete(name)
            await metallb.addresses()
    return outcomes


@pytest.mark.skipif(not SEQUENCES, reason="long, and needs MetalLB: make test-assignments")
def test_each_difference_from_metallb_is_documented(tmp_path):
    with running_cluster(tmp_path) as cluster:
        for name in NAMESPACES:
            cluster.kubectl("create", "namespace", name)
        with running_metallb(cluster) as log:
            outcomes = asyncio.run(compare_all(cluster, log))
    print(*(f"{count:6} {row}" for row, count in outcomes.most_common()), sep="\n")  # noqa: T201
    manual = (Path(__file__).parents[2] / "docs/differences.md").read_text()
    assert [row for row in outcomes if f"| {row} |" not in manual] == ["equal"]
