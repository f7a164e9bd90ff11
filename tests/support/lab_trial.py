"""Trials: a tenant gets its faults, a client tries its Service, and `ferrolb explain` is judged.

Many trials go through the same steps together, because most of their time is spent waiting.
"""

import json
import re
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import count
from typing import Any, Final

import httpx2
from tests.support.cluster import DEADLINE_S, start, wait_until
from tests.support.explaining import Output, paste_lines
from tests.support.lab_faults import Fault, Repair
from tests.support.lab_router import RoutedCluster
from tests.support.lab_tenant import NODES, Change, Tenant, remove_configuration
from tests.support.repetitions import IS_LONG

from ferrolb.sandbox.lab.folders import NODE_KUBECONFIG

_COMMANDS: Final = threading.Semaphore(2)
"""More at once would starve the speakers, which would take each other for dead."""

_HARMLESS: Final = ("annotationIgnored", "bfdDown", "outsideSubnets", "poolInvalid", "poolNotFound")
"""For a Service that is announced, these are remarks, and `explain` exits with 0."""
_PROMISED: Final = (
    "externalTrafficPolicy",
    "ipFamilyPolicy",
    "loadBalancerIP",
    "loadBalancerSourceRanges",
    "type",
)
"""What a user has asked for in a Service's spec, and no pasted line may change."""

_DEAF: Final = """
table inet deaf { chain deaf { type filter hook prerouting priority raw;
  tcp dport 80 drop; }; }
"""
"""A node without a speaker would still serve clients that remember it. Its Pods go on."""

_runs = count()


@dataclass(kw_only=True, eq=False)
class Trial:
    """One tenant's course, and what was seen in it. Without faults, it is a healthy one."""

    name: str
    given: tuple[Change, ...] = ()
    faults: tuple[Fault, ...] = ()
    tenant: Tenant = field(init=False)
    has_failed_request: bool = False
    repaired: list[Fault] = field(default_factory=list)
    has_failed_over: bool = False
    error: Exception | None = None

    @property
    def remaining(self) -> list[Fault]:
        return [one for one in self.faults if one not in self.repaired]

    @property
    def has_remedy(self) -> bool:
        return any(one.repair is not Repair.BY_HAND for one in self.faults)

    def build(self) -> None:
        early = [one for one in self.faults if one.is_from_start]
        self.tenant.add([*self.given, *early])
        if not early:
            self.wait_served()

    def inject(self) -> None:
        self.tenant.add(one for one in self.faults if not one.is_from_start)

    def observe(self) -> None:
        """Let the client find out what the remaining faults do."""
        if any(one.is_outage for one in self.remaining):
            self._wait("a request fails", lambda: not self.tenant.is_served())
            self.has_failed_request = True
        else:
            self.wait_served()

    def diagnose_and_repair(self) -> None:
        """Each answer must name one of the remaining faults, which is then repaired."""
        while self.remaining:
            answer = self._wait_answer(f"it names {self.name}", self._is_expected)
            if self._was_repaired_too(answer):
                self.repaired += self.remaining
                return
            named = [one for one in self.remaining if one.code == answer["code"]]
            [fault] = named or self.remaining
            self.observe()
            if not named:
                self._judge_remark(fault, answer)
            self._repair(fault, answer["do"])
            self.repaired.append(fault)

    def wait_served(self) -> None:
        self._wait("a request succeeds", self.tenant.is_served)

    def wait_healthy(self) -> None:
        self.wait_served()
        if not any(one.lingers for one in self.faults):
            self._wait_answer("there is no finding", _has_no_finding)

    def _is_expected(self, status: int, answer: Any) -> bool:
        """Faults that `explain` can be sure of come before those that it cannot."""
        if codes := [one.code for one in self.remaining if one.code and not one.is_remark]:
            is_told = answer["code"] in codes and (status != 0 or answer["code"] in _HARMLESS)
            is_named = is_told and not self._awaits_reports(answer)
            return is_named or self._was_repaired_too(answer)
        [fault] = self.remaining
        remarks = [one["code"] for one in answer["findings"]]
        if answer["code"] in {"probesUnanswered", "targetPortNotDeclared"}:  # advice in comments
            answer = answer | {"do": [line for line in answer["do"] if not line.startswith("#")]}
        return _has_no_finding(status, answer) and fault.code in ("", *remarks)

    def _awaits_reports(self, answer: Any) -> bool:
        """An edit of a shared object is commented out until each node has reported the fault."""
        named = [one for one in self.remaining if one.code == answer["code"]]
        is_pasted = all(one.repair is Repair.PASTED for one in named)
        return is_pasted and all(line.startswith("#") for line in answer["do"])

    def _was_repaired_too(self, answer: Any) -> bool:
        """The commands for one fault may also take care of the next."""
        has_pasted = any(one.repair is not Repair.BY_HAND for one in self.repaired)
        is_sound = answer["severity"] == "ok" and answer["code"] not in _HARMLESS
        return has_pasted and is_sound and self.tenant.is_served()

    def _judge_remark(self, fault: Fault, answer: Any) -> None:
        """The text shows the remark, if there can be one, and `--connect` makes it the verdict."""
        for one in answer["findings"]:
            if one["code"] == fault.code:
                text = self._explain().text
                assert one["text"] in text, (one["text"], text)
        connected = self._connect()
        assert connected["code"] == (fault.code or "notConnected"), connected
        assert "works" not in answer["verdict"] + connected["verdict"]

    def _repair(self, fault: Fault, do: list[str]) -> None:
        tenant = self.tenant
        if fault.repair is Repair.BY_HAND:
            tenant.remove(fault)
            return
        if fault.repair is Repair.COMMENTED_OUT:
            assert all(line.startswith("#") for line in do), do
        if fault.repair is not Repair.PASTED:
            do = [re.sub("^# (?=kubectl |printf )", "", line) for line in do]
        assert not all(line.startswith("#") for line in do), do
        assert {*re.findall(r"team-\d+", str(do))} <= {tenant.name}, do
        before, addresses = tenant.service()["spec"], tenant.addresses()
        with _COMMANDS:
            paste_lines(tenant.cluster, "\n".join(do))
        if fault.repair is not Repair.COMMENTED_OUT:
            after = tenant.service()["spec"]
            assert all(after.get(key) == before.get(key) for key in _PROMISED), do
            assert {*tenant.addresses()} >= {*addresses}, do

    def _connect(self) -> Any:
        """Return the answer of `explain --connect` on the client, which must exit with 1."""
        lab = self.tenant.cluster.lab
        words = [f"{self.tenant.name}/web", f"--kubeconfig={lab.folder / NODE_KUBECONFIG}"]
        argv = [sys.executable, "-m", "ferrolb", "explain", *words, "--connect", "-ojson"]
        done = lab.exec("client", argv, timeout_s=DEADLINE_S)
        assert done.returncode == 1, done.stdout + done.stderr
        return json.loads(done.stdout)

    def _explain(self, *words: str) -> Output:
        cluster = self.tenant.cluster
        log = cluster.folder / f"explain-{next(_runs)}.log"
        with _COMMANDS:
            words = (f"{self.tenant.name}/web", *words)
            command = start("explain", *words, log=log, env=cluster.environment)
            wait_until("explain ends", lambda: command.popen.poll() is not None)
        return Output(command.popen.wait(), command.text())

    def _wait_answer(self, what: str, is_right: Callable[[int, Any], bool]) -> Any:
        seen = []

        def check() -> bool:
            # a doubt about the Pods would stand before a remark
            has_remark = any(one.code in _HARMLESS for one in self.remaining)
            doubts = ["--ignore=probesUnanswered,targetPortNotDeclared"] if has_remark else []
            output = self._explain("-ojson", *doubts)
            seen[:] = [json.loads(output.text)]
            return is_right(output.status, seen[0])

        self._wait(what, check, pause_s=5.0, seen=seen)
        return seen[0]

    def _wait(self, what: str, check: Callable[[], bool], *, pause_s=2.0, seen=()) -> None:
        """Like `wait_until`, with pauses long enough for dozens of trials to wait at once."""
        waited_s = 0.0  # without the checks, which mostly queue behind those of other trials
        while not check():
            if waited_s > DEADLINE_S:
                last = seen[0] if seen else self._explain("-owide").text
                raise AssertionError(f"not within {DEADLINE_S:.0f} s: {what}; explain says {last}")
            step_s = min(0.3 + waited_s, pause_s)
            time.sleep(step_s)
            waited_s += step_s


def _has_no_finding(status: int, answer: Any) -> bool:
    severities = {one["severity"] for one in (answer, *answer["findings"])}
    return status == 0 and severities == {"ok"} and not answer["do"]


def run_together(
    cluster: RoutedCluster, api: httpx2.Client, trials: Sequence[Trial], *, fails_nodes: bool
) -> None:
    """Take trials through all steps. One that fails keeps its error, and the others go on."""
    healthy = [one for one in trials if not one.faults]
    faulty = [one for one in trials if one.faults]
    for one in trials:
        one.tenant = Tenant(cluster, api)
    try:
        _each(healthy, Trial.build)
        _each(faulty, Trial.build)
        _each(faulty, Trial.inject)
        _each(faulty, Trial.observe)
        _each(healthy, Trial.wait_healthy)
        _each(faulty, Trial.diagnose_and_repair)
        _each(faulty, Trial.wait_healthy if IS_LONG else Trial.wait_served)
        _each(healthy, Trial.wait_served)
        if fails_nodes:
            _fail_each_node(cluster, [*healthy, *(one for one in faulty if one.has_remedy)])
    finally:
        with ThreadPoolExecutor(4) as threads:
            list(threads.map(lambda one: one.tenant.close(), trials))
        remove_configuration(api)


def _fail_each_node(cluster: RoutedCluster, trials: Sequence[Trial]) -> None:
    for node in NODES:
        with _failed(cluster, node):
            _each(trials, Trial.wait_served)
    for one in trials:
        one.has_failed_over = one.error is None


@contextmanager
def _failed(cluster: RoutedCluster, node: str) -> Iterator[None]:
    lab = cluster.lab
    lab.fault("kill", node)
    assert lab.exec(node, ["nft", "-f", "-"], stdin=_DEAF).returncode == 0
    try:
        yield
    finally:
        lab.exec(node, ["nft", "delete table inet deaf"])
        lab.heal("kill", node)
        cluster.wait_members()


def _each(trials: Sequence[Trial], step: Callable[[Trial], None]) -> None:
    def take(trial: Trial) -> None:
        try:
            step(trial)
        except Exception as error:  # noqa: BLE001 - the trial's own test raises it
            trial.error = error

    with ThreadPoolExecutor(len(trials) + 1) as threads:
        threads.map(take, [one for one in trials if one.error is None])
