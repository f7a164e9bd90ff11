"""A `Cluster` that a test drives step by step, as it would a lab.

The programs run only within `Scenario.wait`, in virtual time.
"""

import asyncio
from collections import Counter
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from ipaddress import ip_network

from tests.fakes.memory_api import merge
from tests.fakes.memory_router import RoutedLoop
from tests.programs.cluster import Cluster
from tests.programs.objects import OWN, flags, joined, labelled, link, machine, node_ip
from tests.programs.places import addresses_of, led_to

from ferrolb.diagnostics.collect import ApiSource, Explainer, Intent, SnapshotReader, read_change
from ferrolb.diagnostics.plan import answer_plan
from ferrolb.diagnostics.report import Severity, render_json
from ferrolb.model import ServiceKey

NODES = ("n1", "n2", "n3")
SUBNETS = ("10.0.0.0/16", "10.90.0.0/16", "fd00:99::/64")
"""Of every node's eth0. The last two are those of the lab's tenants."""

REACT_S = 2.0
"""Enough for all that the programs do at once, with their writes."""
START_S = 4.0
"""Enough for a speaker to start, and to get its addresses back."""
REPORT_S = 15.0
"""Enough for a Service that no node announces to get its Warning."""
ASKING_S = 0.05
"""Between two questions of a client that watches an address."""
DEAD_S = 6.0
"""Enough for the gossip to declare a silent speaker dead."""


class Scenario:
    """The controller and three speakers. `gossip` has fields of their `GossipOptions`."""

    def __init__(self, loop, **gossip):
        self._loop = loop
        self._epoch = datetime.now(UTC) - timedelta(seconds=loop.time())
        self.cluster = Cluster(loop)
        self.api = self.cluster.server
        self.api.stores_events = True
        self.cluster.change({"Pod c1": {}}, flags("gossip", **gossip), *map(_node, NODES))
        # its Lease would be dated by the real clock, and look expired to the commands
        self.cluster.change(flags("controller", leader_elect=False))
        self.call(self.cluster.start, "c1")
        self.start(*NODES)
        self.wait(START_S)

    def wait(self, seconds=REACT_S):
        """Let the programs run; raise the error that has ended one."""
        self._loop.run_until_complete(asyncio.sleep(seconds))
        for task in self.cluster.tasks.values():
            if task.done():
                task.result()

    def call(self, function, *arguments):
        """Call a function that needs the running loop."""

        async def in_loop():
            return function(*arguments)

        return self._loop.run_until_complete(in_loop())

    # What users do.

    def apply(self, *objects):
        self.cluster.apply(*objects)

    def patch(self, plural, name, patch):
        self.api.put(plural, merge(self.api.objects[plural][_key(plural, name)], patch))

    def annotate(self, plural, name, key, value):
        self.patch(plural, name, {"metadata": {"annotations": {key: value}}})

    def delete(self, plural, name):
        self.api.remove(plural, _key(plural, name))

    # What happens to speakers and nodes.

    def start(self, *nodes):
        self.call(self.cluster.deploy, *nodes)

    def stop(self, name):
        """Send SIGTERM, without waiting for the end."""
        self.call(self.cluster.stop, name)

    def restart(self, name):
        self.stop(name)
        self.wait()
        self.start(name)
        self.wait(START_S)

    def kill(self, name):
        self.call(self.cluster.kill, name)

    def freeze(self, name):
        self.call(self.cluster.freeze, name)

    def power_off(self, name):
        self.call(self.cluster.power_off, name)

    def delay_gossip(self, seconds):
        for name in NODES:
            self.cluster[name].gossip_delay_s = seconds

    def set_subnets(self, name, *subnets):
        self.call(self.cluster.change, _attached(name, subnets))

    # What clients and users see.

    def answers(self, ip):
        """Return the nodes to which the answers to one ARP or NDP request lead."""
        return self.call(led_to, self.cluster, ip)

    def owner(self, ip):
        answers = self.answers(ip)
        assert len(answers) == 1, f"{sorted(answers)} answer for {ip}"
        return answers.pop()

    def watch(self, ip, seconds):
        """Ask again and again; return each set of answers that differs from the one before."""
        seen = []
        for _ in range(round(seconds / ASKING_S)):
            self.wait(ASKING_S)
            answers = self.answers(ip)
            if answers not in seen[-1:]:
                seen.append(answers)
        return seen

    def addresses(self, name):
        return addresses_of(self.api.objects["services"]["default", name])

    def statuses(self, name):
        """Return a Service's ServiceL2Status objects by node."""
        stored = self.api.objects["servicel2statuses"].values()
        found = [obj for obj in stored if obj.get("status", {}).get("serviceName") == name]
        by_node = {obj["status"]["node"]: obj for obj in found}
        assert len(by_node) == len(found), found
        return by_node

    def events(self, name, *reasons):
        """Return an object's Events, or those with these reasons; the newest last."""
        stored = self.api.objects["events"].values()
        found = [event for event in stored if event["involvedObject"]["name"] == name]
        found.sort(key=lambda event: int(event["metadata"]["resourceVersion"]))
        return [event for event in found if not reasons or event["reason"] in reasons]

    def assignments(self, name):
        """Return how often an Event has named each node as a Service's announcer."""
        events = self.events(name, "nodeAssigned")
        return Counter({event["message"].split('"')[1]: event["count"] for event in events})

    def explain(self, name, namespace="default"):
        """Return the JSON of `ferrolb explain service`, with its exit status."""
        explaining = Explainer(self._survey()).service(ServiceKey(namespace, name))
        answer = self._loop.run_until_complete(explaining)
        return render_json(answer) | {"exit": answer.exit_status(Severity.WARNING)}

    def plan(self, **intent):
        """Return the JSON of `ferrolb plan`."""
        survey = self._survey()
        change = self._loop.run_until_complete(read_change(survey, Intent(**intent)))
        return render_json(answer_plan(survey.snapshot(), change, output="json"))

    def _survey(self):
        self.api.server_time = self._epoch + timedelta(seconds=self._loop.time())
        return SnapshotReader(ApiSource(self.api))


@contextmanager
def running_scenario(**gossip):
    """The test needs the fixture `memory_hosts`."""
    with asyncio.Runner(loop_factory=RoutedLoop) as runner:
        scenario = Scenario(runner.get_loop(), **gossip)
        yield scenario
        for name in [*scenario.cluster.tasks]:
            scenario.stop(name)
        scenario.wait()


def _node(name):
    hostname = labelled(f"Node {name}", "kubernetes.io/hostname", name)
    return joined(machine(name), hostname, _attached(name, SUBNETS))


def _attached(name, subnets):
    """Give a node's eth0 its usual address in the first subnet, and one in each other."""
    others = (f"{net[-1 - int(name[1:])]}/{net.prefixlen}" for net in map(ip_network, subnets[1:]))
    return link(name, "eth0", f"{node_ip(name)}/16", *others)


def _key(plural, name):
    return {"nodes": "", "services": "default"}.get(plural, OWN), name
