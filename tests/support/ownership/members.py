"""Stands in for the speaker's `Members`. The world gives the verdicts that memberlist would."""

import asyncio
from types import SimpleNamespace

from tests.support.ownership.nodes import GOSSIP_PORT, WAY_S
from tests.support.ownership.platform import Ignoring

from ferrolb.decisions.election import MARK, Report, with_report
from ferrolb.speaker.members.discovery import JOIN_PATIENCE_S


class Members:
    port = GOSSIP_PORT
    dead = former = missing = suspects = frozenset()
    """A search for these would not hasten the world's verdicts."""

    def __init__(self, process, callbacks):
        self._process, self._world = process, process.world
        self.on = callbacks
        self.is_fast = bool(process.node.protocol)
        self.grace_s = process.world.setup.grace_s if self.is_fast else 0.0
        self.metadata = _Metadata(process, callbacks)
        self.discovery = _Discovery(process)
        self.is_present, self.ping, self.send = process.is_present, process.ping, process.send

    @property
    def speakers(self):
        return dict(self._process.members)

    @property
    def names(self):
        return self._process.members.keys()

    def count(self):
        return len(self.names)

    def address_of(self, name):
        return SimpleNamespace(ip=self._world.nodes[name].gossip_ip)

    def speaker_at(self, ips):
        return next((self._world.by_ip[ip].name for ip in ips), None)

    def silent_since(self, _name):
        return None

    async def run(self):
        pass

    async def leave(self):
        self._world.tell_of_end(self._process.node, says_goodbye=True)

    # No mark is long or lost here.
    on_full_metadata = send_metadata = on_node = Ignoring().call


class _Metadata:
    inputs = SimpleNamespace(foreign=frozenset())

    def __init__(self, process, callbacks):
        self._process, self._on = process, callbacks
        setup = process.world.setup
        tells_times = setup.other_failover_s or setup.short_failover_s
        self.report = Report(
            protocol=process.node.protocol,
            is_starting=True,
            failover_s=process.times.long_s if tells_times else None,
            short_failover_s=setup.short_failover_s,
            is_move_harmless=setup.is_move_harmless,
        )

    def encode(self):
        return with_report(MARK, self.report)

    def publish_report(self, report):
        process = self._process
        self.report = report
        process.is_starting, process.has_api = report.is_starting, report.has_api
        process.world.after(WAY_S, process.world.gossip)
        self._on.described(self.encode())

    publish_harmless = Ignoring().call


class _Discovery:
    def __init__(self, process):
        self._process = process
        self.joined = asyncio.Event()

    async def find(self, on_listed):
        process = self._process
        on_listed(frozenset(process.world.nodes))
        await process.until(lambda: len(process.members) > 1, JOIN_PATIENCE_S)
        self.joined.set()

    async def follow_address(self, _is_local):
        pass

    rejoin = on_interfaces = Ignoring().call
