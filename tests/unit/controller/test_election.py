"""Candidates on one Lease, in virtual time: late answers, outages and other programs' edits."""

import asyncio
import json
import random
from contextlib import suppress
from types import SimpleNamespace
from typing import Any, override

import pytest
from click.testing import CliRunner
from tests.fakes.virtual_time import run_virtual
from tests.support.repetitions import examples

from ferrolb.cli.controller import command
from ferrolb.controller.leader_election.candidate import Candidate
from ferrolb.controller.leader_election.election import InFlight, LeaderElection, LeaseRecord
from ferrolb.controller.leader_election.fence import PATIENCE_S, fence_services
from ferrolb.controller.leader_election.lease_store import LeaseStore
from ferrolb.controller.leader_election.term import MAX_NAMED, Term
from ferrolb.model import ServiceKey
from ferrolb.platform.kube import (
    LEASES,
    SECRETS,
    AlreadyExistsError,
    Cache,
    ConflictError,
    ForbiddenError,
    NotFoundError,
    ServerError,
    decode_service,
)

BOTH = pytest.mark.parametrize("resource", [LEASES, SECRETS], ids=["lease", "secret"])


class Server:
    def __init__(self, resource=LEASES):
        self.resource = resource
        self.obj: Any = None
        self.version = 0
        self.watchers = []
        self.terms: list[Term] = []

    def store(self, obj):
        self.obj, self.version = obj, self.version + 1
        if obj:
            obj["metadata"]["resourceVersion"] = str(self.version)
        for watcher in self.watchers:
            watcher(str(self.version) if obj else "")

    def answer(self, body):
        version = body and body["metadata"].get("resourceVersion")
        if body and not version and self.obj:
            return AlreadyExistsError("exists")
        if (version or not body) and not self.obj:
            return NotFoundError("absent")
        if version and version != str(self.version):
            return ConflictError("changed")
        if body:
            self.store(body)
        return json.dumps(self.obj).encode()


class Replica(LeaseStore):
    """A candidate with its network: a request arrives even if its sender has given up."""

    def __init__(self, server, name, delay=lambda: 0.001):
        client: Any = SimpleNamespace(get=self.send, create=self.send, update=self.send)
        super().__init__(client, server.resource, namespace="n", name="l")
        self.server, self.delay = server, delay
        self.candidate = Candidate(self, f"{name}_x-1", duration_s=15, on_step=self.on_step)
        self.task = asyncio.create_task(self.candidate.run())

    @property
    def term(self) -> Any:
        return self.candidate.term

    def on_step(self):
        if self.term and self.term not in self.server.terms:
            self.server.terms.append(self.term)
            self.term.on_fenced(Cache())

    @override
    async def watch(self, on_version):
        later = asyncio.get_running_loop().call_later
        self.server.watchers.append(lambda version: later(self.delay(), on_version, version))

    async def send(self, _path, body=None):
        loop = asyncio.get_running_loop()
        result = loop.create_future()
        loop.call_later(self.delay(), lambda: result.set_result(self.server.answer(body)))
        answer = await asyncio.shield(result)
        await asyncio.sleep(self.delay())
        if isinstance(answer, Exception):
            raise answer
        return answer


async def leader_and_standby(server):
    leader = Replica(server, "a")
    await asyncio.sleep(1)
    standby = Replica(server, "b")
    await asyncio.sleep(100)
    assert server.terms == [leader.term]
    return leader, standby


def edit(server, rng):
    specs = [
        {"holderIdentity": rng.choice(["", "other", "a_x-1", "b_x-1"])},
        {"renewTime": rng.choice(["1999", "2999"]) + "-01-01T00:00:00.000000Z"},
        {"leaseDurationSeconds": rng.choice([1, 10**9])},
        {"leaseTransitions": 0},
    ]
    obj = server.obj or {"metadata": {}}
    edits = [None, {**obj, "metadata": {}}]
    edits += [{**obj, "spec": obj.get("spec", {}) | spec} for spec in specs]
    server.store(rng.choice(edits))


@pytest.mark.rule("HA-3")
@BOTH
@pytest.mark.parametrize("seed", range(examples(15)))
def test_no_leader_writes_after_the_next_has_begun(resource, seed):
    rng, server, slow = random.Random(seed), Server(resource), set[str]()

    def delay(name):
        return lambda: rng.choice([0.01, 1, 4, 9, 30]) if name in slow else 0.01

    async def write(replica):
        while True:
            await asyncio.sleep(rng.uniform(0, 2))
            if term := replica.term:
                with suppress(ConflictError):
                    await term.permit()
                    assert term is server.terms[-1]

    async def main():
        replicas = [Replica(server, name, delay(name)) for name in "abc"]
        async with asyncio.TaskGroup() as group:
            writers = [group.create_task(write(one)) for one in replicas]
            for _ in range(30):
                await asyncio.sleep(rng.uniform(1, 40))
                slow.symmetric_difference_update(rng.choice("abc"))
                if rng.random() < 0.4:
                    edit(server, rng)
            slow.clear()
            await asyncio.sleep(400)
            for writer in writers:
                writer.cancel()
        assert sum(one.candidate.is_leading for one in replicas) == 1
        assert not any(one.task.done() for one in replicas)

    run_virtual(main())


@pytest.mark.rule("HA-2")
@pytest.mark.parametrize(("resource", "limit_s"), [(LEASES, 15.1), (SECRETS, 17.1)])
@pytest.mark.parametrize("is_crash", [False, True])
def test_takeover_times(resource, limit_s, is_crash):
    async def main():
        leader, standby = await leader_and_standby(Server(resource))
        if is_crash:
            leader.delay = lambda: 1e6
        leader.task.cancel()
        await asyncio.sleep(limit_s if is_crash else 0.1)
        assert standby.term.inherited == InFlight(waiting=is_crash)

    run_virtual(main())


@pytest.mark.rule("HA-3")
def test_a_late_answer_does_not_extend_the_lease():
    election = LeaderElection("a", duration_s=15)
    election.on_written(LeaseRecord(holder="a", version="1"), sent_at=0, now=9)
    assert election.is_active(now=9.9)
    assert not election.is_active(now=10)


@pytest.mark.rule("HA-3")
def test_another_holder_is_seen_although_a_restore_gave_its_lease_the_same_version():
    election = LeaderElection("a", duration_s=15)
    election.on_written(LeaseRecord(holder="a", version="7"), sent_at=0, now=0)
    election.on_read(LeaseRecord(holder="b", term=1, version="7"), now=1)
    assert not election.is_active(now=1)
    assert election.propose(now=15.9) is None


def test_an_outage_pauses_a_single_leader_without_ending_its_term():
    async def main():
        leader = Replica(Server(), "a")
        await asyncio.sleep(1)
        leader.delay = lambda: 1e6
        await asyncio.sleep(10)
        write = asyncio.create_task(leader.term.permit())
        await asyncio.sleep(100)
        assert not write.done()
        leader.delay = lambda: 0.001
        await asyncio.wait_for(write, 15)

    run_virtual(main())


@pytest.mark.rule("C-2")
def test_a_single_idle_controller_does_not_write_the_secret_again():
    async def main():
        leader = Replica(Server(SECRETS), "a")
        await asyncio.sleep(600)
        assert (leader.server.version, leader.candidate.is_leading) == (1, True)
        await asyncio.wait_for(leader.term.permit(), 0.1)

    run_virtual(main())


def assigned(name):
    status = {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}
    obj = {"metadata": {"namespace": "n", "name": name}, "spec": {"type": "LoadBalancer"}}
    return decode_service(json.dumps(obj | {"status": status}).encode())


@pytest.mark.parametrize(
    ("count", "inherited"),
    [(1, InFlight(services=frozenset({"n/0"}))), (MAX_NAMED + 1, InFlight(all=True))],
)
def test_unanswered_writes_are_handed_to_the_successor(count, inherited):
    async def main():
        leader, standby = await leader_and_standby(Server())
        services = Cache[Any]()
        leader.term.on_fenced(services)
        for name in map(str, range(count)):
            services.put(assigned(name))
            removal = SimpleNamespace(key=ServiceKey("n", name), is_changed=True, addresses=())
            with suppress(TimeoutError):
                async with leader.term.writing(assigned(name), removal):
                    raise TimeoutError
        leader.task.cancel()
        await asyncio.sleep(1)
        assert standby.term.inherited == inherited

    run_virtual(main())


def test_a_leader_that_ends_before_its_fence_passes_on_what_it_inherited():
    inherited = InFlight(services=frozenset({"n/web"}))
    term = Term(LeaderElection("a", duration_s=15), inherited=inherited)
    term.end()
    assert term.in_flight() == inherited


@pytest.mark.parametrize(("error", "limit_s"), [(ForbiddenError, 1), (ServerError, PATIENCE_S + 1)])
def test_a_service_that_cannot_be_fenced_does_not_stop_the_leader(error, limit_s):
    async def write_fence(_obj, _token):
        raise error("denied by a webhook")

    async def main():
        term, services = Term(), Cache[Any]()
        term.inherited = InFlight(all=True)
        services.put(assigned("web"))
        writer: Any = SimpleNamespace(write_fence=write_fence)
        await asyncio.wait_for(fence_services(term, services, writer, lb_class=""), limit_s)

    run_virtual(main())


@pytest.mark.parametrize("text", ["0", "6m", "1.5", "301s", ""])
def test_a_bad_lease_duration_is_rejected(text):
    result = CliRunner().invoke(command, ["-leader-elect", f"-leader-elect-lease-duration={text}"])
    assert result.exit_code == 2
    assert "1 to 300 whole seconds" in result.output
