"""The memory API server as the commands would see a real one: with times, and the Pods' states."""

from datetime import timedelta
from functools import cached_property

from msgspec.json import decode, encode
from tests.fakes.memory_api import merge
from tests.fakes.memory_platform import _EPOCH
from tests.support.weeks.machines import Trouble

from ferrolb.platform import clock

_INSTALLED = f"{_EPOCH - timedelta(hours=1):%Y-%m-%dT%H:%M:%SZ}"
"""When the objects were created that exist before the programs start."""

INITIAL_DELAY_S = 1
PROBE_PERIOD_S = 2
FAILURE_THRESHOLD = 3


class ApiView:
    """Has the methods of `ApiClient` that the commands use. The programs see none of this."""

    server = "memory"

    def __init__(self, world):
        self._world = world
        self._server = server = world.cluster.server
        self._created = {}
        self._written = {}
        """By uid, then by subresource."""
        self._pods = dict.fromkeys(world.machines, _pod_status(_INSTALLED, is_ready=True))
        self.settings = server.settings
        self.stream_lines = server.stream_lines
        server.stores_events = True
        self._put, server.put = server.put, self._put_with_time

    @property
    def server_time(self):
        return (_EPOCH + timedelta(seconds=clock.now())).replace(microsecond=0)

    def _put_with_time(self, plural, obj):
        meta = obj["metadata"]
        old = self._server.objects[plural].get((meta.get("namespace", ""), meta.get("name")))
        stored = self._put(plural, obj)
        uid = decode(stored)["metadata"]["uid"]
        if old is None:
            self._created[uid] = _now()
        is_status = old is not None and old.get("status") != obj.get("status")
        self._written.setdefault(uid, {})["status" if is_status else ""] = _now()
        return stored

    @cached_property
    def _kubelets(self):
        """They begin at the first look, when the speakers are ready."""
        return {name: _Kubelet(self._world, name) for name in self._world.machines}

    def follow_kubelets(self):
        """Note what each kubelet has last reported of its speaker; return whether that is news."""
        before = dict(self._pods)
        cluster = self._world.cluster
        for name, machine in self._world.machines.items():
            node = cluster.get(f"Node {name}")
            pod = self._kubelets[name].speaker_status()
            if node and node["status"]["conditions"][0]["status"] == "Unknown":
                self._pods[name] = _pod_status(_INSTALLED, is_ready=True, is_lost=True)
            elif not (machine.is_silent or machine.has(Trouble.NO_KUBELET)):
                self._pods[name] = pod
        changed = [name for name in self._pods if self._pods[name] != before[name]]
        for pod in filter(None, (cluster.get(f"Pod {name}") for name in changed)):
            self._written.setdefault(pod["metadata"]["uid"], {})["status"] = _now()
        return bool(changed)

    async def get(self, path):
        return encode(self._completed(path.split("/")[-2], decode(await self._server.get(path))))

    async def list_page(self, path, options=None):
        page = decode(await self._server.list_page(path, options))
        items = [self._completed(path.rpartition("/")[2], one) for one in page["items"]]
        return encode(page | {"items": items})

    def _completed(self, plural, obj):
        meta = obj["metadata"]
        created = meta["creationTimestamp"] = self._created.get(meta["uid"], _INSTALLED)
        written = self._written.get(meta["uid"], {})
        meta["managedFields"] = [{"subresource": part, "time": written[part]} for part in written]
        last = max(written.values(), default=created)
        if plural == "events":
            return obj | {"firstTimestamp": created, "lastTimestamp": last}
        if plural == "leases":
            return merge(obj, {"spec": {"renewTime": last}})
        if plural == "pods" and meta["name"] in self._pods:
            container = {"name": "speaker", "image": "ferrolb", "args": ["--ml-bindaddr=$(POD_IP)"]}
            status = self._pods[meta["name"]]
            return merge(obj, {"spec": {"containers": [container]}, "status": status})
        return obj


class _Kubelet:
    """Probes the readiness of a speaker that has been ready, with the manifest's timing."""

    def __init__(self, world, name):
        self._tasks = world.cluster.tasks
        self._machine = world.machines[name]
        self._process = self._tasks.get(name, self._machine.is_speaker_ending)
        self._probe_at = clock.now()
        self._failures = 0
        self._started_at = _INSTALLED

    def speaker_status(self):
        machine = self._machine
        process = self._tasks.get(machine.name)
        if machine.is_speaker_ending:
            process = self._process
        if process is not self._process:
            self._process, self._failures = process, FAILURE_THRESHOLD
            self._probe_at = clock.now() + INITIAL_DELAY_S
            self._started_at = _now()
        if process and clock.now() >= self._probe_at:
            self._probe_at += PROBE_PERIOD_S
            health = machine.host.health
            fails = machine.has(Trouble.PAUSED) or health.missing or health.failures
            self._failures = self._failures + 1 if fails else 0
        return _pod_status(
            self._started_at if process else None, is_ready=self._failures < FAILURE_THRESHOLD
        )


def _now():
    return f"{_EPOCH + timedelta(seconds=clock.now()):%Y-%m-%dT%H:%M:%SZ}"


def _pod_status(started_at, *, is_ready, is_lost=False):
    """A kubelet sets both conditions. For a lost node, Kubernetes changes only `Ready`."""
    waiting = {"waiting": {"reason": "ContainerCreating"}}
    state = {"running": {"startedAt": started_at}} if started_at else waiting
    return {
        "containerStatuses": [{"name": "speaker", "state": state}],
        "conditions": [
            {"type": "ContainersReady", "status": str(is_ready)},
            {"type": "Ready", "status": str(is_ready and not is_lost)},
        ],
    }
