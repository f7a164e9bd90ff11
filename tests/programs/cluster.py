"""Runs whole controllers and speakers on `memory_hosts`, in virtual time.

They have the shipped defaults, unless a test sets `flags`.
"""

import asyncio
from contextlib import asynccontextmanager
from functools import wraps
from ipaddress import ip_address
from pathlib import Path

import pytest
from tests.fakes.memory_api import merge
from tests.fakes.memory_clients import Server
from tests.fakes.memory_hosts import GATEWAY, HOST, Network
from tests.fakes.memory_router import LINK_LOCAL, RoutedLoop, Router
from tests.programs import manifests, objects, sights

from ferrolb.controller import ControllerOptions, run_controller
from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.speaker import GossipOptions, SpeakerOptions, run_speaker

AT_ONCE_S = 0.2
"""Enough for a few packets and a round of gossip, and less than any periodic check takes."""
REPORT_S = 2.5
"""Speakers sample their facts every 2 s, and other reports gather changes for up to 1 s."""
WARNING_S = 12.5
"""A Service must be unannounced for 10 s, with 1 s to gather changes before and after."""
REMARK_S = 6.5
"""What another object could mend must last 5 s, with 0.5 s to gather changes before and after."""
RETURN_S = 6.0
"""Watches find a returned API server within 5 s."""
NEW_POOL_S = 2.0 + AT_ONCE_S
"""A pending Service waits 2 s after a new pool, for the rest of the file."""
TAKEAWAY_S = 5.0
"""A Service keeps an address so long after its pool has lost it."""
HOLD_S = 7.5 + AT_ONCE_S
"""Speakers await further deletions for 0.5 s, and use a former configuration for up to 7 s."""

FAILOVER_S = FailoverTimes().long_s
"""The default. The flags `gossip` may have `failover_time_s` or `failover_times` instead."""

CONTROLLER = ("c1",)
ONE_SPEAKER = ("n1",)
SPEAKERS = ("n1", "n2")
ALL = CONTROLLER + SPEAKERS

_COMMON = {"namespace": objects.OWN, "port": 0, "health_probe_port": 0}
_NO_FILE = Path("/nonexistent")
_SECRET = bytes(range(32))


def run_programs(main):
    """Run a coroutine in virtual time. The test needs the fixture `memory_hosts`."""
    with asyncio.Runner(loop_factory=RoutedLoop) as runner:
        return runner.run(main)


def in_virtual_time(test):
    @pytest.mark.usefixtures("memory_hosts")
    @wraps(test)
    def run(**arguments):
        run_programs(test(**arguments))

    return run


class Cluster:
    """Speakers run on the hosts n1, n2 and so on, and controllers on c1 and c2."""

    def __init__(self, group):
        self.server = Server()
        self.network = Network(self.server)
        self.router = Router()
        self.network.routers = dict.fromkeys((GATEWAY, LINK_LOCAL), self.router)
        self.tasks = {}
        self._described = {}
        self._group = group

    def __getitem__(self, name):
        return self.network.host(name)

    def get(self, key):
        plural, name = objects.locate(key)
        return self.server.objects[plural].get(name)

    def described_with(self, patch):
        return merge(self._described, patch)

    def change(self, *patches):
        patch = objects.joined(*patches)
        self._described = merge(self._described, patch)
        for key, fields in patch.items():
            kind, name = key.split()
            if kind == "Links":
                self[name].set_interfaces(self._described[key])
            elif fields is None and kind != "Flags":
                self.server.remove(*objects.locate(key))
            elif kind != "Flags":
                obj = merge(self.get(key) or objects.empty_object(key), fields)
                self.server.put(objects.locate(key)[0], obj)

    def apply(self, *applied):
        """Write whole manifests, as `kubectl apply` does."""
        for manifest in applied:
            manifests.apply(self.server, manifest)

    def add_router(self, address, *, asn):
        router = self.network.routers[ip_address(address)] = Router(asn)
        return router

    def deploy(self, *names):
        """Start speakers in new Pods, on hosts that are switched on again if need be."""
        for name in names:
            pod = objects.speaker_pod(name)[f"Pod {name}"]
            container = {"image": "ferrolb", "args": self._arguments(name)}
            pod = merge(pod, {"spec": {"containers": [container]}})
            self.server.put("pods", merge(objects.empty_object(f"Pod {name}"), pod))
            self[name].is_killed = False
            self.plug(name)
        self.start(*names)

    def _arguments(self, name):
        """Return the flags that the commands look for in a speaker's Pod."""
        flags = self._speaker_flags(name)
        gossip = [f"--ml-bindaddr={objects.node_ip(name)}"] if flags.get("gossip", True) else []
        return [*gossip, f"--lb-class={flags.get('lb_class', '')}"]

    def _speaker_flags(self, name):
        return self._described.get("Flags speaker", {}) | self._described.get(f"Flags {name}", {})

    def start(self, *names):
        for name in names:
            self.tasks[name] = self._group.create_task(self._run(name))

    async def _run(self, name):
        HOST.set(self[name])
        if name.startswith("c"):
            flags = self._described.get("Flags controller", {})
            await run_controller(ControllerOptions(**_COMMON, pod_name=name, **flags))
            return
        settings = {
            "tuning_file": _NO_FILE,
            "secret": _SECRET,
            **self._described.get("Flags gossip", {}),
        }
        if fixed_s := settings.pop("failover_time_s", None):
            settings["failover_times"] = FailoverTimes.fixed(fixed_s)
        elif "failover_times" not in settings:
            settings.setdefault("failover_time_source", "the default on a physical machine")
        gossip = GossipOptions(
            bind_address=ip_address(self.get(f"Pod {name}")["status"]["podIP"]),
            labels="component=speaker",
            **settings,
        )
        flags = {"exclude_file": _NO_FILE, **self._speaker_flags(name)}
        flags["gossip"] = gossip if flags.get("gossip", True) else None
        await run_speaker(SpeakerOptions(**_COMMON, node_name=name, pod_name=name, **flags))

    def stop(self, name):
        """Send SIGTERM; return what to await for the program's end."""
        task = self.tasks.pop(name)
        task.cancel()
        return self._group.create_task(asyncio.wait([task]))

    def kill(self, name):
        """Send SIGKILL to a speaker: only its kernel says goodbye. Return as `stop` does."""
        host = self[name]
        sessions = (router.sessions.get(name) for router in self.network.routers.values())
        for opened in filter(None, (host.streams, host.gossip, *sessions)):
            opened.close()
        self.freeze(name)
        return self.stop(name)

    def freeze(self, name):
        """Let a speaker fall silent for good. Its sockets stay open, and its kernel answers."""
        self[name].api.cut()
        self[name].is_killed = True

    def power_off(self, name):
        """Let a node fall silent, and end its speaker. Return as `stop` does."""
        self.unplug(name)
        self.freeze(name)
        return self.stop(name)

    def unplug(self, name):
        self[name].is_cut = True
        self[name].api.cut()

    def plug(self, name):
        self[name].is_cut = False
        self[name].api.mend()

    async def after(self, seconds):
        """Wait, and return all that users and peers then see."""
        await asyncio.sleep(seconds)
        return await sights.look(self)


@asynccontextmanager
async def described(description):
    """Yield a cluster that has nothing but this. No program runs yet."""
    async with asyncio.TaskGroup() as group:
        cluster = Cluster(group)
        cluster.change(description)
        try:
            yield cluster
        except AssertionError as error:  # the group would wrap it
            failure = error
        else:
            failure = None
        for task in cluster.tasks.values():
            task.cancel()
    if failure:
        raise failure


def prepared(*patches):
    """Return as `described` does the usual cluster with these changes."""
    return described(objects.usual_with(*patches))


def bare(nodes, *patches):
    """Return as `described` does a cluster with these nodes, for `apply` and `deploy`."""
    return described(objects.joined({"Pod c1": {}}, *map(objects.machine, nodes), *patches))


@asynccontextmanager
async def running(programs, *patches, for_s=REPORT_S):
    """Yield a cluster in which these programs have run for a while.

    Without a controller, the Service has its address from an earlier one.
    """
    earlier = {} if "c1" in programs else objects.assigned(objects.WEB, objects.IP)
    absent = {f"Pod {name}": None for name in SPEAKERS if name not in programs}
    async with prepared(earlier, absent, *patches) as cluster:
        cluster.start(*programs)
        if for_s:  # with 0, a test can prepare the hosts before any program has begun
            await asyncio.sleep(for_s)
        yield cluster
