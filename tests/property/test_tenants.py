"""Services, pools and namespaces come, go and are restored in any order, and controllers restart.

No Service may leave its pool or get another team's address, and `plan`, `explain` and the observer
must agree with the controller. A team's pool is often full, and other writers interfere with the
record: a server-side apply, an operator that removes it, and a policy that refuses it.

`FERROLB_TENANT_SEEDS=1000:2000` chooses other seeds.
"""

import asyncio
import os
from collections import Counter
from random import Random

import pytest
from tests.fakes.memory_api import merge
from tests.programs import asking
from tests.programs.cluster import bare, run_programs
from tests.programs.objects import plural_of
from tests.property.tenancy import (
    NAMESPACES,
    POOL_OF,
    POOLS,
    PREFIXES,
    RECORD,
    Judge,
    annotation,
    is_waiting,
    key_of,
    named_pool,
    shown,
)
from tests.support.cluster import service
from tests.support.observing import Observed
from tests.support.repetitions import amount

from ferrolb.diagnostics.collect import Intent
from ferrolb.diagnostics.plan import Target
from ferrolb.platform.kube import InvalidError

STEPS = 12
SETTLE_S = 10
"""A pool's deletion takes effect after 7 s, and a fallback after 2 s."""
KEYS = [(namespace, name) for namespace in NAMESPACES for name in "abc"]
WRITERS = ("apply", "operator", "policy")
APPLIED = [{"manager": "helm", "fieldsV1": {"f:metadata": {"f:annotations": {f"f:{RECORD}": {}}}}}]
_SEEDS = os.environ.get("FERROLB_TENANT_SEEDS") or f"0:{amount(12, long=300)}"
_FOUND = (20439, 20718)
"""Seeds that have found a fault: `plan` deleted several pools one after the other."""


def namespace(name, *, is_labelled=True):
    metadata = {"name": name, "labels": {"team": name if is_labelled else "none"}}
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}


def any_service(rng, key, *, sharing):
    named = rng.choice([None, None, None, None, "internal", "internal", "public", "nowhere"])
    annotations = {f"{rng.choice(PREFIXES)}/address-pool": named} if named else {}
    if rng.random() < sharing:
        annotations[f"{rng.choice(PREFIXES)}/allow-shared-ip"] = "common"
    is_dual = rng.random() < 0.25
    made = service(
        key[1],
        annotations=annotations,
        ports=[{"port": 80 + KEYS.index(key), "protocol": "TCP"}],
        clusterIPs=["10.96.0.1", "fd96::1"][: 1 + is_dual],
        ipFamilies=["IPv4", "IPv6"][: 1 + is_dual],
        ipFamilyPolicy="RequireDualStack" if is_dual else "SingleStack",
    )
    return merge(made, {"metadata": {"namespace": key[0]}})


def backup_of(obj):
    metadata = {field: obj["metadata"][field] for field in ("namespace", "name", "annotations")}
    return {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": obj["spec"]}


class Story:
    """Random steps, each with time to settle."""

    def __init__(self, cluster, seed):
        self.cluster, self.server, self.rng = cluster, cluster.server, Random(seed)
        self.judge = Judge(self.server)
        sharing = self.rng.choice([0.15, 0.5])
        self.manifests = {key: any_service(self.rng, key, sharing=sharing) for key in KEYS}
        self.writers = {key: self.rng.choice([*[None] * 6, *WRITERS]) for key in KEYS}
        self.judge.unrecorded = {key for key in KEYS if self.writers[key] in ("operator", "policy")}
        self.removals = Counter()
        self.server._watches["services"].append(self._operate)
        self.backups = {}
        self.recreated = self.judge.recreated
        self.told, self.unpredictable = [], []
        self.observer = Observed("controller")
        for plural in ("services", "ipaddresspools", "namespaces"):
            self.server._watches[plural].append(self._observe)
        self._patch, self._one_at_a_time = self.server.patch, asyncio.Lock()
        self.server.patch = self._patch_in_order

    async def _patch_in_order(self, path, body, **keywords):
        """The observer expects what MetalLB gives it: writes in the order of their decisions."""
        key = tuple(path.split("/")[4:7:2])
        if "/services/" in path and self.writers[key] == "policy" and annotation(body, RECORD):
            raise InvalidError("annotation is not on the list", code=422)
        async with self._one_at_a_time:
            return await self._patch(path, body, **keywords)

    def _operate(self, _version, _old, new):
        if new and self.writers[key_of(new)] == "operator" and annotation(new, RECORD):
            asyncio.get_running_loop().call_later(0.3, self._remove_record, key_of(new))

    def _remove_record(self, key):
        obj = self.judge.services.get(key)
        if obj and annotation(obj, RECORD):
            self.removals[key, *shown(obj)] += 1
            self.server.put("services", merge(obj, {"metadata": {"annotations": {RECORD: None}}}))

    def _observe(self, _version, old, new):
        if new is None:
            self.observer.delete(old)
        else:
            self.observer.put(new)

    async def sleep(self, seconds):
        for _ in range(seconds):
            await asyncio.sleep(1)
            self.observer.wait(1)

    def some(self, choices, most):
        return self.rng.sample(sorted(choices), min(len(choices), self.rng.randint(1, most)))

    def absent(self):
        namespaces = {name for _, name in self.server.objects["namespaces"]}
        return [key for key in KEYS if key not in self.judge.services and key[0] in namespaces]

    # the steps

    async def create(self):
        await self.change(applied=[self.new(key) for key in self.some(self.absent(), 4)])

    def new(self, key):
        """Return a backup of the Service, or its manifest, at times with somebody's record."""
        if key in self.backups and self.rng.random() < 0.6:
            return self.backups.pop(key)
        self.backups.pop(key, None)
        if last := self.judge.last.pop(key, None):
            self.recreated[key] = last.ips
        record = self.rng.choice([*[None] * 6, *self.rng.sample(sorted(POOL_OF), 2), "1.2,,x"])
        metadata = {"annotations": {RECORD: record}}
        if self.writers[key] == "apply":
            metadata = {"annotations": {RECORD: record or "10.9.0.1"}, "managedFields": APPLIED}
        elif self.writers[key]:
            metadata = {}
        return merge(self.manifests[key], {"metadata": metadata})

    async def delete(self):
        await self.change(
            deleted=[self.judge.services[key] for key in self.some(self.judge.services, 2)]
        )

    async def change_type(self):
        for key in self.some(self.judge.services, 1):
            obj = self.judge.services[key]
            kind = "ClusterIP" if obj["spec"]["type"] == "LoadBalancer" else "LoadBalancer"
            kept = {"managedFields": obj["metadata"].get("managedFields")}
            edit = {"metadata": kept, "spec": {"type": kind}}
            await self.change(applied=[merge(backup_of(obj), edit)])

    async def relabel_team(self):
        if team := self.server.objects["namespaces"].get(("", "shop")):
            is_labelled = team["metadata"]["labels"]["team"] != "shop"
            await self.change(applied=[namespace("shop", is_labelled=is_labelled)])

    async def delete_pools(self):
        named = self.judge.pools.intersection(map(named_pool, self.judge.services.values()))
        names = self.some(named, 1) if self.rng.random() < 0.5 else self.some(self.judge.pools, 6)
        await self.change(deleted=[POOLS[name] for name in names])

    async def apply_file(self):
        """Apply missing pools, mixed with Services that name one of them."""
        pools = self.some(POOLS.keys() - self.judge.pools, 8)
        keys = [key for key in self.absent() if named_pool(self.manifests[key]) in pools]
        applied = [*(POOLS[name] for name in pools), *map(self.new, keys[:1])]
        self.rng.shuffle(applied)
        await self.change(applied=applied)

    async def delete_or_restore_namespace(self):
        name = self.rng.choice(NAMESPACES)
        if ("", name) in self.server.objects["namespaces"]:
            inside = [obj for key, obj in self.judge.services.items() if key[0] == name]
            await self.change(deleted=[*inside, namespace(name)])
        else:
            await self.change(applied=[namespace(name)])
            keys = [key for key in sorted(self.backups) if key[0] == name]
            await self.change(applied=[self.backups.pop(key) for key in keys])

    async def restart(self):
        self.told.append("restart")
        served = {key: obj for key, obj in self.judge.services.items() if shown(obj)}
        await self.cluster.stop("c1")
        self.cluster.start("c1")
        await self.sleep(4)
        recorded = served.keys() - self.judge.unrecorded
        if any(self.judge.services[key] != served[key] for key in recorded):
            self.judge.faults.append("restart: a Service with an address is written")

    # what each step is checked for

    async def change(self, *, applied=(), deleted=()):
        if not (applied or deleted):
            return
        self.told.append(
            [("+", *key_of(obj)) for obj in applied] + [("-", *key_of(obj)) for obj in deleted]
        )
        judge = self.judge
        expected = await self.planned(applied, deleted)
        judge.promised = {obj["metadata"]["name"] for obj in applied if obj in POOLS.values()}
        judge.waiting = {key for key, obj in judge.services.items() if is_waiting(obj)}
        is_remembered = any(
            map(self.is_remembered, (*applied, *map(judge.services.get, judge.waiting)))
        )
        before, began = {key: shown(obj) for key, obj in judge.services.items()}, self.observer.now
        for obj in deleted:
            if obj["kind"] == "Service":
                self.backups[key_of(obj)] = backup_of(obj)
            self.server.remove(plural_of(obj["kind"]), key_of(obj))
        for obj in applied:
            self.server.put(plural_of(obj["kind"]), obj)
            await asyncio.sleep(0.1)
        self.removals.clear()
        await self.sleep(SETTLE_S)
        judge.check_at_rest()
        judge.faults += (f"fight: {one}" for one, count in self.removals.items() if count > 2)
        self.told.append({"/".join(key): shown(obj) for key, obj in judge.services.items()})
        actual = {"/".join(key): shown(obj) for key, obj in judge.services.items() if shown(obj)}
        left = [key for key, ips in before.items() if ips and ips != shown(judge.services.get(key))]
        # who gets which then depends on the timing of watches and of the answers to writes
        is_race = left and judge.waiting and len(left) + len(judge.waiting) > 2
        if is_race or is_remembered:
            self.unpredictable.append((began, self.observer.now))
        elif actual != expected:
            judge.faults.append(f"plan: {expected}, but {actual}")

    def is_remembered(self, obj):
        """Return whether a Service's address may depend on what only the controller remembers."""
        key = key_of(obj)
        if key in self.judge.last or key in self.recreated:
            is_marked = len(obj.get("status", {}).get("conditions", ())) > 1
            if self.writers[key] or (self.judge.has_had_team_pool(key) and not is_marked):
                return True
        return key_of(obj) in self.recreated and (
            key_of(obj)[0] == "shop"
            or named_pool(obj) not in (None, *self.judge.pools)
            or "allow-shared-ip" in str(obj)
            or any(
                self.judge.latest_holder[ip] != key_of(obj) for ip in self.recreated[key_of(obj)]
            )
        )

    async def planned(self, applied, deleted):
        targets = [Target(obj["kind"], *key_of(obj)) for obj in deleted]
        answer = await asking.plan(self.cluster, Intent(applied=applied, deleted=targets))
        found = {"/".join(key): shown(obj) for key, obj in self.judge.services.items()}
        found |= {one["service"]: one["then"]["addresses"] for one in answer.details["changes"]}
        return {name: ips for name, ips in found.items() if ips}

    async def check_explain(self):
        waiting = [key for key, obj in self.judge.services.items() if is_waiting(obj)]
        for key in self.some(waiting, 1):
            obj = self.judge.services[key]
            answer = await asking.explain(self.cluster, f"Service {'/'.join(key)}")
            condition = obj["status"]["conditions"][0]
            is_named = not self.judge.has_lost_pool(obj) or named_pool(obj) in asking.text_of(
                answer
            )
            is_lost = all(
                (answer.code == code) == (condition["reason"] == code)
                for code in ("poolDeleted", "ownPoolLost")
            )
            if answer.code == "notAssignedYet" or not (is_named and is_lost):
                self.judge.faults.append(f"explain: {answer.verdict}, but {condition['reason']}")

    async def tell(self):
        for name in NAMESPACES:
            self.server.put("namespaces", namespace(name))
        for name in self.some(POOLS, 6) if self.rng.random() < 0.6 else ():
            self.server.put("ipaddresspools", POOLS[name])
        self.cluster.start("c1")
        await self.sleep(SETTLE_S)
        steps = {
            self.create: 5,
            self.delete: 3,
            self.change_type: 2,
            self.delete_pools: 2,
            self.apply_file: 3,
            self.delete_or_restore_namespace: 1,
            self.relabel_team: 1,
            self.restart: 2,
        }
        for step in [self.create, *self.rng.choices([*steps], [*steps.values()], k=STEPS)]:
            await step()
            if step == self.delete_pools:
                await self.check_explain()
        await self.check_explain()
        self.observer.wait(15)
        self.judge.faults += (
            f"observer: {one}"
            for one in self.observer.ledger.differences()
            if not any(began <= one.since <= ended for began, ended in self.unpredictable)
        )


async def faults_of(seed):
    container = {"image": "ferrolb", "args": []}
    controller = {
        "metadata": {"labels": {"component": "controller"}},
        "spec": {"containers": [container]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    }
    async with bare((), {"Pod c1": controller}) as cluster:
        story = Story(cluster, seed)
        await story.tell()
    return "\n".join(map(str, [*story.judge.faults, *story.told])) if story.judge.faults else ""


@pytest.mark.rule("REQ-10", "PLAN-1", "OBS-1")
@pytest.mark.usefixtures("memory_hosts")
@pytest.mark.parametrize("seed", sorted({*range(*map(int, _SEEDS.split(":"))), *_FOUND}))
def test_no_service_leaves_its_pool_or_gets_another_teams_address(seed):
    if faults := run_programs(faults_of(seed)):
        pytest.fail(faults, pytrace=False)
