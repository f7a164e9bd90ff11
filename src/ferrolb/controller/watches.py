"""The controller's watches of the Kubernetes API: one cache and one reflector per resource."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ferrolb.controller.left_webhooks import CONFIGURATION_NAME
from ferrolb.decisions.config import is_former_configuration
from ferrolb.platform.kube import (
    ADDRESS_POOLS,
    BFD_PROFILES,
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    COMMUNITIES,
    CONFIG_MAPS,
    CONFIGURATION_STATES,
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    NAMESPACES,
    NODES,
    SERVICES,
    VALIDATING_WEBHOOK_CONFIGURATIONS,
    Cache,
    ConfigurationCaches,
    Follower,
    Keep,
    NamespaceObject,
    Need,
    NodeObject,
    Policy,
    RawObject,
    ReflectorOptions,
    ServiceObject,
    StateIdentity,
    decode_namespace,
    decode_node,
    decode_raw,
    decode_service,
)

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Callable, Mapping

    import msgspec

    from ferrolb.platform.kube import ApiClient, Resource
    from ferrolb.platform.telemetry import ClientMetrics


@dataclass(frozen=True, slots=True, kw_only=True)
class Watches(ConfigurationCaches):
    """The controller's caches of API objects.

    Custom resources come from the controller's namespace, except in `elsewhere`. Advertisements,
    BGPPeers and BFDProfiles are read only to report problems and to save their valid versions, so
    start-up does not wait for them. If RBAC forbids reading advertisements, no Service is reported
    as unannounced.
    """

    namespace: str
    """The controller's own namespace."""
    services: Cache[ServiceObject] = field(default_factory=Cache)
    namespaces: Cache[NamespaceObject] = field(default_factory=Cache)
    nodes: Cache[NodeObject] = field(default_factory=Cache)
    """All Nodes. If RBAC forbids them, their addresses are not avoided, and no Service is
    reported as unannounced."""
    elsewhere: Mapping[Resource, Cache[RawObject]] = field(
        default_factory=lambda: {
            resource: Cache()
            for resource in (IP_ADDRESS_POOLS, L2_ADVERTISEMENTS, BGP_ADVERTISEMENTS)
        }
    )
    """Configuration objects in other namespaces, watched only to report them as misplaced.

    BGPPeers are left out: they may hold passwords.
    """
    former_configuration: Cache[RawObject] = field(default_factory=Cache)
    """ConfigMaps, to find MetalLB's configuration from before 0.13.

    Start-up does not wait for this cache.
    """
    left_webhooks: Cache[RawObject] = field(default_factory=Cache)
    """MetalLB's ValidatingWebhookConfiguration, to report it if it was left behind.

    Start-up does not wait for this cache.
    """
    speaker_states: Cache[RawObject] = field(default_factory=Cache)
    """The speakers' ConfigurationStates, which report the addresses that other hosts use.

    Start-up does not wait for this cache.
    """

    def start(
        self,
        group: asyncio.TaskGroup,
        client: ApiClient,
        *,
        metrics: ClientMetrics,
        on_return: Callable[[], None],
    ) -> Follower:
        """Start all watches in `group`; `on_return` is called when the API server is back."""
        follower = Follower(
            client, group, metrics=metrics, on_return=on_return, checks_first=self.for_assignment()
        )
        follow = follower.follow
        everywhere = ReflectorOptions()
        optional = ReflectorOptions(namespace=self.namespace, optional=True)
        follow(SERVICES, self.services, decode_service, everywhere)
        follow(NAMESPACES, self.namespaces, decode_namespace, everywhere)
        state = StateIdentity.for_controller(self.namespace)
        self.follow_configuration(follower, namespace=self.namespace, state_name=state.name)
        restored = Policy(Need.OPTIONAL, Keep.RESTORED)
        self.follow_kind(follower, L2_ADVERTISEMENTS, self.l2_advertisements, optional, restored)
        self.follow_kind(follower, BGP_ADVERTISEMENTS, self.bgp_advertisements, optional, restored)
        follow(NODES, self.nodes, decode_node, ReflectorOptions(optional=True))
        self.follow_kind(follower, BGP_PEERS, self.bgp_peers, optional, restored)
        self.follow_kind(follower, BFD_PROFILES, self.bfd_profiles, optional, restored)
        others = ReflectorOptions(
            field_selector=f"metadata.namespace!={self.namespace}", optional=True
        )
        for resource, cache in self.elsewhere.items():
            follow(resource, cache, decode_raw, others)
        follow(CONFIG_MAPS, self.former_configuration, _decode_config_map, optional)
        webhooks = ReflectorOptions(
            field_selector=f"metadata.name={CONFIGURATION_NAME}", optional=True
        )
        follow(VALIDATING_WEBHOOK_CONFIGURATIONS, self.left_webhooks, decode_raw, webhooks)
        speakers = ReflectorOptions(
            namespace=self.namespace,
            label_selector="metallb.io/component-type=speaker",
            optional=True,
        )
        follow(CONFIGURATION_STATES, self.speaker_states, decode_raw, speakers)
        return follower

    def configuration(self) -> list[tuple[Resource, Cache[RawObject]]]:
        """Return the caches of the custom resources that configure this installation."""
        return [
            (IP_ADDRESS_POOLS, self.pools),
            (ADDRESS_POOLS, self.legacy_pools),
            (COMMUNITIES, self.communities),
            (L2_ADVERTISEMENTS, self.l2_advertisements),
            (BGP_ADVERTISEMENTS, self.bgp_advertisements),
            (BGP_PEERS, self.bgp_peers),
            (BFD_PROFILES, self.bfd_profiles),
        ]

    def sources(self) -> list[tuple[Resource, Cache[RawObject]]]:
        """Return the caches of the configuration objects about which we emit Kubernetes events."""
        return [
            *self.configuration(),
            (CONFIG_MAPS, self.former_configuration),
            (VALIDATING_WEBHOOK_CONFIGURATIONS, self.left_webhooks),
            *self.elsewhere.items(),
        ]

    def for_assignment(self) -> tuple[Cache[Any], ...]:
        """Return the caches that address assignment needs: Services, namespaces and pools."""
        return (self.services, self.namespaces, self.pools, self.legacy_pools)

    def for_coverage(self) -> tuple[Cache[NodeObject] | Cache[RawObject], ...]:
        """Return the caches that are needed only to check whether an address can be announced."""
        return (self.nodes, self.l2_advertisements, self.bgp_advertisements)

    def steps(self) -> dict[str, asyncio.Event]:
        """Return for each resource's name the event that is set once it has been listed."""
        return {
            "services": self.services.synced,
            "namespaces": self.namespaces.synced,
            "ipaddresspools": self.pools.synced,
            "addresspools": self.legacy_pools.synced,
            "communities": self.communities.synced,
            "last valid configuration": self.last_valid.synced,
            "nodes": self.nodes.synced,
        }


def _decode_config_map(data: msgspec.Raw) -> RawObject:
    """Decode a ConfigMap; the content of other programs' ConfigMaps is not kept."""
    obj = decode_raw(data)
    return obj if is_former_configuration(obj.content) else RawObject(obj.metadata, {})
