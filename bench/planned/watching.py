"""Follows the client, the Pods, the addresses' places and Warnings, and notes what they say."""

import re
import subprocess
import sys
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final, NamedTuple

import msgspec

from bench.planned.columns import COLUMNS
from bench.planned.notes import Kind, Note
from bench.planned.targets import Target, targets_of
from bench.planned.timeline import Timeline
from bench.programs import ROOT, BenchError
from bench.real_nodes import with_our_programs
from ferrolb.sandbox.lab import Lab

_POD_FIELDS: Final = (
    "{.type}",
    "{.object.metadata.name}",
    "{.object.spec.nodeName}",
    "{.object.status.podIP}",
    "{.object.status.containerStatuses[*].state.running.startedAt}",
    "{.object.status.containerStatuses[*].ready}",
    "{.object.metadata.deletionTimestamp}",
)
_EVENT_FIELDS: Final = (
    "{.source.component}{.reportingComponent}",
    "{.reason}",
    "{.involvedObject.name}: {.message}",
)
_OUR_WARNING: Final = re.compile(r"[^|]*(?:metallb|ferrolb)[^|]*\|(\w+)\|(.*)", re.IGNORECASE)
_NEXT_HOP: Final = re.compile(r"(?:via|lladdr) (\S+)")
_STREAMS: Final = 5


class Pod(NamedTuple):
    name: str
    node: str
    started: str
    """When its container started; empty while none runs."""
    state: str
    """`unready`, `ready`, `terminating` or `deleted`."""


class Watchers:
    """Five programs, each with a thread that reads its lines."""

    def __init__(self, lab: Lab, column: str, timeline: Timeline) -> None:
        self.targets = targets_of(COLUMNS[column])
        self.places: dict[Target, list[str]] = {}
        """The nodes to which the client or the router sends each address's packets."""
        self._lab = lab
        self._timeline = timeline
        self._pods: dict[str, Pod] = {}
        self._nodes = _nodes_by_address(lab)
        self._threads = ThreadPoolExecutor(_STREAMS)
        self._readers: dict[subprocess.Popen[str], Future[None]] = {}
        self._follow_places("client", "neigh")
        self._follow_places("router", "route")
        client = [sys.executable, "-m", "bench.planned.client", column]
        self._follow(lab.enter_argv("client", client), self._on_client)
        self._watch(["pods", "--output-watch-events"], _POD_FIELDS, self._on_pod)
        self._watch(["events", "--field-selector=type=Warning"], _EVENT_FIELDS, self._on_warning)

    def pods(self, workload: str) -> list[Pod]:
        """Return the Pods of `web`, `speaker` or `controller`."""
        known = list(self._pods.values())
        return [pod for pod in known if pod.name.startswith(workload) and pod.state != "deleted"]

    def check(self) -> None:
        """Raise if a program has ended: its silence would look like a run without losses."""
        for process, reader in self._readers.items():
            if reader.done():
                raise BenchError(f"no longer followed: {process.args}") from reader.exception()

    def close(self) -> None:
        """End the programs. Those that `nsenter` leaves behind end with the lab."""
        for process in self._readers:
            process.stdin.close()
            process.terminate()
            process.wait()
        self._threads.shutdown(wait=False)

    def _follow(self, argv: Sequence[str], on_line: Callable[[str], None]) -> None:
        pipe = subprocess.PIPE
        process = subprocess.Popen(
            argv, stdin=pipe, stdout=pipe, text=True, cwd=ROOT, env=with_our_programs()
        )

        def read() -> None:
            for line in process.stdout:
                on_line(line.strip())

        self._readers[process] = self._threads.submit(read)

    def _follow_places(self, host: str, table: str) -> None:
        script = f"ip -o monitor {table} & ip -o -4 {table}; ip -o -6 {table}; wait"
        self._follow(self._lab.enter_argv(host, ["sh", "-c", script]), self._on_place)

    def _watch(
        self, words: Sequence[str], fields: Sequence[str], on_line: Callable[[str], None]
    ) -> None:
        template = "|".join(fields) + r'{"\n"}'
        options = [f"--kubeconfig={self._lab.kubeconfig}", f"--output=jsonpath={template}"]
        self._follow(["kubectl", "get", *words, "--all-namespaces", "--watch", *options], on_line)

    def _on_client(self, line: str) -> None:
        self._timeline.add(msgspec.json.decode(line, type=Note))

    def _on_place(self, line: str) -> None:
        hops = [] if line.startswith("Deleted") else _NEXT_HOP.findall(line)
        nodes = sorted(self._nodes.get(hop, hop) for hop in hops)
        for target in self.targets:
            if target.ip in line.split() and self.places.get(target) != nodes:
                self.places[target] = nodes
                text = f"({target.ip}) to {' '.join(nodes) or 'no node'}"
                self._timeline.add(Note(Kind.MOVE, target.name, text))

    def _on_pod(self, line: str) -> None:
        change, name, node, ip, started, ready, deletion = line.split("|")
        if change == "DELETED":
            state = "deleted"
        elif deletion:
            state = "terminating"
        else:
            state = "ready" if ready == "true" else "unready"
        pod = Pod(name, node, started, state)
        if not node or self._pods.get(name) == pod:
            return
        self._pods[name] = pod
        self._timeline.add(Note(Kind.POD, name, f"on {node} is {state} {ip}"))

    def _on_warning(self, line: str) -> None:
        if found := _OUR_WARNING.match(line):
            reason, text = found.groups()
            self._timeline.add(Note(Kind.WARNING, reason, text))


def _nodes_by_address(lab: Lab) -> dict[str, str]:
    return {
        address: node.name
        for node in lab.status().nodes
        for address in (node.mac, node.ipv4, node.ipv6)
    }
