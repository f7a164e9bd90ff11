"""The BGP backend that passes routes to frr-k8s, and reads back whether it announces them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.announce import Obstacle, routes_by_peer, session_id
from ferrolb.decisions.config import BgpConfig, frr_prefixes
from ferrolb.platform.kube import HOSTNAME_LABEL, FrrConfigurationWriter, FrrNode
from ferrolb.speaker.bgp.frr_k8s import FrrK8s

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.model import BgpPeer, IPAddress, Route, ServiceKey
    from ferrolb.platform.kube import Change, FrrNodeStateObject, RawObject
    from ferrolb.platform.net import InterfaceMonitor
    from ferrolb.speaker.shared import Shared

_KEPT: Final = "; until this is fixed, routers keep their old routes"
_MAX_OMISSIONS: Final = 5
"""The most messages to report about BGPPeer fields that cannot be passed on to frr-k8s.

There may be hundreds; the rest are only counted.
"""

_SETTINGS: Final = {
    "sourceaddress": "sourceAddress",
    "withAsPathPrepend": "asPathPrepend",
    "withCommunity": "communities",
    "withLocalPref": "localPref",
}
"""The settings that an FRRConfiguration has under another name."""

_UNWRITTEN: Final = Obstacle("the route is not in the node's FRRConfiguration yet", is_pending=True)
_ABSENT: Final = Obstacle("frr-k8s is not installed, or its resources may not be read")


class FrrBackend:
    """Announces routes by writing an FRRConfiguration for frr-k8s.

    BGP sessions are assumed to be up, because frr-k8s publishes their state minutes late.
    """

    def __init__(
        self,
        shared: Shared,
        monitor: InterfaceMonitor,
        *,
        changed: Callable[[], None],
        reload: Callable[[], None],
    ) -> None:
        """Create the backend, and subscribe it to FRRConfigurations and FRRNodeStates.

        It calls `changed` when the routes that FRR announces may have changed, and `reload` when
        the result of `faults` may have.
        """
        self._shared = shared
        self._monitor = monitor
        self._changed = changed
        self._reload = reload
        self._configurations = shared.watches.frr_configurations
        self._states = shared.watches.frr_node_states
        self._config = BgpConfig()
        self._routes: dict[ServiceKey, Mapping[str, tuple[Route, ...]]] = {}
        self._sources: frozenset[IPAddress] = frozenset()
        # the prefixes in the FRRConfiguration, by `BgpPeer.endpoint`
        self._written: Mapping[tuple[str, int, str], frozenset[str]] = {}
        self._frr = FrrK8s(
            configurations=self._configurations,
            writer=FrrConfigurationWriter(
                shared.client,
                namespace=shared.options.frr_namespace or shared.options.namespace,
                metrics=shared.client_metrics,
            ),
            wanted=self._wanted_frr_node,
            decided=shared.decided,
            reported=self._on_result,
            observer=shared.failures,
        )
        self._configurations.subscribe(self._on_configuration)
        self._states.subscribe(self._on_state)

    async def run(self) -> None:
        """Keep the FRRConfiguration up to date, until cancelled."""
        self._changed()
        await self._frr.run()

    def hasten(self) -> None:
        """Retry a failed write of the FRRConfiguration soon: the API server is back."""
        self._frr.hasten()

    def set_config(self, config: BgpConfig) -> None:
        """Set the BGP configuration, and schedule an update of this node's FRRConfiguration.

        Call this also when the Node's labels have changed.
        """
        if config != self._config:
            self._config = config
            self.interfaces_changed()
            self._frr.reconsider()
            self._changed()
        self._frr.touch()

    def set_routes(self, key: ServiceKey, routes: Mapping[str, tuple[Route, ...]]) -> None:
        """Announce exactly these routes for a Service, by name of the BGPPeer."""
        if routes:
            self._routes[key] = routes
        else:
            self._routes.pop(key, None)
        self._frr.touch()

    def interfaces_changed(self) -> None:
        """Check which source addresses of BGPPeers the node has."""
        wanted = {peer.source_address for peer in self._config.peers} - {None}
        interfaces = self._monitor.by_index.values() if wanted else ()
        sources = frozenset(
            ip for interface in interfaces for ip in interface.addresses if ip in wanted
        )
        # without the node's own address, FRR would connect from one that the router does not expect
        own = (peer.source_address for peer in self._config.peers if peer.source_from)
        sources = sources.union(filter(None, own))
        if sources != self._sources:
            self._sources = sources
            self._frr.reconsider()

    def obstacle(self, peer: BgpPeer, route: Route) -> Obstacle | None:
        """Return why FRR does not announce a route to a peer, or None if it does.

        A route that FRR already has counts as announced despite a configuration error, because FRR
        then keeps its old routes.
        """
        is_written = str(route.prefix) in self._written.get(peer.endpoint, ())
        if is_written and all(state.has(route.prefix) for state in self._states.values()):
            return None
        if error := next(self._errors(), ""):
            return Obstacle(error)
        return _ABSENT if self._configurations.is_absent else _UNWRITTEN

    def working_sessions(self) -> frozenset[str]:
        """Return the IDs of all BGP sessions in the FRRConfiguration, which are assumed to be up.

        Return none while the API server, frr-k8s or FRR rejects the configuration.
        """
        if any(self._errors()):
            return frozenset()
        peers = [peer for peer in self._config.peers if peer.endpoint in self._written]
        return frozenset(
            session_id(peer.name, version)
            for peer in peers
            for version in (4, 6)
            if peer.carries(version)
        )

    def faults(self) -> list[str]:
        """Return a line for each frr-k8s error, and each BGPPeer field that cannot be passed on."""
        omitted = list(self._describe_omissions())
        lines = [*(error + _KEPT for error in self._errors()), *omitted[:_MAX_OMISSIONS]]
        if len(omitted) > _MAX_OMISSIONS:
            lines.append(f"and {len(omitted) - _MAX_OMISSIONS} more of this kind")
        return lines

    def _errors(self) -> Iterator[str]:
        if self._frr.refusal:
            yield f"the FRRConfiguration cannot be written: {self._frr.refusal}"
        for state in self._states.values():
            if state.conversion_error:
                yield f"frr-k8s cannot merge the node's FRRConfigurations: {state.conversion_error}"
            if state.reload_error:
                yield f"FRR rejects the node's configuration: {state.reload_error}"

    def _describe_omissions(self) -> Iterator[str]:
        if self._frr.pruned:
            yield _describe_pruned(self._frr.pruned)
        if (form := self._frr.form) is not None:
            for peer in self._config.peers:
                for omission in form.without(peer):
                    yield f"BGPPeer {peer.name} is served without its {omission}"

    def _on_configuration(self, change: Change[RawObject]) -> None:
        self._written = {} if change.new is None else frr_prefixes(change.new.content)
        self._changed()

    def _on_state(self, change: Change[FrrNodeStateObject]) -> None:
        self._frr.set_merge_error("" if change.new is None else change.new.conversion_error)
        self._on_result()

    def _on_result(self) -> None:
        self._changed()
        self._reload()

    def _wanted_frr_node(self) -> FrrNode:
        node = self._shared.watches.nodes.get(("", self._shared.node))
        labels = None if node is None else node.metadata.labels
        return FrrNode(
            node=self._shared.node,
            hostname=(labels or {}).get(HOSTNAME_LABEL, ""),
            peers=self._config.peers,
            routes=routes_by_peer(self._routes.values(), self._config.peers),
            bfd_profiles=self._config.bfd_profiles,
            addresses=self._sources,
        )


def _describe_pruned(fields: frozenset[str]) -> str:
    """Name all fields in one line, because `ferrolb status` quotes only a condition's first."""
    names = (f"{_SETTINGS[one]} ({one})" if one in _SETTINGS else one for one in sorted(fields))
    version = " to 0.0.27 or later" if "withAsPathPrepend" in fields else ""
    return (
        f"the API server drops {', '.join(names)} from the FRRConfiguration: "
        f"upgrade frr-k8s and its CRDs{version}"
    )
