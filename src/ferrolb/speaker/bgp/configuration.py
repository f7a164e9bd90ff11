"""Loads this node's BGP configuration, and reports the parts that have no effect."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ferrolb.decisions.announce import HeldPeers
from ferrolb.decisions.config import (
    AcceptedBgp,
    ConfigurationObjects,
    Passwords,
    frr_endpoints,
    frr_k8s_condition,
    names_password,
    native_condition,
    with_peer_faults,
)
from ferrolb.model import text_at
from ferrolb.platform.clock import Timer
from ferrolb.platform.kube import contents
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ferrolb.decisions.config import BgpConfig, Condition, ConfigError, PoolConfig
    from ferrolb.model import BgpPeer, Json
    from ferrolb.speaker.bgp.own_values import OwnValues
    from ferrolb.speaker.options import SpeakerOptions
    from ferrolb.speaker.watches import Watches


class BgpConfiguration:
    """Loads the BGP configuration that selects this node, and reports its problems."""

    def __init__(  # noqa: PLR0913 - three have a default
        self,
        *,
        options: SpeakerOptions,
        watches: Watches,
        own_values: OwnValues,
        put_in_force: Callable[[BgpConfig], None],
        faults: Callable[[], Sequence[str]] = tuple,
        reload: Callable[[], None] = lambda: None,
        now: Callable[[], float] = float,
    ) -> None:
        """Create the loader, which passes this node's BGP configuration to `put_in_force`.

        `faults` returns a line for each setting that frr-k8s has not applied. `reload` asks for
        another `load`, when a deleted BGPPeer's time is over by the clock `now`.
        """
        self._options = options
        self._watches = watches
        self._own_values = own_values
        self._put_in_force = put_in_force
        self.accepted = AcceptedBgp()
        """The last valid version of each BGP object."""
        self._labels: Mapping[str, str] | None = None  # of the last load
        self._peers: tuple[BgpPeer, ...] = ()
        self._now = now
        self._held = HeldPeers()
        self._held_timer = Timer(reload)
        self._said = ""
        self._faults = faults
        self._bfd_faults: Mapping[str, str] = {}
        self._without_restart: frozenset[str] = frozenset()
        self.node_labels: frozenset[str] = frozenset()
        """The Node label keys that the current BGP configuration reads."""
        self.remark = ""
        """A note that `ferrolb bgp` prints; empty if there is none.

        It says that frr-k8s holds the sessions, or which settings have no effect.
        """

    def load(
        self, objects: ConfigurationObjects, pools: PoolConfig, before: AcceptedBgp
    ) -> tuple[ConfigError, ...]:
        """Load and apply BGPPeers, BGPAdvertisements and related objects; return the errors."""
        self._labels = self._node_labels()
        self.accepted = before
        config = replace(objects, peers=self._known_peers(objects.peers)).load_bgp(
            self.accepted,
            pools=pools,
            node_labels=self._labels,
            is_frr=self._options.is_frr_k8s,
            replaces_frr=self._options.replaces_frr,
            secrets=self._secrets(),
            names_secrets=self._options.names_secrets,
        )
        config = self._own_values.complete(config, pools.pools, before)
        self.accepted = config.accepted
        self._peers = config.peers
        self.node_labels = config.node_labels
        if not self._options.is_frr_k8s:
            existing = {text_at(peer, "metadata", "name") for peer in objects.peers}
            config = self._held.complete(config, existing, now=self._now())
            self._held_timer.set(self._held.next_deadline())
            config = replace(config, peers=self._own_peers(config.peers))
        self._put_in_force(config)
        return config.errors

    def set_shortfalls(self, bfd: Mapping[str, str], without_restart: frozenset[str]) -> bool:
        """Store which BGPPeers' settings are not in effect; return whether that has changed.

        `bfd` maps a BGPPeer's name to why its BFD cannot run. `without_restart` names the BGPPeers
        whose sessions lack the configured graceful restart.
        """
        before = self._bfd_faults, self._without_restart
        self._bfd_faults = bfd
        self._without_restart = without_restart
        return (bfd, without_restart) != before

    def is_outdated(self) -> bool:
        """Return whether this node's labels have changed since BGP's configuration was loaded."""
        return self._labels is not None and self._node_labels() != self._labels

    def condition(self) -> Condition | None:
        """Return the ConfigurationState condition that says whether BGP works as configured.

        Also update `remark`, and log the condition's message if it names a new problem.
        """
        peers = self._peers
        extras = contents(self._watches.bgp_extras)
        advertisements = [
            version
            for version in self.accepted.advertisements.values()
            if version.is_at(self._labels or {})
        ]
        if self._options.is_frr_k8s:
            condition = frr_k8s_condition(
                peers,
                is_installed=not self._watches.frr_configurations.is_absent,
                extras=extras,
                faults=self._faults(),
                knows_state=not self._watches.frr_node_states.is_absent,
                advertisements=advertisements,
            )
        else:
            condition = native_condition(
                peers,
                left=self._leftover_frr_configurations(),
                extras=extras,
                advertisements=advertisements,
                bfd_faults=self._bfd_faults,
                without_restart=self._without_restart,
            )
        condition = with_peer_faults(condition, self._options.node_name, self._own_values.faults)
        message = "" if condition is None or condition.is_true else condition.message
        self.remark = condition.message if condition and self._options.is_frr_k8s else message
        if message not in {"", self._said}:
            get_logger().warning("BGP is not served as configured", reason=message)
        self._said = message
        return condition

    def passwords(self) -> Passwords:
        """Return the lookup for the Secrets that BGPPeers name."""
        return Passwords(self._secrets(), reads=not self._options.names_secrets)

    def _secrets(self) -> list[Json] | None:
        """Return the Secrets with BGP passwords; None if reading them is left to frr-k8s."""
        options = self._options
        secrets = self._watches.secrets
        if not options.reads_passwords or (options.names_secrets and secrets.is_absent):
            return None
        return contents(secrets)

    def _known_peers(self, peers: Sequence[Json]) -> Sequence[Json]:
        """Return the BGPPeers, leaving out those whose `passwordSecret` cannot be looked up yet.

        That is the case until the speaker has listed the Secrets, unless frr-k8s reads them
        instead. One that is in force stays, so that it keeps its last valid version meanwhile.
        """
        if not self._options.reads_passwords or self._watches.secrets.synced.is_set():
            return peers
        running = {ref.name for ref in self.accepted.peers}
        return [
            peer
            for peer in peers
            if not names_password(peer) or text_at(peer, "metadata", "name") in running
        ]

    def _own_peers(self, peers: Iterable[BgpPeer]) -> tuple[BgpPeer, ...]:
        """Return the peers that the speaker connects to: those that no FRRConfiguration covers."""
        served = frr_endpoints(self._leftover_frr_configurations())
        return tuple(peer for peer in peers if peer.endpoint not in served)

    def _leftover_frr_configurations(self) -> list[Json]:
        """Return the FRRConfigurations of earlier speakers, if frr-k8s may still obey them.

        MetalLB's operator and chart remove frr-k8s for the mode `frr`, but not these objects.
        """
        return [] if self._options.replaces_frr else contents(self._watches.frr_configurations)

    def _node_labels(self) -> Mapping[str, str]:
        node = self._watches.nodes.get(("", self._options.node_name))
        return {} if node is None else dict(node.metadata.labels or {})
