"""Runs the controller's rules over today's statuses, as a controller would that starts now."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.snapshot.decisions import Decisions
from ferrolb.model import NO_CLASS, TAKEAWAY_DELAY_S, Reason

if TYPE_CHECKING:
    from ferrolb.decisions.assign import Outcome
    from ferrolb.model import RequestedAddress, Service


class StatusChange(NamedTuple):
    """A Service whose status a starting controller would write."""

    service: Service
    outcome: Outcome

    @property
    def lost(self) -> list[RequestedAddress]:
        """The addresses that the Service has now, and would not have then."""
        return [ip for ip in self.service.addresses_in_status if ip not in self.outcome.addresses]

    @property
    def why(self) -> str:
        """The controller's reason for taking them."""
        return self.outcome.verdict.loss


def changes_at_start(decisions: Decisions) -> list[StatusChange]:
    """Return what a starting controller would have written once its delays are over."""
    engine = decisions.engine(takeaway_delay_s=TAKEAWAY_DELAY_S)
    changes = []
    due = [
        service
        for service in decisions.snapshot.services.values()
        if service.is_load_balancer and decisions.view.handles(service)
    ]
    due.sort(key=lambda service: (not service.ingress, service.key))
    for now in (0.0, TAKEAWAY_DELAY_S):
        passes = [StatusChange(service, engine.converge(service, now=now)) for service in due]
        due = []
        for change in passes:
            if change.outcome.verdict.reason in (Reason.KEPT_FOR_NOW, Reason.AWAITING_POOLS):
                due.append(change.service)
            elif change.outcome.is_changed:
                changes.append(change)
    return changes


def losses_at_start(decisions: Decisions) -> list[StatusChange]:
    """Return the Services that would lose an address.

    Before the installation, `--lb-class` is unknown. It is then assumed to list every class that
    has an address of a pool.
    """
    snapshot = decisions.snapshot
    if not (snapshot.installation.is_found or snapshot.state("controller")):
        classes = {
            service.load_balancer_class or NO_CLASS
            for service in snapshot.services.values()
            if any(decisions.view.index.pool_of([ip]) for ip in addresses_of(service))
        }
        listed = "".join(f"{name}," for name in sorted(classes))  # a lone `none` would be a name
        installation = replace(snapshot.installation, lb_class=listed)
        decisions = Decisions(replace(snapshot, installation=installation))
    return [change for change in changes_at_start(decisions) if change.lost]
