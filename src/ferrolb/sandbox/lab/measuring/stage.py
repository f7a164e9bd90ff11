"""What every measurement of layer 2 needs: a lab with one Service, its announcer, a judge."""

from __future__ import annotations

import json
import random
import sys
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.model import IPAddress, Json, JsonObject, MacAddress, NodeName
from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab.errors import LabError
from ferrolb.sandbox.lab.judging.invariants import Bounds
from ferrolb.sandbox.lab.judging.judge import Judge
from ferrolb.sandbox.lab.measuring.asking import Settings
from ferrolb.sandbox.lab.measuring.scenery import IPV4, IPV6, POD_PORT, SERVICE, prepare
from ferrolb.sandbox.lab.network.topology import INTERFACE, SEGMENT

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.sandbox.lab.client import Lab
    from ferrolb.sandbox.lab.judging.sightings import Sighting
    from ferrolb.sandbox.lab.judging.witness import Witness
    from ferrolb.sandbox.lab.status import LabStatus, NodeStatus


SETTLE_S: Final = 1.5
"""A node that has answered alone for so long owns an address."""
PROBE_S: Final = 0.005
"""From one question for an address to the next."""

_MANY_NODES: Final = 10
_MANY_PROBE_S: Final = 0.1
"""The same with more nodes: each question wakes every speaker, and they share this machine."""

_ASKER_NUMBER: Final = 251
"""Last byte of the addresses of the requesters in latency measurements."""
_ASKER_MAC: Final = MacAddress(bytes.fromhex("02fe000000fb"))
_OWNER_S: Final = 30.0
"""Longer than any failover may take."""
_POLL_S: Final = 0.05
_JITTER_S: Final = 2.0
"""Faults come at any phase of whatever runs periodically."""
_JUDGED_S: Final = 2.0
"""Of the end of a run: without an excuse, and longer than any single breach has to last."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Stage:
    """A lab in which one Service is announced in both families."""

    lab: Lab
    judge: Judge
    """Knows both addresses before there is a Service; faults are made through it."""
    status: LabStatus

    @classmethod
    def of(cls, lab: Lab) -> Stage:
        """Prepare a lab for measuring.

        Raises:
            LabError: no node announces the Service.
        """
        status = lab.status()
        for node in status.nodes[:2]:
            lab.add_pod(
                f"{SERVICE}-{node.name}", node.name, labels={"app": SERVICE}, ports=(POD_PORT,)
            )
        stage = cls(lab=lab, judge=Judge(lab), status=status)
        for ip in (IPV4, IPV6):
            stage.judge.expect(ip)
        stage.stir()
        prepare(lab.kubeconfig)
        stage.owner(IPV4)
        stage.owner(IPV6)
        # a busy machine takes longer than any excuse lasts until the Service has its addresses
        stage.judge.start = time.monotonic()
        return stage

    @property
    def witness(self) -> Witness:
        """What sees the wire."""
        return self.judge.witness

    def node(self, name: NodeName) -> NodeStatus:
        """Return the node of that name."""
        return next(node for node in self.status.nodes if node.name == name)

    def owner(self, ip: IPAddress, *, but: NodeName | None = None) -> NodeName:
        """Wait until one node alone has answered for a moment, and return it.

        Args:
            ip: the address.
            but: not this one.

        Raises:
            LabError: that did not happen in time.
        """

        def alone() -> NodeName | None:
            since = time.monotonic() - SETTLE_S
            spans = self.witness.timeline(since).get(ip, ())
            nodes = {span.nodes for span in spans}
            if len(nodes) == 1 and spans[0].first <= since:
                ((*owners,),) = nodes
                if len(owners) == 1 and owners[0] != but:
                    return owners[0]
            return None

        owner = _await_some(alone, _OWNER_S + SETTLE_S)
        if owner is None:
            raise LabError(f"no single node answers for {ip} after {_OWNER_S:.0f} s")
        return owner

    def steady_owner(self) -> NodeName:
        """Wait for the owner, and then some time that is never the same."""
        owner = self.owner(IPV4)
        time.sleep(random.uniform(0, _JITTER_S))  # noqa: S311 - no secret depends on it
        return owner

    def first_claim(self, since: float, ip: IPAddress = IPV4, *, but: NodeName) -> Sighting | None:
        """Wait for a claim of another node; None: there was none in time."""

        def seen() -> Sighting | None:
            claims = self.witness.claims(since, ip)
            return next(
                (claim for claim in claims if claim.kind.is_claim and claim.node != but), None
            )

        return _await_some(seen, _OWNER_S)

    def first_answer(self, since: float, ip: IPAddress, *, but: NodeName) -> float | None:
        """Wait until another node has answered the client, and return when; None as above."""

        def seen() -> float | None:
            spans = self.witness.timeline(since).get(ip, ())
            answers = (span.first_answer for span in spans if {*span.nodes} - {but})
            return next((at for at in answers if at is not None), None)

        return _await_some(seen, _OWNER_S)

    def await_ready(self, node: str) -> None:
        """Wait until a node's speaker does its work.

        Raises:
            LabError: it does not in time.
        """
        ask = ["curl", "-sf", "-o", "/dev/null", "http://127.0.0.1:17472/readyz"]
        if _await_some(lambda: self.lab.exec(node, ask).returncode == 0 or None, START_S) is None:
            raise LabError(f"the speaker of {node} is not ready after {START_S:.0f} s")

    def speaker_pid(self, node: NodeName) -> int:
        """Return the process of a node's speaker, as the lab sees it."""
        name = f"speaker-{node}"
        return next(program.pid for program in self.lab.status().programs if program.name == name)

    def pin(self, node: NodeName, cpu: int) -> None:
        """Let a node's speaker run on one CPU only."""
        self._pin(node, cpu, str(self.speaker_pid(node)))

    def _pin(self, node: NodeName, cpu: int, pid: str) -> None:
        done = self.lab.exec(node, ["taskset", "--all-tasks", "-pc", str(cpu), pid])
        if done.returncode:
            raise LabError(f"a program of {node} cannot be pinned: {done.stderr.strip()}")

    def yield_cpu(self, node: NodeName, cpu: int) -> None:
        """Put all of the lab's programs on one CPU, where all but a node's speaker give way to it.

        In a cluster the API server and the controller run on other machines.
        """
        speaker = f"speaker-{node}"
        programs = self.lab.status().programs
        pids = [str(program.pid) for program in programs if program.pid and program.name != speaker]
        self.pin(node, cpu)
        for pid in ("1", *pids):
            self._pin(node, cpu, pid)
            # not mere niceness, which lets the running process finish some milliseconds
            done = self.lab.exec(node, ["chrt", "--idle", "--all-tasks", "--pid", "0", pid])
            if done.returncode:
                raise LabError(f"priorities cannot be lowered: {done.stderr.strip()}")

    def ask(self, how: str, ip: IPAddress, count: int, *, cpu: int, rate: float = 0) -> JsonObject:
        """Run the asking client in the client's namespace and return what it prints."""
        settings = Settings(
            interface=INTERFACE,
            ip=ip,
            mac=_ASKER_MAC,
            ipv4=SEGMENT[0][_ASKER_NUMBER],
            ipv6=SEGMENT[1][_ASKER_NUMBER],
            count=count,
            cpu=cpu,
            rate=rate,
        )
        words = [
            sys.executable,
            "-m",
            "ferrolb.sandbox.lab.measuring.asking",
            how,
            json.dumps(settings.to_json()),
        ]
        done = self.lab.exec("client", words, timeout_s=120.0)
        if done.returncode:
            raise LabError(f"the asking client failed: {done.stderr.strip()}")
        result: JsonObject = json.loads(done.stdout)
        return result

    def calm(self) -> None:
        """Stop everything that measures for itself; the judge sees nothing meanwhile."""
        self.judge.pause()

    def stir(self) -> None:
        """Undo `calm`."""
        is_large = len(self.status.nodes) > _MANY_NODES
        self.judge.resume(interval_s=_MANY_PROBE_S if is_large else PROBE_S)

    def verdict(self, bounds: Bounds | None = None) -> JsonObject:
        """Watch on until the last fault is no excuse any more, and say which invariants broke.

        Raises:
            LabError: the witness has missed frames, so that nothing can be said.
        """
        bounds = bounds or Bounds.of(len(self.status.nodes), self.status.failover_time_s)
        self.stir()
        end = time.monotonic() + bounds.failover_s + _JUDGED_S
        while time.monotonic() < end:
            time.sleep(_POLL_S)
        broken = self.judge.verdict(bounds)
        found: list[Json] = [violation.to_json() for violation in broken]
        kept: JsonObject = {"records": str(self.judge.keep_records(broken))} if broken else {}
        return {"violations": found, "judged_s": round(self.judge.judged_s(bounds), 1), **kept}


def _await_some[T](look: Callable[[], T | None], within_s: float) -> T | None:
    """Look at what the witness has seen until there is something; None: there was nothing in time.

    The witness is another process, which is asked and does not call.
    """
    deadline = time.monotonic() + within_s
    while time.monotonic() < deadline:
        if (found := look()) is not None:
            return found
        time.sleep(_POLL_S)
    return None
