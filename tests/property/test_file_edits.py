"""Random edits of a configuration file take nothing from a Service that keeps its address.

The whole controller and speakers run in memory, on a virtual clock.
"""

import asyncio
from collections import Counter
from ipaddress import ip_address
from itertools import dropwhile

import pytest
from tests.programs import asking
from tests.programs.cluster import bare, run_programs
from tests.programs.objects import (
    NO_GOSSIP,
    OWN,
    SLOW_FAILOVER,
    dual_stack,
    machine,
)
from tests.programs.places import answering, observe, routed
from tests.support.cluster import service
from tests.support.file_edits import (
    APPLY_S,
    BGP,
    LAYER2,
    ROUTERS,
    SERVICES,
    Editor,
    Pruning,
    key_of,
)
from tests.support.repetitions import amount
from tests.support.webhook_caller import configuration

from ferrolb.decisions.admission import RULES, AdmissionRequest, decide
from ferrolb.diagnostics.collect import ApiSource, Intent, SnapshotReader, ask_status
from ferrolb.diagnostics.plan import Target

EDITS = 10
"""Made to each file, one after the other."""
FILES = amount(3, long=200)
SETTLE_S = 9
ORDER = "the exact order in which Services get free addresses"


class Site:
    """A cluster, the author of its file, and what was announced since the last edit began."""

    def __init__(self, cluster, seed):
        self.editor = Editor(seed, has_webhooks=seed % 3 == 2)
        self.nodes = ["n1", "n2"] if seed % 4 == 1 else ["n1"]
        self.cluster = cluster
        self.objects = cluster.server.objects
        self.samples = []
        self.counts = Counter()

    async def install(self):
        self.cluster.change(SLOW_FAILOVER if len(self.nodes) > 1 else NO_GOSSIP)
        self.cluster.change(*map(machine, self.nodes))
        self.cluster.change(*map(dual_stack, self.nodes))
        for address in ROUTERS.values():
            self.cluster.add_router(address, asn=64512)
        kubernetes = service("kubernetes", type="ClusterIP", ipFamilyPolicy="PreferDualStack")
        file = self.editor.file.objects().values()
        for obj in (kubernetes, *map(endpoints, SERVICES), *file):
            self.cluster.apply(obj)
        if self.editor.has_webhooks:
            self.cluster.apply(configuration(*RULES))
        await self.start()

    async def start(self):
        self.cluster.start("c1")
        self.cluster.deploy(*self.nodes)
        await asyncio.sleep(SETTLE_S)

    async def stop(self):
        await asyncio.wait([self.cluster.stop(name) for name in [*self.cluster.tasks]])

    def addresses(self):
        found = {}
        for name in SERVICES:
            status = self.objects["services"]["default", name].get("status", {})
            found[name] = [one["ip"] for one in status.get("loadBalancer", {}).get("ingress", [])]
        return found

    def announced(self, addresses):
        ips = [ip for own in addresses.values() for ip in own]
        answered = {(ip, LAYER2) for ip in ips if answering(self.cluster, ip)}
        return answered | {(ip, BGP) for ip in routed(self.cluster)}

    async def watch(self, seconds):
        await asyncio.sleep(seconds)
        addresses = self.addresses()
        self.samples.append((addresses, self.announced(addresses)))

    def is_admitted(self, obj):
        kind, namespace, name = key_of(obj)
        rule = next((rule for rule in RULES.values() if rule.kind == kind), None)
        if rule is None or not self.editor.has_webhooks:
            return True
        old = self.objects[plural(kind)].get((namespace, name))
        operation = "UPDATE" if old else "CREATE"
        review = AdmissionRequest(
            uid="", operation=operation, namespace=OWN, name=name, new=obj, old=old
        )
        existing = {other: [*self.objects[plural(other)].values()] for other in rule.others}
        return decide(rule, review, existing, namespace=OWN).is_allowed

    async def write(self, steps):
        """Apply objects and delete keys, and compare with the plan; return the refused objects."""
        plan = await self.plan(steps)
        before = observe(self.cluster)
        expected = before | {one["service"]: one["then"] for one in plan.details["changes"]}
        pause_s = self.editor.choice([0.05, APPLY_S]) / len(steps)
        refused = {}
        for step in steps:
            if isinstance(step, tuple):
                self.cluster.server.remove(plural(step[0]), step[1:])
            elif self.is_admitted(step):
                self.cluster.apply(step)
                refused.pop(key_of(step), None)
            else:
                refused[key_of(step)] = step
            await self.watch(pause_s)
        for _ in range(2 * SETTLE_S):
            await self.watch(0.5)
        observed = observe(self.cluster)
        if observed != expected and ORDER in plan.unknown:
            self.counts["another order"] += 1
        elif observed != expected and deletes_a_pool_late(steps):
            self.counts["another free address"] += 1
            assert hide_new_addresses(observed, before) == hide_new_addresses(expected, before)
        else:
            assert observed == expected, "the plan was wrong"
        return list(refused.values())

    async def plan(self, steps):
        intent = Intent(
            applied=[step for step in steps if isinstance(step, dict)],
            deleted=[Target(*step) for step in steps if isinstance(step, tuple)],
        )
        return await asking.plan(self.cluster, intent)

    async def carry_out(self, edit):
        self.samples.clear()
        await self.watch(0)
        # a webhook refuses some orders, so its user applies the file once more
        again = edit.applied if self.editor.has_webhooks else []
        if edit.pruning is Pruning.FIRST:
            refused = await self.write([*edit.pruned, *edit.applied, *again])
        elif edit.pruning is Pruning.IMMEDIATE or not edit.applied:
            refused = await self.write([*edit.applied, *edit.pruned, *again, *again])
        else:
            refused = await self.write([*edit.applied, *again])
            await self.check_leftovers(edit)
            refused = await self.write([*edit.pruned, *refused, *refused])
        assert not refused
        steady = self.steady(edit)
        self.counts["steady"] += len(steady)
        for at, (_, announced) in enumerate(self.samples):
            lost = [way for way in steady - announced if not edit.may_restart(*way)]
            assert not lost, f"a gap in sample {at}"
        addresses, announced = self.samples[-1]
        ips = [ip for own in addresses.values() for ip in own]
        assert announced == edit.new.ways(ips), "the end state is not the file's"

    def steady(self, edit):
        first, _ = self.samples[0]
        return set.intersection(*(edit.steady(first, later) for later in self.statuses()))

    def statuses(self):
        return {str(addresses): addresses for addresses, _ in self.samples}.values()

    async def check_leftovers(self, edit):
        if edit.pruning is Pruning.ABSENT:
            await self.stop()
            await self.start()
            await self.watch(0)
        _, announced = self.samples[-1]
        assert self.steady(edit) <= announced, "silent beside a leftover object"
        if not self.editor.has_webhooks:
            assert not edit.withdrawn(announced), "a withdrawal waits for the pruning"
        states = self.objects["configurationstates"].values()
        if any(state["status"].get("result") == "Invalid" for state in states):
            self.counts["invalid"] += 1
            answer = await ask_status(SnapshotReader(ApiSource(self.cluster.server)))
            lines = (line for one in answer.details["findings"] for line in one["do"])
            deleted = {line.rpartition("/")[2] for line in lines if "kubectl delete" in line}
            assert deleted & {name for *_, name in edit.pruned}, "status names no leftover"


def deletes_a_pool_late(steps):
    """A documented limit: `plan` deletes first, so it may predict another free address."""
    later = dropwhile(lambda step: isinstance(step, tuple), steps)
    return any(isinstance(step, tuple) and step[0] == "IPAddressPool" for step in later)


def hide_new_addresses(places, before):
    def hide(name, ips):
        return [ip if ip in before[name]["addresses"] else ip_address(ip).version for ip in ips]

    return {name: one | {"addresses": hide(name, one["addresses"])} for name, one in places.items()}


def plural(kind):
    return kind.lower() + "s"


def endpoints(name):
    labels = {"kubernetes.io/service-name": name}
    metadata = {"namespace": "default", "name": name, "labels": labels}
    return {
        "kind": "EndpointSlice",
        "metadata": metadata,
        "ports": [{"port": 8080}],
        "endpoints": [{"nodeName": "n1"}],
    }


async def edit_repeatedly(seed):
    async with bare(()) as cluster:
        site = Site(cluster, seed)
        await site.install()
        for number in range(EDITS):
            edit = site.editor.edit(site.addresses())
            try:
                await site.carry_out(edit)
            except AssertionError as error:
                error.add_note(f"edit {number}: {edit}; it began with {site.samples[0][0]}")
                raise
    return site.counts


@pytest.mark.usefixtures("memory_hosts")
@pytest.mark.parametrize("seed", range(FILES))
def test_an_edit_of_the_file_interrupts_no_address_that_stays(seed, record_property):
    counts = run_programs(edit_repeatedly(seed))
    record_property("counts", dict(counts))
    assert counts["steady"]
