"""Judges by what the switch, the router, the bystanders' clients and an administrator see."""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import ip_address
from pathlib import Path

from tests.support.cluster import wait_until
from tests.support.healthy.cluster import HealthyCluster
from tests.support.healthy.layout import Kind, Pool
from tests.support.lab_forwarding import ask

from ferrolb.decisions.election import elect
from ferrolb.sandbox.lab import Witness

_ACQUITTAL_S = 20.0
"""How long a verdict may outlast the change that caused it."""
_UNANSWERED_S = 5.0
_ASKING_S = 0.5
_CLIENTS = Path(__file__).with_name("clients.py")
_ACCUSATION = re.compile(r"^ferrolb_node_not_serving\S+ 1", re.MULTILINE)


class BystanderJudge:
    """Within `watching`, nothing may change for any bystander."""

    def __init__(self, cluster: HealthyCluster) -> None:
        self._cluster = cluster
        self._layout = cluster.layout
        self._witness = Witness(cluster.lab.folder)
        self._since = time.monotonic()
        self._owners = {}
        self._next_hops = {}
        self._targets = []
        for app in self._layout.bystanders:
            nodes = app.nodes if app.kind is Kind.LOCAL else self._layout.nodes
            for pool in self._layout.pools:
                ip = app.address(pool)
                self._targets.append(f"{'udp' if app.kind is Kind.UDP else 'tcp'}/{ip}")
                if pool is Pool.BGP:
                    self._next_hops[ip] = nodes
                else:
                    self._owners[ip_address(ip)] = elect(ip_address(ip), nodes, scores={})[0]

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Wait until the bystanders are served, and hold connections to them."""
        self._witness.probe(self._owners, interval_s=_ASKING_S)
        wait_until("each kube-proxy has rules for all bystanders", self._have_rules)
        wait_until("the elected nodes answer", lambda: not any(self._unanswered()))
        for ip, nodes in self._next_hops.items():
            self._cluster.wait_led(ip, *nodes)
        self._since = time.monotonic()
        with (
            self._logged("router", "sh", "-c", "ip -oneline monitor route & read _; kill $!"),
            self._logged("client", sys.executable, "-IS", str(_CLIENTS), *self._targets),
        ):
            lines = wait_until("the clients have connected", lambda: self._lines("client"))
            assert lines == ["ready"], lines
            yield
        self.assert_unharmed()

    def assert_unharmed(self) -> None:
        harm = [*self._moves(), *self._unanswered(), *self._reroutes(), *self._lines("client")[1:]]
        assert not harm, "\n".join(["bystanders were harmed:", *dict.fromkeys(harm)])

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
        keys = [f"{target.split('/')[1]} . " for target in self._targets]
        return all(key in ruleset for ruleset in rulesets for key in keys)

    def _moves(self) -> Iterator[str]:
        for ip, owner in self._owners.items():
            for node in {claim.node for claim in self._witness.claims(self._since, ip)} - {owner}:
                yield f"{ip} moved from {owner} to {node}"

    def _unanswered(self) -> Iterator[str]:
        for ip, owner in self._owners.items():
            claims = self._witness.claims(time.monotonic() - _UNANSWERED_S, ip)
            if not any(claim.node == owner for claim in claims):
                yield f"{owner} does not answer for {ip}"

    def _reroutes(self) -> Iterator[str]:
        for line in self._lines("router"):
            if self._next_hops.keys() & line.split():
                yield f"a route changed: {line}"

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

    def _lines(self, host: str) -> list[str]:
        return self._cluster.lab.log(host).splitlines()
