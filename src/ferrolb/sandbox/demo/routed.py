"""The main job by BGP: a router that spreads requests over the nodes, and a node that leaves."""

from __future__ import annotations

import itertools
import json
import sys
import tempfile
import threading
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.demo.cluster import Cluster, DemoError, running_lab
from ferrolb.sandbox.demo.routers import HOST, await_true, find_router, run
from ferrolb.sandbox.demo.traffic import CLIENT, Say, counting_broken, lab_command
from ferrolb.sandbox.demo.walk import apply, stay
from ferrolb.sandbox.lab import Lab, LabError, LabOptions, check_machine

if TYPE_CHECKING:
    from collections.abc import Sequence

ADDRESS: Final = "192.168.100.1"
_DRAINED: Final = "n1"
_LABEL: Final = "node.kubernetes.io/exclude-from-external-load-balancers"
_AFTER: Final = 20
"""Requests that are still made once the router knows that a node has left."""


def run_bgp_demo(options: LabOptions, *, keep: bool, say: Say, is_short: bool = False) -> None:
    """Show that BGP spreads requests over the nodes, and that a node may leave.

    Args:
        options: what kind of lab; it is given a name of its own.
        keep: leave the cluster running at the end and say how to use it.
        say: prints one piece of text, without a line break of its own.
        is_short: leave the manifests out.

    Raises:
        DemoError: something did not start, or did not come about.
    """
    problems = [f"{problem.text}\n  {problem.advice}" for problem in check_machine()]
    if problems:
        raise DemoError("this machine cannot run the network lab:\n" + "\n".join(problems))
    router = find_router()
    # no Service's address is on the client's own wire: it has to ask the router
    routed = replace(options, service_networks=())
    with (
        tempfile.TemporaryDirectory(prefix="ferrolb-") as name,
        running_lab(Path(name), routed, progress=lambda line: say(f"{line}\n")) as up,
    ):
        if up.lab is None:
            raise DemoError("there is no network lab")
        lab = up.lab
        router.start(lab)
        say(f"\n== 1. A pool, and the router that it is announced to: {router.name}\n\n")
        apply(up, "50-router.yaml", say, is_short=is_short)
        say("\n== 2. A Service with a pod on each node\n\n")
        apply(up, "51-routed-service.yaml", say, is_short=is_short)
        nodes = [node.name for node in lab.status().nodes]
        await_true(
            f"the router has a way by each of {', '.join(nodes)}", lambda: _ways(lab) == nodes
        )
        await_true("the speakers report their sessions", lambda: _count_up(up) == len(nodes))
        say("\n== 3. The sessions, as the router, the cluster and a node see them\n\n")
        _show(lab, HOST, router.sessions, say)
        say(up.ferrolb("get sessions"))
        _show(lab, nodes[0], ["ferrolb", "bgp"], say)
        _show_traffic(lab, nodes, say)
        with counting_broken(lab, ADDRESS, say):
            _show_drain(up, lab, say)
        if keep:
            stay(up, _hint(lab), say)


def _count_up(up: Cluster) -> int:
    return up.ferrolb("get sessions").split().count("up")


def _show_traffic(lab: Lab, nodes: Sequence[str], say: Say) -> None:
    say("\n== 4. The router's own table, and requests from a client behind it\n\n")
    _show(lab, HOST, ["ip", "route", "show", ADDRESS], say)
    answers: dict[str, str] = {}

    def has_each_answered() -> bool:
        # a node that is asked before its kube-proxy knows the address does not answer
        if answer := _ask(lab):
            answers[json.loads(answer)["node"]] = answer
        return answers.keys() == {*nodes}

    await_true("each node answers", has_each_answered)
    for node in nodes:
        say(f"$ {lab_command(lab, 'exec', f'{CLIENT} -- curl http://{ADDRESS}/')}\n")
        say(f"{answers[node]}\n")


def _show_drain(up: Cluster, lab: Lab, say: Say) -> None:
    say(f"\n== 5. {_DRAINED} is taken out of service, under load\n\n")
    with _Requests(lab) as requests:
        await_true("there are requests", lambda: requests.has_made(1))
        say(f"$ kubectl label node {_DRAINED} {_LABEL}=\n")
        say(up.kubectl("label", "node", _DRAINED, f"{_LABEL}="))
        await_true(f"the router goes round {_DRAINED}", lambda: _DRAINED not in _ways(lab))
        since = requests.count
        await_true("there are more requests", lambda: requests.has_made(since + _AFTER))
    _show(lab, HOST, ["ip", "route", "show", ADDRESS], say)
    again = f" ({requests.repeated} when asked again)" if requests.repeated else ""
    say(f"\n{requests.count} requests were made meanwhile; every one was answered{again}.\n")


class _Requests:
    """A client that makes one request after another for the time of a block."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._failure: Exception | None = None
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self.count = 0
        self.repeated = 0

    def __enter__(self) -> _Requests:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_over.set()
        self._thread.join()
        self.has_made(0)

    def has_made(self, count: int) -> bool:
        """Return whether so many were answered.

        Raises:
            DemoError: one was not.
        """
        if self._failure is not None:
            raise self._failure
        return self.count >= count

    def _run(self) -> None:
        try:
            while not self._is_over.is_set():
                self._make()
        except (DemoError, LabError) as error:
            self._failure = error

    def _make(self) -> None:
        """Make a request; ask once more if the connection breaks, as browsers do.

        A router that has fewer paths redistributes traffic, also what is under way at that moment.
        """
        if not _ask(self._lab):
            self.repeated += 1
            if not _ask(self._lab):
                raise DemoError(f"request {self.count + 1} was not answered")
        self.count += 1


def _ask(lab: Lab) -> str:
    """Make one request, by a connection of its own; return the answer, empty if there is none."""
    argv = ["curl", "-sS", "--connect-timeout", "3", "--max-time", "10", f"http://{ADDRESS}/"]
    return lab.exec(CLIENT, argv).stdout.strip()


def _ways(lab: Lab) -> list[str]:
    """Return the nodes by which the router's kernel sends packets for the address, in order."""
    names = {node.ipv4: node.name for node in lab.status().nodes}
    words = run(lab, HOST, ["ip", "route", "show", ADDRESS]).split()
    hops = [hop for word, hop in itertools.pairwise(words) if word == "via"]
    return sorted(names.get(hop, hop) for hop in hops)


def _show(lab: Lab, host: str, argv: Sequence[str], say: Say) -> None:
    """Show a command and what it prints."""
    typed = " ".join(f"'{word}'" if " " in word else word for word in argv)
    say(f"$ {lab_command(lab, 'exec', f'{host} -- {typed}')}\n")
    ours = [sys.executable, "-m", "ferrolb"] if argv[0] == "ferrolb" else [argv[0]]
    say(f"{run(lab, host, [*ours, *argv[1:]]).strip()}\n")


def _hint(lab: Lab) -> str:
    """Return what may be tried while the cluster stays up."""
    return (
        f"  kubectl label node {_DRAINED} {_LABEL}-\n"
        f"  {lab_command(lab, 'exec', f'{HOST} -- ip route')}\n"
        f"  {lab_command(lab, 'exec', f'{CLIENT} -- curl http://{ADDRESS}/')}\n\n"
    )
