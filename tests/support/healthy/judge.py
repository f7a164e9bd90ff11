"""Judges by what the switch, the router, the bystanders' clients and an administrator see."""

import json
import re
import subprocess
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime
from ipaddress import ip_address
from itertools import pairwise
from pathlib import Path

from tests.support.cluster import wait_until
from tests.support.healthy.changes import Change
from tests.support.healthy.cluster import HealthyCluster
from tests.support.healthy.excuses import Excuse, Excuses
from tests.support.healthy.layout import Kind, Pool
from tests.support.lab_forwarding import ask

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Witness

_ACQUITTAL_S = 20.0
"""How long a verdict may outlast the change that caused it."""
_UNANSWERED_S = 5.0
_ASKING_S = 2.25
"""Six broadcasts within 10 s would end a restart grace. A move shows at once, by its own frames."""
_CLIENTS = Path(__file__).with_name("clients.py")
_ACCUSATION = re.compile(r"^ferrolb_node_not_serving\S+ 1", re.MULTILINE)
_WARNING = re.compile(r"(n\d) does not serve: [^.]*")


class Judge:
    """Within `watching`, no address may leave a node and no node be accused, without an `Excuse`.

    A bystander's connection may break only if its Pod's node is down, or if its address moves for
    another reason than a cordon.
    """

    def __init__(self, cluster: HealthyCluster) -> None:
        self._cluster = cluster
        self._layout = cluster.layout
        self._witness = Witness(cluster.lab.folder)
        self._excuses = Excuses(cluster.layout)
        self._node_at = {node.ipv4: node.name for node in cluster.lab.status().nodes}
        self._since = time.monotonic()
        self._lines_read = Counter()
        self._disturbances = defaultdict(list)  # by address, the times when connections may break
        self._apps = {}
        self._owners = {}
        self._next_hops = {}
        self._targets = []
        self.excused: Counter[str] = Counter()
        for app in self._layout.apps:
            nodes = app.nodes if app.kind is Kind.LOCAL else self._layout.nodes
            for pool in self._layout.pools:
                ip = app.address(pool)
                self._apps[ip] = app
                if app in self._layout.bystanders:
                    self._targets.append(f"{'udp' if app.kind is Kind.UDP else 'tcp'}/{ip}")
                if pool is Pool.BGP:
                    self._next_hops[ip] = set(nodes)
                else:
                    self._owners[ip] = _winner(ip, nodes)

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Wait until all addresses are served, and hold connections to the bystanders."""
        self._witness.probe(map(ip_address, self._owners), interval_s=_ASKING_S)
        wait_until("each kube-proxy has rules for all addresses", self._have_rules)
        wait_until("the elected nodes answer", lambda: not any(self._unanswered()))
        for ip, nodes in self._next_hops.items():
            self._cluster.wait_led(ip, *nodes)
        self._since = time.monotonic()
        with (
            self._logged("router", "sh", "-c", "ip -oneline monitor route & read _; kill $!"),
            self._logged("client", sys.executable, "-IS", str(_CLIENTS), *self._targets),
        ):
            lines = wait_until("the clients have connected", lambda: self._new_lines("client"))
            assert lines == ["ready"], lines
            yield
        self.assert_unharmed()

    def begin_step(self, changes: Sequence[Change]) -> None:
        for ip in self._owners:
            if not self._excuses.pods[self._apps[ip]]:
                self._owners[ip] = None
        self._excuses.begin_step(changes)

    def assert_unharmed(self) -> None:
        """Judge the time since the last call."""
        breaks = self._new_lines("client")  # first, so that the moves that caused them are known
        until = time.monotonic()
        harm = [*self._moves(until), *self._reroutes(), *self._warnings(), *self._marks()]
        harm += [*self._unanswered(), *self._unrouted(), *self._broken(breaks)]
        self._since = until
        assert not harm, "\n".join(["harm without an excuse:", *dict.fromkeys(harm)])

    def wait_no_alert(self) -> None:
        """Wait until no speaker's metrics accuse its node."""
        for node in self._layout.nodes:
            wait_until(
                f"the sound node {node} is no longer accused",
                lambda node=node: not _ACCUSATION.search(self._cluster.metrics(node)),
                deadline_s=_ACQUITTAL_S,
            )

    def assert_status_accuses_nobody(self) -> None:
        status = ask(self._cluster, "status")
        accused = [node for pool in status["failover"].values() for node in pool["notServing"]]
        assert not accused, f"sound nodes are accused: {status['failover']}: {status['verdict']}"

    def _have_rules(self) -> bool:
        rulesets = (self._cluster.run(node, "nft", "list ruleset") for node in self._layout.nodes)
        return all(f"{ip} . " in ruleset for ruleset in rulesets for ip in self._apps)

    def _unless(self, excuse: Excuse | None, harm: str) -> Iterator[str]:
        if excuse is None:
            yield harm
        else:
            self.excused[excuse.name] += 1

    def _note_disturbance(self, ip: str) -> None:
        self._disturbances[ip].append((self._since, time.monotonic()))

    def _moves(self, until: float) -> Iterator[str]:
        for ip, owner in self._owners.items():
            claims = self._witness.claims(self._since, ip_address(ip))
            nodes = [owner, *(claim.node for claim in claims if claim.t < until)]
            self._owners[ip] = nodes[-1]
            # each node once, since two answer during a handover
            for old, new in pairwise(filter(None, dict.fromkeys(nodes))):
                excuse = self._excuses.for_move(self._apps[ip], old)
                if excuse is None and _winner(ip, (old, new)) == new:
                    excuse = Excuse.FAILBACK
                if excuse is not Excuse.CORDON:
                    self._note_disturbance(ip)
                yield from self._unless(excuse, f"{ip} moved from {old} to {new}")

    def _reroutes(self) -> Iterator[str]:
        for words in map(str.split, self._new_lines("router")):
            for ip in self._next_hops.keys() & words:
                named = {self._node_at[word] for word in words if word in self._node_at}
                before = self._next_hops[ip]
                self._next_hops[ip] = before - named if "Deleted" in words else named
                for node in before ^ self._next_hops[ip]:
                    excuse = self._excuses.for_withdrawal(self._apps[ip], node)
                    if excuse is not Excuse.CORDON:
                        self._note_disturbance(ip)
                    if node in before:
                        yield from self._unless(excuse, f"{node} withdrew its route for {ip}")

    def _warnings(self) -> Iterator[str]:
        for node in self._layout.nodes:
            for found in filter(None, map(_WARNING.search, self._new_lines(f"speaker-{node}"))):
                yield from self._unless(self._excuses.for_accusation(found[1]), found[0])

    def _marks(self) -> Iterator[str]:
        """Judge `--drop-dead-endpoints`, if the environment sets it for the lab's programs."""
        for line in map(json.loads, self._new_lines("controller")):
            if line["msg"].startswith("marked"):
                at = datetime.fromisoformat(line["ts"])
                down = {node for node, began, end in self._cluster.outages if began <= at <= end}
                excuse = Excuse.MARKED_WHILE_DOWN if line["node"] in down else None
                yield from self._unless(excuse, f"{line['pod']} was marked on {line['node']}")

    def _unanswered(self) -> Iterator[str]:
        for ip, owner in self._owners.items():
            claims = self._witness.claims(time.monotonic() - _UNANSWERED_S, ip_address(ip))
            if self._excuses.pods[self._apps[ip]] and all(claim.node != owner for claim in claims):
                yield f"{owner} does not answer for {ip}"

    def _unrouted(self) -> Iterator[str]:
        for ip, nodes in self._next_hops.items():
            if self._excuses.pods[self._apps[ip]] and not nodes:
                yield f"{ip} has no route"

    def _broken(self, lines: list[str]) -> Iterator[str]:
        for ip, app in self._apps.items():
            if self._excuses.has_pod_on_down_node(app):
                self._note_disturbance(ip)
        for line in lines:
            ip, intact_at, broken_at, error = line.split(maxsplit=3)
            times = self._disturbances[ip]
            if not any(
                began <= float(broken_at) and float(intact_at) <= end for began, end in times
            ):
                yield f"a connection to {ip} broke: {error}"

    @contextmanager
    def _logged(self, host: str, *argv: str) -> Iterator[None]:
        """Run a command that ends with its input. Its output is among the lab's logs."""
        lab = self._cluster.lab
        command = lab.enter_argv(host, argv)
        with (
            (lab.folder / f"{host}.log").open("w") as log,
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log) as process,
        ):
            yield
        assert process.returncode == 0, lab.log(host)

    def _new_lines(self, program: str) -> list[str]:
        *complete, _ = self._cluster.lab.log(program).split("\n")
        new = complete[self._lines_read[program] :]
        self._lines_read[program] = len(complete)
        return new


def _winner(ip: str, nodes: Sequence[str]) -> str:
    return elect(ip_address(ip), nodes, scores={})[0]
