"""An API server in memory, and controllers that each reach it by a connection with faults."""

import asyncio
import functools
import json
from collections import Counter
from contextlib import asynccontextmanager, suppress
from ipaddress import ip_address
from itertools import pairwise
from types import SimpleNamespace
from typing import Any, NamedTuple

import pytest
from tests.fakes.event_recorder import FakeRecorder
from tests.fakes.memory_api import MemoryApi, merge
from tests.fakes.virtual_time import run_virtual

from ferrolb.controller import ControllerOptions
from ferrolb.controller.leader_election import Leadership, fence_services
from ferrolb.controller.leader_election.election import InFlight
from ferrolb.model import ServiceKey
from ferrolb.model.rbac import Program, right_of
from ferrolb.platform.clock import now
from ferrolb.platform.kube import (
    AlreadyExistsError,
    ApiError,
    Cache,
    ForbiddenError,
    Rights,
    StatusWriter,
    decode_service,
)
from ferrolb.platform.telemetry import ControllerMetrics, new_registry

OWN = "metallb-system"
LEASE = "ferrolb-controller"
RECORD = "ferrolb.io/election"
FENCE = "ferrolb.io/fence"

WAY_S = 2**-10
"""What a request takes to the server, and its answer back."""

MOMENT_S = 0.05
"""Enough for a few requests, and much less than any timer of the election."""


def _forbid_spinning(loop):
    """A loop without a pause stops the virtual clock, so that no time-out would end it."""
    read_clock, readings = loop.time, Counter[float]()

    def time():
        at = read_clock()
        readings[at] += 1
        assert readings[at] != 10_000, "the controller loops without a pause"
        return at

    loop.time = time


def in_virtual_time(test):
    """Run an async test. It fails if it waits for ten minutes, or if one of its tasks raises."""

    async def limited(*args, **kwargs):
        loop, tasks, failures = asyncio.get_running_loop(), [], []

        def make_task(loop, coroutine, **options):
            # kept: the garbage collector would destroy the held requests of a crashed controller
            tasks.append(asyncio.Task(coroutine, loop=loop, **options))
            return tasks[-1]

        loop.set_task_factory(make_task)
        loop.set_exception_handler(lambda _, what: failures.append(what))
        _forbid_spinning(loop)
        async with asyncio.timeout(600):
            await test(*args, **kwargs)
        assert not failures, failures

    @functools.wraps(test)
    def run(*args, **kwargs):
        run_virtual(limited(*args, **kwargs))

    return run


def start(coroutine):
    """Run it until the test ends. What it raises fails the test."""
    task = asyncio.create_task(coroutine)
    task.add_done_callback(lambda _: task.cancelled() or task.result())
    return task


async def settle():
    await asyncio.sleep(MOMENT_S)


async def sleep_until(at):
    await asyncio.sleep(at - now())


def about(seconds):
    return pytest.approx(seconds, abs=MOMENT_S)


def gaps(requests):
    """Return the seconds between each request and the next."""
    return [b.at - a.at for a, b in pairwise(requests)]


def named(*names, waiting=False):
    return InFlight(waiting=waiting, services=frozenset(f"default/{name}" for name in names))


def warnings(logs):
    """Return the warnings among captured log lines, without their level."""
    lines = [line for line in logs if line["log_level"] == "warning"]
    return [{key: line[key] for key in line if key != "log_level"} for line in lines]


class Server(MemoryApi):
    """Like a real one, it creates a name only once, and skips a write that changes nothing."""

    def put(self, plural, obj):
        key = obj["metadata"].get("namespace", ""), obj["metadata"].get("name")
        if obj == self.objects[plural].get(key):
            return json.dumps(obj).encode()
        return super().put(plural, obj)

    async def create(self, path, body):
        with suppress(KeyError):
            self.lease(path.rpartition("/")[2], body["metadata"].get("name"))
            raise AlreadyExistsError(path, code=409)
        return await super().create(path, body)

    def lease(self, plural="leases", name=LEASE):
        return self.objects[plural][OWN, name]

    def record(self, plural="leases"):
        return json.loads(self.lease(plural)["metadata"]["annotations"][RECORD])

    def holder(self, plural="leases"):
        return self.record(plural)["holder"]

    def declared(self, plural="leases"):
        """Return the Services that a successor would fence."""
        stored = self.record(plural)["in_flight"]
        return InFlight(**stored | {"services": frozenset(stored["services"])})

    def edit_lease(self, change, plural="leases"):
        self.put(plural, merge(self.lease(plural), change))

    def delete_lease(self, plural="leases"):
        self.remove(plural, (OWN, LEASE))

    def leave_lease(self, in_flight):
        """Store the Lease as a leader has released it."""
        stored = {"all": in_flight.all, "waiting": in_flight.waiting}
        record = {"in_flight": stored | {"services": sorted(in_flight.services)}}
        metadata = {"namespace": OWN, "name": LEASE, "annotations": {RECORD: json.dumps(record)}}
        self.put("leases", {"metadata": metadata})

    def add_service(self, name, *ips, annotations=None, **spec):
        usual = {"type": "LoadBalancer", "clusterIP": "10.96.0.9", "ports": [{"port": 80}]}
        obj = {
            "metadata": {"namespace": "default", "name": name, "annotations": annotations or {}},
            "spec": usual | spec,
            "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}},
        }
        return decode_service(self.put("services", obj))

    def addresses(self):
        """Return the addresses of each Service, by its name."""
        return {
            name: [entry["ip"] for entry in obj["status"]["loadBalancer"].get("ingress", [])]
            for (_, name), obj in self.objects["services"].items()
        }

    def fenced(self):
        """Return the names of the Services that carry a fence."""
        services = self.objects["services"].items()
        return {name for (_, name), obj in services if FENCE in obj["metadata"]["annotations"]}


class Request(NamedTuple):
    at: float
    verb: str
    plural: str
    name: str
    is_fence: bool


def is_service_write(request):
    return (request.verb, request.plural) == ("patch", "services")


def never(_request):
    return False


def always(_request):
    return True


class Link:
    """One controller's `ApiClient`. A request arrives even if its sender has given up or died."""

    def __init__(self, api, *, forbidden=()):
        self.api = api
        self.requests: list[Request] = []
        self.forbidden = set(forbidden)
        """Plurals, or pairs of verb and plural, that the roles do not allow."""
        self.fails = lambda request: None
        """Returns the error with which the server answers, if any."""
        self.holds = never
        """Chooses the requests that stay on their way until `deliver`."""
        self.answer_s = WAY_S
        self.shows_changes = True
        """False: watches stay open, but bring nothing."""
        self._held = []
        self._has_held = asyncio.Event()

    def __getattr__(self, name):
        return getattr(self.api, name)

    def sent(self, *verbs, to="leases", since=0.0):
        """Return the requests with these verbs; without any, all but lists and watches."""
        verbs = verbs or ("get", "create", "update", "patch")
        return [r for r in self.requests if r.verb in verbs and r.plural == to and r.at >= since]

    def verbs(self, *, to="leases", since=0.0):
        return [request.verb for request in self.sent(to=to, since=since)]

    async def deliver(self):
        """Let the held requests arrive, and hold no more; return each with its status code."""
        held, self._held, self.holds = self._held, [], never
        answers = []
        for request, gate, arrival in held:
            gate.set()
            answer = await arrival
            answers.append((request, answer.code if isinstance(answer, ApiError) else 200))
        return answers

    async def until_held(self):
        """Return as soon as the next request is held."""
        self._has_held.clear()
        await self._has_held.wait()

    async def get(self, path):
        return await self._send("get", path, lambda: self.api.get(path))

    async def list_page(self, path, options=None):
        return await self._send("list", path, lambda: self.api.list_page(path, options))

    async def create(self, path, body):
        return await self._send("create", path, lambda: self.api.create(path, body))

    async def update(self, path, body, **_):
        return await self._send("update", path, lambda: self.api.update(path, body))

    async def patch(self, path, body, **_):
        is_fence = "/services/" in path and bool(body["metadata"].get("annotations", {}).get(FENCE))
        return await self._send("patch", path, lambda: self.api.patch(path, body), is_fence)

    @asynccontextmanager
    async def stream_watch(self, path, options):
        await self._send("watch", path, lambda: asyncio.sleep(0))
        async with self.api.stream_watch(path, options) as lines:
            yield _Shown(self, lines)

    async def _send(self, verb, path, serve, is_fence=False):
        method = {"create": "POST", "update": "PUT", "patch": "PATCH"}.get(verb, "GET")
        right: Any = right_of(method, path, {"watch": "true"} if verb == "watch" else {})
        request = Request(now(), verb, right.resource.partition("/")[0], right.name, is_fence)
        self.requests.append(request)
        assert len(self.requests) < 1000, "the controller repeats a request without a pause"
        error = self.fails(request)
        if self.forbidden & {request.plural, (verb, request.plural)}:
            error = ForbiddenError(f"no {request.plural}", code=403)
            error.right = right
        gate = asyncio.Event() if self.holds(request) else None

        async def arrive():
            await (asyncio.sleep(WAY_S) if gate is None else gate.wait())
            try:
                return error or await serve()
            except ApiError as refusal:
                return refusal

        arrival, answer_s = asyncio.create_task(arrive()), self.answer_s
        if gate is not None:
            self._held.append((request, gate, arrival))
            self._has_held.set()
        answer = await asyncio.shield(arrival)
        await asyncio.sleep(answer_s)
        if isinstance(answer, ApiError):
            raise answer
        return answer


class _Shown:
    """The lines of a watch, without those that its connection loses."""

    def __init__(self, link, lines):
        self._link, self._lines = link, lines

    def __aiter__(self):
        return self

    async def __anext__(self):
        while True:
            line = await anext(self._lines)
            if self._link.shows_changes:
                return line


class Replica:
    """The election of one controller; the test takes the place of its assigner."""

    def __init__(self, api, name, *, forbidden=(), identity="", **options):
        self.identity = identity or f"{name}_net-1"
        self.link: Any = Link(api, forbidden=forbidden)
        self.recorder: Any = FakeRecorder()
        self.rights = Rights(Program.CONTROLLER)
        self.services = Cache[Any]()
        self._registry = new_registry()
        metrics = ControllerMetrics(self._registry)
        self._writer = StatusWriter(self.link, metrics=metrics)
        self.leadership = Leadership(
            self.link,
            ControllerOptions(namespace=OWN, **options),
            self.identity,
            metrics=metrics,
            recorder=self.recorder,
            rights=self.rights,
        )
        self.task = start(self.leadership.run())

    @property
    def term(self) -> Any:
        return self.leadership.term

    def metric(self, name):
        return self._registry.get_sample_value(f"ferrolb_{name}")

    async def elected(self):
        """Wait until it is the leader, and return the time."""
        await self.leadership.wait_for_term()
        return now()

    async def may_write(self):
        """Return whether a write would be sent now, or in a moment."""
        with suppress(ApiError, TimeoutError):
            async with asyncio.timeout(MOMENT_S):
                return self.term is not None and await self.term.permit() is None
        return False

    async def list_services(self):
        await self.elected()
        self.services = Cache[Any]()
        for obj in self.link.api.objects["services"].values():
            self.services.put(decode_service(json.dumps(obj).encode()))

    async def fence(self, lb_class=""):
        return await fence_services(self.term, self.services, self._writer, lb_class=lb_class)

    async def lead(self, lb_class=""):
        """Do what a new leader does before it assigns; return how many Services it fenced."""
        await self.list_services()
        return await self.fence(lb_class)

    async def write(self, name, *ips, is_changed=True):
        """Give a Service these addresses; return the error, if any."""
        key, addresses = ServiceKey("default", name), [ip_address(ip) for ip in ips]
        obj: Any = self.services.get(key)
        outcome = SimpleNamespace(key=key, is_changed=is_changed, addresses=addresses)
        try:
            async with self.term.writing(obj, outcome):
                self.services.put_written(await self._writer.write_service(obj, addresses, None))
        except ApiError as error:
            return error
        return None

    async def stop(self):
        """As at SIGTERM."""
        self.task.cancel()
        await asyncio.wait([self.task])

    def crash(self):
        """Send nothing more that arrives."""
        self.link.holds = always
        self.task.cancel()


async def leader_of(api, name="a", **options):
    """Return a controller that has become the leader, and has fenced what it had to."""
    replica = Replica(api, name, **options)
    await replica.lead()
    await settle()
    return replica


async def standby_of(api, name="b", **options):
    replica = Replica(api, name, **options)
    await settle()
    assert replica.term is None
    return replica
