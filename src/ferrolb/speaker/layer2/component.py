"""The layer 2 component: decides which Services this node answers ARP and NDP for, and reports."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import addresses_of, service_key
from ferrolb.model import BadAddress, NodeName, parse_address
from ferrolb.platform.kube import NodeOwner, ServiceStatusWriter, announced_service_from
from ferrolb.platform.runtime import in_pieces
from ferrolb.speaker.duplicate_reports import DuplicateReports
from ferrolb.speaker.layer2.conflicts import Conflicts
from ferrolb.speaker.layer2.fitness import FitnessReporter
from ferrolb.speaker.layer2.leftovers import LeftoverAddresses
from ferrolb.speaker.layer2.services import ServiceAnnouncer
from ferrolb.speaker.layer2.twins import TwinInterfaces
from ferrolb.speaker.layer2.unannounced import UnannouncedReporter
from ferrolb.speaker.reports import Reports
from ferrolb.speaker.service_status import ServiceStatusReconciler
from ferrolb.speaker.service_status_plan import Share

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.decisions.announce import View
    from ferrolb.model import InterfaceRule, IPAddress, MacAddress, ServiceKey
    from ferrolb.protocols.arp_ndp import Claimed
    from ferrolb.speaker.interfaces.component import Interfaces
    from ferrolb.speaker.members.component import OtherSpeakers
    from ferrolb.speaker.shared import Shared

NEW_ADDRESS_AGE: Final = timedelta(hours=1)
"""How long the first speakers may start after an address's assignment, and still probe it."""


class Layer2:
    """Announces this node's addresses by ARP and NDP, and reports them in events and statuses."""

    def __init__(
        self,
        shared: Shared,
        interfaces: Interfaces,
        speakers: OtherSpeakers,
        *,
        changed: Callable[[], None],
    ) -> None:
        """Create the speaker's layer-2 announcer, and its reporters of events and statuses.

        `changed` is called when this node begins or stops announcing a Service.
        """
        self._shared = shared
        self._interfaces = interfaces
        self._speakers = speakers
        self._changed = changed
        self.services: Final = ServiceAnnouncer(
            decide=speakers.decide,
            services=shared.watches.services,
            sharers=shared.sharers,
            announcer=interfaces.handle,
            reports=Reports(
                node=shared.node,
                metrics=shared.metrics,
                client_metrics=shared.client_metrics,
                recorder=shared.recorder,
                status_changed=self._on_announced,
                is_resumed=self._is_resumed,
            ),
            life=shared.life,
        )
        self.duplicates: Final = DuplicateReports(shared, announced=self._owned_addresses)
        self._statuses = ServiceStatusReconciler(
            node=shared.node,
            statuses=shared.watches.l2_statuses,
            writer=ServiceStatusWriter(
                shared.client, namespace=shared.options.namespace, metrics=shared.client_metrics
            ),
            announced=self._status_of,
            stand_ins=speakers.stand_ins,
            shares=self._shares_of,
            report_duplicates=self.duplicates.report,
            election_key=lambda key: str(
                speakers.failover.machine.services.election_key(key) or ""
            ),
            is_pinned=speakers.failover.machine.services.is_pinned,
            node_owner=self._node_owner,
            observer=shared.failures,
            give_way=shared.recorder.give_way,
        )
        self._unannounced = UnannouncedReporter(
            node=shared.node,
            services=shared.watches.services,
            sharers=shared.sharers,
            recorder=shared.recorder,
            turn=shared.decided,
            list_speakers=None
            if speakers.members is None
            else speakers.members.discovery.list_pods,
        )
        self._conflicts = Conflicts(
            node=shared.node,
            announcer=interfaces.announcer,
            recorder=shared.recorder,
            ask=speakers.failover.check_held,
            users=self.services.users_of,
            is_speaker=speakers.is_node,
        )
        self.twins: Final = TwinInterfaces(
            shared,
            interfaces,
            users=self.services.users_of,
            twins_changed=speakers.failover.follow_interfaces,
        )
        """The detector of this node's interfaces that are on the same Ethernet segment.

        Start its `run` task before announcing any address.
        """
        self.fitness: Final = FitnessReporter(shared, interfaces, speakers)
        self._leftovers = LeftoverAddresses(
            node=shared.node,
            services=shared.watches.services,
            sharers=shared.sharers,
            recorder=shared.recorder,
        )

    def _owned_addresses(self, key: ServiceKey) -> tuple[IPAddress, ...]:
        owned = self.services.owned(key)
        return () if owned is None else owned.addresses

    def _is_resumed(self, key: ServiceKey) -> bool:
        """Return whether the `nodeAssigned` Event of the previous speaker here is still the newest.

        After a short absence, the status object shows that. After a long one, it may be stale.
        """
        if self._shared.life.is_resuming:
            return self._statuses.is_reported(key)
        has_stayed = self._speakers.failover.machine.services.has_outlasted_restart(key)
        return has_stayed and self._statuses.is_reported_alone(key)

    def _node_owner(self, name: str) -> NodeOwner | None:
        node = self._shared.watches.nodes.get(("", name))
        return NodeOwner(name, node.metadata.uid) if node and node.metadata.uid else None

    def _status_of(self, key: ServiceKey) -> InterfaceRule | None:
        """Return the interfaces for this node's ServiceL2Status; None if it should have none.

        A node that is handing a Service over still answers ARP and NDP until its successor does,
        but never replaces the successor's ServiceL2Status. It may never see the successor's frames,
        and the two nodes would then keep replacing each other's object.
        """
        if self.services.has_successor(key) and not self._statuses.is_reported_alone(key):
            return None
        return self.services.interfaces_of(key)

    def _shares_of(self, key: ServiceKey) -> dict[NodeName, Share]:
        """Return the Service's addresses that this node answers for, by the node that owns them.

        The owner is another node if this one answers on behalf of its absent speaker. The result is
        empty unless the Service's addresses are placed on nodes separately.
        """
        keys = self.services.part_keys(key)
        shares: dict[NodeName, Share] = {}
        if len(keys) == 1:
            return shares
        for stand_in in filter(None, map(self._speakers.stand_ins.get, keys)):
            earlier = shares[stand_in.owner].addresses if stand_in.owner in shares else ()
            shares[stand_in.owner] = Share(stand_in.interfaces, (*earlier, *stand_in.addresses))
        own = self.services.owned(key)
        if own is not None:
            shares[self._shared.node] = Share(own.interfaces, own.addresses)
        return shares

    async def run(self) -> None:
        """Keep the layer 2 events and ServiceL2Status objects up to date, until cancelled."""
        shared = self._shared
        async with asyncio.TaskGroup() as group:
            group.create_task(self._conflicts.run(), name="conflicts")
            group.create_task(self.fitness.run(), name="fitness")
            group.create_task(self._leftovers.run(), name="leftovers")
            group.create_task(self._report_unannounced(), name="unannounced")
            await shared.decided.wait()  # until then, objects of an earlier run would be deleted
            await self._statuses.run(await shared.status_owner())

    async def _report_unannounced(self) -> None:
        gauge = self._shared.unannounced
        with (
            gauge.following(self._unannounced.reasons),
            gauge.following(self.services.unannounced_reasons),
        ):
            await self._unannounced.run()

    def recall_owners(self) -> None:
        """At startup, seed the failover state with the nodes that ServiceL2Status objects name."""
        watches = self._shared.watches
        machine = self._speakers.failover.machine
        machine.services.follow_ages(self._is_new)
        for status in watches.l2_statuses.values():
            if status.labels is None or not status.status.node:
                continue
            obj = watches.services.get(status.labels.key)
            if obj is None:
                continue
            ips = addresses_of(announced_service_from(obj))
            key = parse_address(status.labels.election_key)
            for ip in _reported_addresses(ips, status.labels.addresses):
                machine.services.on_reported(
                    ip,
                    NodeName(status.status.node),
                    election_key=None if isinstance(key, BadAddress) else key,
                    is_pinned=status.labels.is_pinned,
                    now=self._shared.now(),
                )

    def _is_new(self, key: ServiceKey) -> bool:
        """Return whether a Service's addresses are unused if they have no record.

        Other speakers may have left no status, and an old status may have been deleted.
        """
        watches = self._shared.watches
        obj = watches.services.get(key)
        if obj is None or obj.assigned_at is None or watches.l2_statuses.is_absent:
            return False
        is_recent = datetime.now(UTC) - obj.assigned_at < NEW_ADDRESS_AGE
        return is_recent and not self._speakers.failover.machine.is_plain

    async def advance_own_services(self) -> None:
        """At startup, move the Services that this node will probably announce to the queue's front.

        A wrong guess changes only the order in which Services are decided.
        """
        if self._speakers.members is None:
            return
        machine = self._speakers.failover.machine
        async for obj in in_pieces(self._shared.watches.services.values()):
            parsed = (parse_address(entry.ip) for entry in obj.ingress)
            first = next((ip for ip in parsed if not isinstance(ip, BadAddress)), None)
            if first is not None and machine.services.is_likely_owner(first):
                self._shared.passes.advance([(obj.metadata.namespace, obj.metadata.name)])

    def subscribe(self) -> None:
        """Have Service changes trigger the checks for unannounced and leftover addresses."""
        self._shared.watches.services.subscribe(self._unannounced.on_service)
        self._shared.watches.services.subscribe(self._leftovers.on_service)

    def claimants(self) -> dict[IPAddress, MacAddress]:
        """Return the other hosts that keep answering for addresses announced here."""
        return self._conflicts.claimants()

    def kept_addresses(self) -> dict[IPAddress, str]:
        """Return addresses of Services that this node's kernel answers for, with the interface."""
        return self._leftovers.reported

    def hasten(self) -> None:
        """Retry failed ServiceL2Status writes soon: the API server is back."""
        self._statuses.hasten()

    def set_view(self, view: View) -> None:
        """Decide and report by this snapshot of pools, advertisements, nodes and speakers."""
        self.twins.rank()
        self.services.set_view(view)
        self._unannounced.set_view(view)
        self.fitness.set_view(view)
        node = self._shared.watches.nodes.get(("", self._shared.node))
        self._leftovers.set_view(view, own=frozenset(() if node is None else node.addresses))

    def set_foreign(self, speakers: frozenset[NodeName]) -> None:
        """Record which nodes run MetalLB's speaker instead of FerroLB's.

        The Warning event about an unannounced Service cannot be left to those nodes.
        """
        self._unannounced.set_others(speakers)

    def touch_status(self, key: ServiceKey) -> None:
        """Update the ServiceL2Status of a Service whose failover state has changed."""
        self._statuses.touch(key)

    def on_endpoints(self, key: ServiceKey) -> None:
        """Check again whether any node announces a Service whose endpoints have changed."""
        self._unannounced.on_endpoints(key)

    def on_interfaces(self) -> bool:
        """Apply the node's changed interfaces; return whether to decide all Services again."""
        interfaces = self._interfaces
        self.twins.rank()
        self.fitness.publish()
        self._leftovers.set_interfaces(interfaces.of_node, interfaces.usable)
        reach = interfaces.announcer.reach
        usable = (each.name for each in interfaces.working() if not reach.has_no_socket(each))
        return self.services.set_interfaces(
            interfaces.interface_names(), usable=frozenset(usable), closed=interfaces.closed_sockets
        )

    def on_claim(self, claim: Claimed) -> bool:
        """Handle an ARP or NDP frame in which another host says that it has one of our addresses.

        Return whether this node has already stopped announcing that address.
        """
        holders = self._interfaces.announcer.holders(claim.ip)
        if holders:
            self._conflicts.on_claim(claim.ip, claim.mac, now=self._shared.now())
        self._shared.passes.advance(map(service_key, holders))  # the claimant may be elected by now
        return not holders

    def _on_announced(self, key: ServiceKey) -> None:
        self._statuses.touch(key)
        self._shared.write_gate.on_change(now=self._shared.now())
        self._conflicts.touch()
        self._changed()


def _reported_addresses(ips: Sequence[IPAddress], listed: str) -> Sequence[IPAddress]:
    """Return those of a Service's addresses that a ServiceL2Status is about, in one IP family.

    `listed` has the status's addresses, separated by commas. If it is empty, the first is meant.
    """
    if not listed:
        return ips[:1]
    named = [ip for ip in ips if str(ip) in listed.split(",")]
    return [ip for ip in named if ip.version == named[0].version]
