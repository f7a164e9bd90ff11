"""The judge's named exceptions. They follow from the changes alone, not from what speakers say."""

from collections.abc import Sequence
from enum import Enum, auto

from tests.support.healthy.changes import (
    AllowList,
    Change,
    ClientsAndPods,
    DenyAll,
    Drain,
    FailingPods,
    Reboot,
    Restart,
    Scaling,
    SourceRanges,
    SpeakerRestart,
)
from tests.support.healthy.layout import App, Kind, Layout

_NODES_FOR_A_VERDICT = 3
"""The probed node, its prober and a control."""
_PROBED = (Kind.TCP, Kind.LOCAL)


class Excuse(Enum):
    """Why an address may leave a node. MetalLB has the first four too."""

    NODE_DOWN = auto()
    NO_ENDPOINT = auto()
    """The Service has no ready Pod; with the policy `Local`, none on this node."""
    SESSION_ENDS = auto()
    """A speaker's BGP routes end with it, since the router has no graceful restart."""
    FAILBACK = auto()
    """A node that comes first in the election can have the address again."""
    CORDON = auto()
    """The node is cordoned, and the Service has only TCP. This excuses no broken connection."""
    GRACE_ENDS = auto()
    """While the speaker restarts, its Node is cordoned or an application's probes fail."""
    STALE_RULES = auto()
    """The node's proxy is stopped while Pods are deleted, so it truly fails their clients."""
    POLICY_SHUTS_NODE_OUT = auto()
    """Pods accept only their own node, so one without a working Pod truly fails their clients."""
    POLICY_HIDES_OWN_POD = auto()
    """A NetworkPolicy drops the probes to this node's Pod, and the other ready Pods fail."""
    OWN_PROBES_FAIL = auto()
    """The node has failed for another Service, and this one's probes fail there too."""
    MARKED_WHILE_DOWN = auto()
    """The only excuse for a Pod that FerroLB marks as not ready."""


class Excuses:
    """Follows the steps, and says what the current one excuses."""

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._changes: list[Change] = []
        self._lasting: set[tuple[type, App]] = set()  # the policies that outlast the step
        self._troubled: set[App] = set()  # the apps whose probes may begin to fail in the step
        self._troubled_before: set[App] = set()
        self.pods = {app: frozenset(app.nodes) for app in layout.apps}
        """The nodes with each app's Pods at the end of the step."""
        self._pods_before = dict(self.pods)

    def begin_step(self, changes: Sequence[Change]) -> None:
        self._changes = [*changes]
        self._changes += [eviction for drain in self._all(Drain) for eviction in drain.evictions]
        self._pods_before = dict(self.pods)
        self.pods |= {scaling.app: scaling.after for scaling in self._all(Scaling)}
        self._lasting ^= {(type(each), each.app) for each in self._all(AllowList | ClientsAndPods)}
        self._troubled_before = self._troubled
        self._troubled = set(filter(self._is_troubled, self._layout.apps))

    def for_move(self, app: App, node: str) -> Excuse | None:
        """Return why a layer-2 address may leave a node."""
        excuse = self._for_loss(app, node) or self._for_end_of_grace(node)
        return excuse or self._for_cordon(app, node)

    def for_withdrawal(self, app: App, node: str) -> Excuse | None:
        """Return why a node may withdraw a route."""
        if node in self._nodes_with(SpeakerRestart):
            return Excuse.SESSION_ENDS
        return self._for_loss(app, node) or self._for_cordon(app, node)

    def for_accusation(self, node: str) -> Excuse | None:
        """Return why a node may be called not serving."""
        excuses = (self._for_verdict(app, node) for app in self._layout.teams)
        return next(filter(None, excuses), None)

    def has_pod_on_down_node(self, app: App) -> bool:
        return bool(self._homes(app) & self._nodes_with(Reboot))

    def _for_loss(self, app: App, node: str) -> Excuse | None:
        if node in self._nodes_with(Reboot):
            return Excuse.NODE_DOWN
        failures = (each for each in self._of_app(FailingPods, app) if each.has_readiness_probe)
        ready = self.pods[app].difference(*(failure.nodes for failure in failures))
        if not ready or (app.kind is Kind.LOCAL and node not in ready):
            return Excuse.NO_ENDPOINT
        if excuse := self._for_verdict(app, node):
            return excuse
        may_fail = app in self._troubled or self._has_policy(AllowList, app)
        return Excuse.OWN_PROBES_FAIL if may_fail and self.for_accusation(node) else None

    def _for_cordon(self, app: App, node: str) -> Excuse | None:
        is_kept = app.kind is not Kind.UDP
        return Excuse.CORDON if is_kept and node in self._nodes_with(Drain) else None

    def _for_end_of_grace(self, node: str) -> Excuse | None:
        if node not in self._nodes_with(SpeakerRestart):
            return None
        may_end = self._troubled or self._troubled_before or node in self._nodes_with(Drain)
        return Excuse.GRACE_ENDS if may_end else None

    def _for_verdict(self, app: App, node: str) -> Excuse | None:
        """Return why a Service that counts may fail through this node, but pass through another."""
        homes = self._homes(app)
        has_control = len(self._layout.nodes) >= _NODES_FOR_A_VERDICT
        if app.kind is not Kind.TCP or homes <= {node} or not has_control:
            return None
        is_proxy_stopped = node in self._nodes_with(Restart) or self._all(SourceRanges)
        if is_proxy_stopped and self._pods_before[app] - self.pods[app]:
            return Excuse.STALE_RULES
        if is_proxy_stopped and self._pods_before[app] != self.pods[app] and self._is_hidden(app):
            return Excuse.POLICY_HIDES_OWN_POD
        failing = self._nodes_with(Reboot).union(*(f.nodes for f in self._of_app(FailingPods, app)))
        working = (self._pods_before[app] & self.pods[app]) - failing
        if self._of_app(DenyAll, app) and node not in working and len(homes) > 1:
            return Excuse.POLICY_SHUTS_NODE_OUT
        is_filtered = self._of_app(AllowList | DenyAll, app)
        others_fail = is_filtered or (failing and working <= {node})
        if self._is_hidden(app) and node in homes and others_fail:
            return Excuse.POLICY_HIDES_OWN_POD
        return None

    def _is_troubled(self, app: App) -> bool:
        if app.kind not in _PROBED:
            return False
        if self._pods_before[app] - self.pods[app] and self._all(Restart | SourceRanges):
            return True  # a stopped proxy leads to the deleted Pods
        changes = self._of_app(AllowList | DenyAll | FailingPods | SourceRanges, app)
        has_policy = self._has_policy(ClientsAndPods, app)
        return bool(changes) or has_policy or self.has_pod_on_down_node(app)

    def _is_hidden(self, app: App) -> bool:
        """Return whether probes reach the app's Pods only through other nodes than their own."""
        return self._layout.has_overlay and self._has_policy(ClientsAndPods, app)

    def _has_policy(self, kind: type, app: App) -> bool:
        return (kind, app) in self._lasting or bool(self._of_app(kind, app))

    def _homes(self, app: App) -> frozenset[str]:
        return self._pods_before[app] | self.pods[app]

    def _all(self, kind) -> list:
        return [change for change in self._changes if isinstance(change, kind)]

    def _of_app(self, kind, app: App) -> list:
        return [change for change in self._all(kind) if change.app == app]

    def _nodes_with(self, kind) -> set[str]:
        return {change.node for change in self._all(kind)}
