"""The one entry point to the election, for speakers, observer and commands.

A caller supplies the cluster and names a Service. Sharing and splitting of addresses happen here,
so that no caller can forget them.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.announce.backups import with_backups
from ferrolb.decisions.announce.decision import Announce, decide, judge, unfit_reason
from ferrolb.decisions.announce.other_nodes import ALL_LINKS, RouterLinks
from ferrolb.decisions.announce.parts import addresses_of, keyed_parts
from ferrolb.decisions.announce.reasons import Reason, WithholdReason, reason_for
from ferrolb.decisions.announce.routes import Advertise, decide_routes, is_giving_way
from ferrolb.decisions.announce.sharers import EffectiveService
from ferrolb.decisions.announce.verdict import NodeVerdicts
from ferrolb.decisions.election import METALLB_RULES
from ferrolb.model import NodeName

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ferrolb.decisions.announce.decision import Withhold
    from ferrolb.decisions.announce.sharers import Sharers
    from ferrolb.decisions.announce.view import View
    from ferrolb.decisions.config import BgpConfig
    from ferrolb.decisions.election import Rules
    from ferrolb.model import Endpoints, IPAddress, Service, ServiceKey

_NO_NODE: Final = NodeName("")


class AddressElection(NamedTuple):
    """The layer-2 election for those addresses of a Service that must be on one node."""

    key: ServiceKey
    """Unique among all elections; see `keyed_parts`."""
    service: Service
    """The Service with only these addresses, and with the traffic policy that decides."""
    endpoints: Endpoints
    view: View

    @property
    def addresses(self) -> tuple[IPAddress, ...]:
        """The addresses that the winner gets."""
        return addresses_of(self.service)

    def decide(
        self, node: NodeName, *, owner: NodeName | None = None, now: float = 0.0
    ) -> Announce | Withhold:
        """Return whether `node` announces the addresses, which `owner` has so far."""
        return decide(self.service, self.endpoints, self.view, node=node, holder=owner, now=now)

    def verdict(self, *, owner: NodeName | None = None, now: float = 0.0) -> NodeVerdicts:
        """Return the nodes in order; `owner` is first if it keeps the addresses."""
        return self.decide(_NO_NODE, owner=owner, now=now).verdict

    def ranking(self, *, owner: NodeName | None) -> NodeVerdicts:
        """Return the nodes by merit alone, as speakers rank them before they place an address."""
        if unfit_reason(self.service, self.view):
            return NodeVerdicts()
        return judge(self.service, self.endpoints, self.view, now=0.0, owner=owner).verdict

    def why_not(self, node: NodeName, *, owner: NodeName | None = None) -> Reason | None:
        """Return what speaks against a node; None if it wins, or loses only by weight or hash."""
        decision = self.decide(node, owner=owner)
        if isinstance(decision, Announce):
            return None
        if reason := decision.verdict.reason_against(node):
            return reason
        if node not in decision.verdict.order:
            return reason_for(decision.reason)
        if self.service.is_local and node in self.endpoints.terminating:
            return reason_for(WithholdReason.LOCAL_ENDPOINTS_TERMINATING)
        return None


class RouteElection(NamedTuple):
    """The choice of the nodes that announce a Service by BGP. Each node is decided by itself."""

    service: Service
    """The Service with the traffic policy that decides."""
    endpoints: Endpoints
    view: View
    announcers: frozenset[NodeName]
    """The nodes that are known to announce the Service so far."""
    if_kept: EffectiveService | None = None
    """What sharing makes of the Service if routers keep the routes of restarting speakers."""

    def decide(
        self,
        node: NodeName,
        bgp: BgpConfig,
        *,
        links: RouterLinks = ALL_LINKS,
        previous: Advertise | None = None,
        may_await: Callable[[frozenset[NodeName]], bool] | None = None,
        now: float = 0.0,
    ) -> Advertise | Withhold:
        """Return the routes of `node`, whose configuration is `bgp`; see `decide_routes`.

        A route is a backup if it is needed only because another node may be down.

        A caller that sends no backups passes `may_await`, which tells whether the routes may stay
        withheld for these nodes in doubt. If not, they are normal routes.
        """
        is_announcing = node in self.announcers
        given = partial(
            decide_routes, node=node, previous=previous, is_announcing=is_announcing, now=now
        )
        needed = given(self.service, self.endpoints, self.view, bgp, links=links)
        if not (isinstance(needed, Advertise) and (self.if_kept or self.may_give_way(node))):
            return needed
        service, endpoints, _ = self.if_kept or EffectiveService(self.service, self.endpoints)
        hoped = given(service, endpoints, self.view, bgp, links=links._replace(is_hopeful=True))
        normal = hoped.routes if isinstance(hoped, Advertise) else {}
        if normal == needed.routes:
            return needed
        awaited = (hoped.replacements - needed.replacements) or hoped.replacements
        awaited = awaited or links.restarting & endpoints.nodes
        if may_await is not None:
            if hoped.replacements and not may_await(awaited):
                return needed
            return replace(hoped, replacements=hoped.replacements | awaited)
        replacements = needed.replacements | awaited
        labels = [self.view.nodes[name].labels for name in awaited & self.view.nodes.keys()]
        rivals = [
            each
            for each in (
                *bgp.advertisements_of(needed.pool),
                *bgp.other_by_pool.get(needed.pool, ()),
            )
            if each.selects(service.labels) and any(map(each.is_at, labels))
        ]
        routes = with_backups(needed.routes, normal, rivals)
        return replace(needed, routes=routes, replacements=replacements, awaited=awaited)

    def as_reported(self) -> RouteElection:
        """Return the election for a caller that cannot ask terminating Pods whether they refuse.

        They are taken to refuse where a speaker has withdrawn its routes.
        """
        refusing = self.endpoints.terminating - self.announcers
        return self._replace(endpoints=replace(self.endpoints, refusing=refusing))

    def may_give_way(self, node: NodeName) -> bool:
        """Return whether `node` would leave its routes to healthier nodes, if there are any."""
        return is_giving_way(self.service, self.endpoints, self.view, node=node)


@dataclass(frozen=True, slots=True)
class Election:
    """A cluster, with the `Rules` by which its speakers choose the announcing nodes."""

    view: View
    sharers: Sharers
    """Knows every Service's endpoints, and which Services share an address."""
    bgp_announcers: Mapping[ServiceKey, Collection[NodeName]] = field(default_factory=dict)
    """The nodes with a ServiceBGPStatus. A speaker goes by its own previous decision instead."""
    links: RouterLinks = ALL_LINKS

    def under(self, rules: Rules) -> Election:
        """Return the election in this cluster if all speakers were FerroLB's, with these rules."""
        return replace(self, view=replace(self.view, rules=rules, foreign=frozenset()))

    def by_metallb(self, rules: Rules = METALLB_RULES) -> Election:
        """Return the election in this cluster if all speakers were MetalLB's."""
        foreign = frozenset(self.view.everybody)
        return replace(self, view=replace(self.view, rules=rules, foreign=foreign))

    def layer2(
        self, service: Service, *, assumed: Endpoints | None = None
    ) -> list[AddressElection]:
        """Return a Service's elections: one, unless it has several addresses of a family.

        The `assumed` endpoints count if no usable one is known.
        """
        joint = self._join_sharers(service, None, assumed, self.links)
        parts = keyed_parts(joint.service, self.view)
        return [
            AddressElection(key, part, joint.endpoints, self.view) for key, part in parts.items()
        ]

    def bgp(
        self, service: Service, bgp: BgpConfig | None, *, assumed: Endpoints | None = None
    ) -> RouteElection:
        """Return a Service's election for routes; `bgp` is the configuration of any node."""
        joint = kept = self._join_sharers(service, bgp, assumed, self.links)
        if self.links.restarting:
            running = self.links._replace(restarting=frozenset())
            joint = self._join_sharers(service, bgp, assumed, running)
        announcers = frozenset(self.bgp_announcers.get(service.key, ()))
        return RouteElection(
            joint.service, joint.endpoints, self.view, announcers, None if kept == joint else kept
        )

    def _join_sharers(
        self, service: Service, bgp: BgpConfig | None, assumed: Endpoints | None, links: RouterLinks
    ) -> EffectiveService:
        joint = self.sharers.joint(service, self.view, bgp, links)
        if assumed is None or joint.endpoints.has_usable:
            return joint
        return EffectiveService(service, assumed)
