"""Adds to `memory_api` what a real server has: generations, events, outages and refusals."""

import asyncio
from contextlib import asynccontextmanager
from functools import reduce

from msgspec.json import decode, encode
from tests.fakes.memory_api import MemoryApi, merge

from ferrolb.model.rbac import right_of
from ferrolb.platform import clock
from ferrolb.platform.kube import (
    AlreadyExistsError,
    ForbiddenError,
    InvalidError,
    NotFoundError,
    PatchType,
    UnreachableError,
)

EXPIRED = encode({"type": "ERROR", "object": {"code": 410, "reason": "Expired"}})


class Server(MemoryApi):
    def __init__(self):
        super().__init__()
        self.events = []
        """Each occurrence, as "Kind name type reason: message"."""
        self.stores_events = False
        """Whether Events can also be read as objects, as the commands read them."""
        self.undefined = set()
        """The plurals whose CRD is missing."""
        self._event_lines = {}
        self._applied = {}

    def put(self, plural, obj):
        key = obj["metadata"].get("namespace", ""), obj["metadata"].get("name")
        old = self.objects[plural].get(key, {"metadata": {"generation": 0}})
        generation = old["metadata"]["generation"] + (old.get("spec") != obj.get("spec"))
        return super().put(plural, merge(obj, {"metadata": {"generation": generation}}))

    async def create(self, path, body):
        plural = path.rpartition("/")[2]
        name = body["metadata"].get("name")
        if plural == "events":
            about = body["involvedObject"]
            line = "{kind} {name} ".format(**about) + "{type} {reason}: {message}".format(**body)
            self._event_lines[name] = line
            self.events.append(line)
            if self.stores_events:
                self.put("events", body)
        elif any(name == known for _, known in self.objects[plural]):
            raise AlreadyExistsError(path, code=409)
        return await super().create(path, body)

    async def patch(self, path, body, *, content_type=None, params=None, **_):
        if "/events/" in path:
            self.events.append(self._event_lines[path.rpartition("/")[2]])
            if self.stores_events:
                self.put("events", merge(self._find(path)[1], body))
        elif content_type is PatchType.JSON:
            body = _with_additions(decode(await self.get(path)), decode(body))
        elif content_type is PatchType.APPLY and "/configurationstates/" in path:
            by_manager = self._applied.setdefault(self._find(path)[1]["metadata"]["uid"], {})
            by_manager[params["fieldManager"]] = body["status"]["conditions"]
            body = {"status": {"conditions": [one for own in by_manager.values() for one in own]}}
        return await super().patch(path, body)


def _with_additions(obj, steps):
    for step in steps:
        *way, name = step["path"].split("/")[1:]
        parent = reduce(lambda part, key: part[int(key) if key.isdigit() else key], way, obj)
        if step["op"] == "add":
            parent[name] = step["value"]
        elif (step["op"], step["value"]) != ("test", parent.get(name)):
            raise InvalidError(f"this step fails: {step}", code=422)
    return obj


class Access:
    """One host's way to the server, and its roles."""

    def __init__(self, server):
        self.server = server
        self.is_cut = False
        self.reconnections = 0
        self.forbidden = set()
        """Resources such as "leases", or single rights such as "create secrets"."""
        self.requests = []
        """When each was made, and the right that it needs."""
        self.stalled = set()
        self.watches = {}
        """The plural of each open watch, by its queue."""

    def cut(self):
        self.is_cut = True
        self.reconnections += 1
        for queue in self.watches:
            queue.put_nowait(None)

    def mend(self):
        self.is_cut = False

    def expire(self, plural):
        for queue, watched in self.watches.items():
            if watched == plural:
                queue.put_nowait(EXPIRED)

    def stall(self, plural):
        """Let the open watches of a kind bring no more changes."""
        self.stalled |= {queue for queue, watched in self.watches.items() if watched == plural}

    def allows(self, verb, resource):
        return self.forbidden.isdisjoint({resource, f"{verb} {resource}"})


class Client:
    """Has the methods of `ApiClient`."""

    server = "memory"
    server_time = None
    has_silent_connection = False
    settings = MemoryApi.settings

    def __init__(self, access, rights):
        self._access = access
        self._server = access.server
        self._rights = rights

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        pass

    def count_reconnections(self):
        return self._access.reconnections

    def _admit(self, method, path, **query):
        right = right_of(method, path, query)
        self._access.requests.append((clock.now(), f"{right.verb} {right.resource}"))
        if self._access.is_cut:
            raise UnreachableError("connection refused")
        if right.resource in self._server.undefined:
            raise NotFoundError(path, code=404)
        if not self._access.allows(right.verb, right.resource):
            error = ForbiddenError(path, code=403)
            error.right = right
            if self._rights:
                self._rights.on_refused(right)
            raise error
        if self._rights:
            self._rights.on_granted(method, path + ("?watch=true" if query else ""))

    async def get(self, path):
        self._admit("GET", path)
        return await self._server.get(path)

    async def list_page(self, path, options=None):
        self._admit("GET", path)
        return await self._server.list_page(path, options)

    async def create(self, path, body):
        self._admit("POST", path)
        if path.endswith("/selfsubjectaccessreviews"):
            asked = body["spec"]["resourceAttributes"]
            resource = "/".join(filter(None, (asked["resource"], asked.get("subresource"))))
            is_allowed = self._access.allows(asked["verb"], resource)
            return encode({"status": {"allowed": is_allowed}})
        return await self._server.create(path, body)

    async def update(self, path, body, **_):
        self._admit("PUT", path)
        return await self._server.update(path, body)

    async def patch(self, path, body, **options):
        self._admit("PATCH", path)
        return await self._server.patch(path, body, **options)

    async def delete(self, path, **options):
        self._admit("DELETE", path)
        return await self._server.delete(path, **options)

    @asynccontextmanager
    async def stream_watch(self, path, options):
        self._admit("GET", path, watch="true")
        queue = asyncio.Queue()

        async def lines():
            while line := await queue.get():
                if queue not in self._access.stalled:
                    yield line
            raise UnreachableError("connection reset")

        self._access.watches[queue] = path.rpartition("/")[2]
        try:
            with self._server.watching(path, options, queue.put_nowait):
                yield lines()
        finally:
            del self._access.watches[queue]
