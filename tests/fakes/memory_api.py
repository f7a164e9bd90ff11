"""An API server in memory with the methods of `ApiClient`, for whole programs in virtual time."""

import asyncio
from collections import Counter, defaultdict
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime
from functools import reduce

from msgspec.json import decode, encode

from ferrolb.platform.kube import ClientSettings, ConflictError, ListOptions, NotFoundError

WRITE_S = 2**-10
"""Until a write to a Service takes effect. Other requests take no time."""


def merge(old, patch):
    if not isinstance(patch, dict):
        return patch
    old = old if isinstance(old, dict) else {}
    kept = {name: value for name, value in old.items() if name not in patch}
    return kept | {k: merge(old.get(k), v) for k, v in patch.items() if v is not None}


def _without(value, names):
    if isinstance(value, dict):
        return {key: _without(one, names) for key, one in value.items() if key not in names}
    return [_without(one, names) for one in value] if isinstance(value, list) else value


def _parse(path):
    parts = path.split("/")[3 if path.startswith("/api/") else 4 :]
    is_namespaced = parts[0] == "namespaces" and len(parts) > 2
    namespace, rest = (parts[1], parts[2:]) if is_namespaced else ("", parts)
    return rest[0], namespace, "".join(rest[1:2])


def _is_selected(obj, namespace, options):
    if obj is None or namespace not in ("", obj["metadata"].get("namespace")):
        return False
    for term in filter(None, options.label_selector.split(",")):
        name, value = (term[1:], None) if term.startswith("!") else term.split("=")
        if obj["metadata"].get("labels", {}).get(name) != value:
            return False
    for term in filter(None, options.field_selector.split(",")):
        name, value = term.split("=")
        found = reduce(lambda part, key: part.get(key, {}), name.rstrip("!").split("."), obj)
        if (found == value) == name.endswith("!"):
            return False
    return True


class MemoryApi:
    """Stores any kind without validation. Events are dropped."""

    server = "memory"
    namespace = ""
    server_time = None
    has_silent_connection = False
    settings = ClientSettings()

    def __init__(self):
        self.event_messages = set()
        self.warnings = set()
        """The reasons of all Warning events."""
        self.writes = Counter()
        """The programs' requests that write, by plural."""
        self.objects = defaultdict(dict)
        """By plural, then by namespace and name."""
        self.pruned = {}
        """By plural, the names of the fields that its CRD lacks."""
        self.version = 1
        self._history = defaultdict(list)
        self._watches = defaultdict(list)

    def put(self, plural, obj):
        self.version += 1
        if plural in self.pruned:
            obj = _without(obj, self.pruned[plural])
        meta = {"name": f"generated-{self.version}", **obj["metadata"]}
        key = meta.get("namespace", ""), meta["name"]
        old = self.objects[plural].get(key)
        created = datetime.fromtimestamp(self.version, UTC).isoformat()
        for name, value in (("uid", f"u{self.version}"), ("creationTimestamp", created)):
            meta[name] = old["metadata"][name] if old else value
        meta["resourceVersion"] = str(self.version)
        new = self.objects[plural][key] = obj | {"metadata": meta}
        self._publish(plural, old, new)
        return encode(new)

    def count_reconnections(self):
        return 0

    def remove(self, plural, key):
        self.version += 1
        self._publish(plural, self.objects[plural].pop(key), None)

    def _publish(self, plural, old, new):
        self._history[plural].append((self.version, old, new))
        for send in self._watches[plural]:
            send(self.version, old, new)

    def _find(self, path, body=None):
        plural, *key = _parse(path)
        if (obj := self.objects[plural].get(tuple(key))) is None:
            raise NotFoundError(path, code=404)
        version = obj["metadata"]["resourceVersion"]
        if (body or {}).get("metadata", {}).get("resourceVersion", version) != version:
            raise ConflictError(path, code=409)
        return plural, obj

    async def get(self, path):
        return encode(self._find(path)[1])

    async def list_page(self, path, options=None):
        plural, namespace, _ = _parse(path)
        options, objects = options or ListOptions(), self.objects[plural].values()
        items = [one for one in objects if _is_selected(one, namespace, options)]
        return encode({"metadata": {"resourceVersion": str(self.version)}, "items": items})

    def stream_lines(self, path, *_, **__):
        """Pods have no logs."""
        raise NotFoundError(path, code=404)

    async def create(self, path, body):
        plural, namespace, _ = _parse(path)
        self.writes[plural] += 1
        if plural == "events":
            self.event_messages.add(body["message"])
            if body["type"] == "Warning":
                self.warnings.add(body["reason"])
            return b"{}"
        return self.put(plural, merge(body, {"metadata": {"namespace": namespace}}))

    async def update(self, path, body, **_):
        self.writes[_parse(path)[0]] += 1
        return self.put(self._find(path, body)[0], body)

    async def patch(self, path, body, **_):
        self.writes[_parse(path)[0]] += 1
        if "/events/" in path:
            return b"{}"
        if "/services/" in path:
            await asyncio.sleep(WRITE_S)
        body = decode(body) if isinstance(body, bytes) else body
        plural, obj = self._find(path, body)
        return self.put(plural, merge(obj, body))

    async def delete(self, path, **_):
        self.writes[_parse(path)[0]] += 1
        self.remove(self._find(path)[0], _parse(path)[1:])
        return b"{}"

    @asynccontextmanager
    async def stream_watch(self, path, options):
        waiting = asyncio.Queue()

        async def lines():
            while True:
                yield await waiting.get()

        with self.watching(path, options, waiting.put_nowait):
            yield lines()

    @contextmanager
    def watching(self, path, options, on_line):
        plural, namespace, _ = _parse(path)

        def send(version, old, new):
            was_selected = _is_selected(old, namespace, options)
            if _is_selected(new, namespace, options):
                on_line(encode({"type": "MODIFIED" if was_selected else "ADDED", "object": new}))
            elif was_selected:
                last = merge(old, {"metadata": {"resourceVersion": str(version)}})
                on_line(encode({"type": "DELETED", "object": last}))

        for entry in self._history[plural]:
            if entry[0] > int(options.resource_version):
                send(*entry)
        self._watches[plural].append(send)
        try:
            yield
        finally:
            self._watches[plural].remove(send)
