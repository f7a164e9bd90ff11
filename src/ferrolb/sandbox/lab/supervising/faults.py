"""Makes and heals faults; healing leaves no trace."""

from __future__ import annotations

import asyncio
import signal
import time
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import RefusedError
from ferrolb.sandbox.lab.network.namespaces import must_run, renew_namespace, run_in
from ferrolb.sandbox.lab.network.overlay import join_overlay, leave_overlay
from ferrolb.sandbox.lab.network.topology import INTERFACE, SWITCH, Host, NodeHost, Topology
from ferrolb.sandbox.lab.status import FaultEffect
from ferrolb.sandbox.lab.supervising.fault_kinds import (
    OPPOSITES,
    SCRIPTS,
    Fault,
    Where,
    cable_rules,
    parse_fault,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.sandbox.lab.network.relay import ApiRelay
    from ferrolb.sandbox.lab.nodes.node import RealNode
    from ferrolb.sandbox.lab.supervising.programs import Program

ALL: Final = "all"
"""Target of a relay's fault: every node."""

_SIGNALS: Final = {
    "kill": signal.SIGKILL,
    "stop": signal.SIGTERM,
    "restart": signal.SIGTERM,
    "freeze": signal.SIGSTOP,
}
"""What a real node's speaker gets; its kubelet starts it again."""


class Faults:
    """The faults of a lab; one of a kind a target."""

    def __init__(
        self,
        topology: Topology,
        *,
        programs: Mapping[str, Program],
        relays: Mapping[str, ApiRelay],
        nodes: Mapping[str, RealNode],
    ) -> None:
        """Take what can be broken; `nodes` are the real ones, if any."""
        self._nodes = nodes
        self._topology = topology
        self._programs = programs
        self._relays = relays
        # by kind's name and target: those that are active, with when they took effect
        self._active: dict[tuple[str, str], tuple[Fault, FaultEffect]] = {}
        self._outputs: dict[Fault, str] = {}
        self._lock = asyncio.Lock()

    def active(self) -> tuple[FaultEffect, ...]:
        """Return the faults in force, the oldest first."""
        return tuple(effect for _, effect in self._active.values())

    async def make(self, word: str, target: str) -> FaultEffect:
        """Make a fault; an active fault stays as it is.

        Raises:
            RefusedError: there is no such fault, or no such target for it.
            LabError: it could not be made.
        """
        if word in OPPOSITES:
            return await self.heal(OPPOSITES[word], target)
        fault = parse_fault(word, target)
        async with self._lock:
            key = (fault.kind.name, target)
            if key in self._active:
                known, effect = self._active[key]
                if known == fault:
                    return effect
                raise RefusedError(f"{known.word} is in force on {target}: clear it first")
            began = time.monotonic()
            await self._make(fault)
            # the command itself takes milliseconds: what counts is when it was through
            effect = _effect(fault, began, is_active=self._lasts(fault))
            if effect.is_active:
                self._active[key] = (fault, effect)
            return effect

    async def heal(self, word: str, target: str) -> FaultEffect:
        """Undo a fault; nothing happens if it is not in force.

        Raises:
            RefusedError: there is no such fault.
            LabError: it could not be undone.
        """
        name = OPPOSITES.get(word, word).partition(":")[0]
        async with self._lock:
            began = time.monotonic()
            if name == "kill":
                # a user that starts a speaker wants it to run, however it came to an end
                self._active.pop(("stop", target), None)
                if target not in self._nodes:  # there the kubelet does
                    await self._program(target).start()
            fault, _ = self._active.get((name, target), (None, None))
            if fault is None:
                kind = parse_fault(word if ":" in word else _with_value(name), target)
                return _effect(kind, began, is_active=False)
            await self._heal(fault)
            del self._active[name, target]
            return _effect(fault, began, is_active=False)

    async def _make(self, fault: Fault) -> None:
        match fault.kind.where:
            case Where.PROCESS:
                await self._signal(fault)
            case Where.CABLE:
                await self._cut(fault, self._host(fault.target))
            case Where.RELAY:
                for relay in self._chosen_relays(fault.target):
                    await (relay.close() if fault.kind.name == "api-stop" else _freeze(relay))
            case Where.ADDRESS:
                await self._address(fault, "add")
            case Where.OVERLAY:
                await leave_overlay(self._overlay_node(fault.target))
            case Where.SCRIPT:
                self._outputs[fault] = await self._run(fault, SCRIPTS[fault.kind.name][0], "")
            case Where.POWER:
                node = self._node(fault.target)
                await self._set_port(node.host, "down")
                await node.power_off()
                if self._topology.is_plain:  # other nodes have the relay's socket in theirs
                    await asyncio.to_thread(renew_namespace, self._topology, node.host)

    async def _heal(self, fault: Fault) -> None:
        match fault.kind.where:
            case Where.PROCESS if fault.target in self._nodes:
                await self._nodes[fault.target].signal_speaker(signal.SIGCONT)
            case Where.PROCESS:
                program = self._program(fault.target)
                program.thaw()
                await program.start()
            case Where.CABLE:
                await self._repair(fault, self._host(fault.target))
            case Where.RELAY:
                for relay in self._chosen_relays(fault.target):
                    relay.thaw()
                    await relay.open()
            case Where.ADDRESS:
                await self._address(fault, "delete")
            case Where.OVERLAY:
                await join_overlay(self._topology, self._overlay_node(fault.target))
            case Where.SCRIPT:
                await self._run(fault, SCRIPTS[fault.kind.name][1], self._outputs[fault])
            case Where.POWER:
                await self._power_on(fault.target)

    async def _power_on(self, target: str) -> None:
        node = self._node(target)
        if ("port-down", target) not in self._active:
            await self._set_port(node.host, "up")
        await node.power_on()

    async def _run(self, fault: Fault, script: str, stdin: str) -> str:
        if self._topology.node(fault.target) is None:
            raise RefusedError(f"{fault.target!r} is not a node")
        return await must_run(fault.target, ["sh", "-ec", script, fault.target], stdin=stdin)

    def _lasts(self, fault: Fault) -> bool:
        """Return whether a fault is in force until it is healed."""
        if fault.kind.where is Where.PROCESS and fault.target in self._nodes:
            return fault.kind.name == "freeze"  # else the kubelet starts the speaker again
        return fault.kind.name != "restart"

    async def _signal(self, fault: Fault) -> None:
        if fault.target in self._nodes:
            await self._nodes[fault.target].signal_speaker(_SIGNALS[fault.kind.name])
            return
        program = self._program(fault.target)
        match fault.kind.name:
            case "freeze":
                program.freeze()
            case "kill" | "stop":
                await (program.kill() if fault.kind.name == "kill" else program.stop())
                self._active.pop(("freeze", fault.target), None)  # what has ended is not frozen
            case _:
                await program.stop()
                await program.start()
                for name in ("kill", "stop", "freeze"):
                    self._active.pop((name, fault.target), None)

    async def _cut(self, fault: Fault, host: Host) -> None:
        if fault.kind.name == "port-down":
            await self._set_port(host, "down")
        else:
            await must_run(SWITCH, ["nft", "-f", "-"], stdin=cable_rules(fault, host.port))

    async def _repair(self, fault: Fault, host: Host) -> None:
        if fault.kind.name == "port-down":
            await self._set_port(host, "up")
        else:
            await must_run(SWITCH, ["nft", "delete", "table", "netdev", fault.table])

    async def _set_port(self, host: Host, state: str) -> None:
        await must_run(SWITCH, ["ip", "link", "set", host.port, state])

    async def _address(self, fault: Fault, verb: str) -> None:
        host = self._host(fault.target)
        address = fault.address
        nodad = ["nodad"] if address.version == 6 and verb == "add" else []
        prefix = f"{address}/{address.max_prefixlen}"
        argv = ["ip", "address", verb, prefix, "dev", INTERFACE, *nodad]
        if verb == "add":
            await must_run(host.name, argv)
        else:
            # a test may have taken it away itself
            await run_in(host.name, argv)

    def _node(self, target: str) -> RealNode:
        if not self._nodes:
            raise RefusedError("this lab has no real nodes: `kill` and `port-down` come close")
        if target not in self._nodes:
            raise RefusedError(f"no node {target!r}; there are {', '.join(self._nodes)}")
        return self._nodes[target]

    def _overlay_node(self, target: str) -> NodeHost:
        if not self._topology.has_overlay:
            raise RefusedError("this lab has no overlay: start it with --overlay")
        if (node := self._topology.node(target)) is None:
            raise RefusedError(f"{target!r} is not a node")
        return node

    def _program(self, target: str) -> Program:
        for name in (f"speaker-{target}", target):
            if name in self._programs:
                return self._programs[name]
        known = ", ".join(self._programs)
        raise RefusedError(f"no program for {target!r}; there are {known} (n1 is speaker-n1)")

    def _host(self, target: str) -> Host:
        host = self._topology.host(target)
        if host is None:
            known = ", ".join(host.name for host in self._topology.hosts)
            raise RefusedError(f"no host {target!r} on the segment; there are {known}")
        return host

    def _chosen_relays(self, target: str) -> list[ApiRelay]:
        if target == ALL:
            return list(self._relays.values())
        if target not in self._relays:
            known = ", ".join(self._relays)
            raise RefusedError(f"no node {target!r}; there are {known}, and {ALL!r} for each")
        return [self._relays[target]]


async def _freeze(relay: ApiRelay) -> None:
    relay.freeze()


def _with_value(name: str) -> str:
    """Return a word that can be parsed for a kind whose value does not matter any more."""
    return {
        "loss": "loss:1",
        "bursts": "bursts:1",
        "duplicate-address": "duplicate-address:0.0.0.0",
    }.get(name, name)


def _effect(fault: Fault, began: float, *, is_active: bool) -> FaultEffect:
    now = time.monotonic()
    # SIGKILL works at once; until the process is reaped, another speaker may have taken over
    at = began if is_active and fault.kind.name == "kill" else now
    return FaultEffect(
        kind=fault.word, target=fault.target, is_active=is_active, at=at, took_s=now - began
    )
