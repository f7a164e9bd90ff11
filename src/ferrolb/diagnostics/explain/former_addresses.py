"""Which addresses Services have lost in the last hour, and why. Clients may still use them.

The controller lists who has freed which address, also if another Service has taken it. The event
`ClearAssignment` says why, and is the only trace of a loss that is not in that list.
"""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.announce import addresses_of
from ferrolb.diagnostics.explain import texts
from ferrolb.diagnostics.explain.events import dated_messages
from ferrolb.diagnostics.explain.finding import age_s, time_of
from ferrolb.diagnostics.report import Cause, name_some
from ferrolb.model import text_at

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.snapshot import Decisions
    from ferrolb.model import IPAddress, Service, ServiceKey

LOSS_REASON: Final = "ClearAssignment"

_HOUR_S: Final = 3600.0

_SLACK_S: Final = 10.0
"""How far the times of an event and of the controller's list may differ for one loss."""


class Loss(NamedTuple):
    """An address that a Service no longer has."""

    key: ServiceKey
    ip: IPAddress
    age_s: float


def recent_losses(decisions: Decisions) -> list[Loss]:
    """Return the losses of the last hour, the newest first."""
    snapshot = decisions.snapshot
    ages = {(freed.service, freed.ip): -freed.at for freed in decisions.freed}
    cleared = {
        key
        for key, events in snapshot.events.items()
        for event in events
        if event.get("reason") == LOSS_REASON
    }
    for key in cleared & snapshot.services.keys():
        for loss in _losses_in_events(decisions, snapshot.services[key]):
            ages.setdefault((loss.key, loss.ip), loss.age_s)
    losses = (
        Loss(key, ip, age)
        for (key, ip), age in ages.items()
        if age < _HOUR_S
        and not (key in snapshot.services and ip in snapshot.services[key].addresses_in_status)
    )
    return sorted(losses, key=lambda loss: (loss.age_s, loss.key))


def former_holder_lines(decisions: Decisions, ip: IPAddress) -> list[Cause]:
    """Return a line for each Service that has recently had an address."""
    return [
        _line(f"{loss.key} had {ip} {_until(decisions, loss)}{_present(decisions, loss.key)}")
        for loss in recent_losses(decisions)
        if loss.ip == ip
    ]


def former_address_lines(decisions: Decisions, key: ServiceKey) -> list[Cause]:
    """Return the line on the addresses that a Service has recently had, if any."""
    losses = [loss for loss in recent_losses(decisions) if loss.key == key]
    ips = name_some(loss.ip for loss in losses)
    return [_line(f"it had {ips} {_until(decisions, newest)}") for newest in losses[:1]]


def renumbered(decisions: Decisions, namespace: str = "") -> dict[ServiceKey, list[IPAddress]]:
    """Return the former addresses of the Services that now have others."""
    services = decisions.snapshot.services
    found: dict[ServiceKey, list[IPAddress]] = {}
    for key, ip, _ in recent_losses(decisions):
        if namespace in {"", key.namespace} and key in services and services[key].ingress:
            found.setdefault(key, []).append(ip)
    return found


def renumbered_lines(decisions: Decisions, namespace: str = "") -> list[Cause]:
    """Return the line of `ferrolb status` on renumbered Services, if there are any."""
    services = decisions.snapshot.services
    changes = [
        f"{key} from {name_some(ips)} to {name_some(addresses_of(services[key]))}"
        for key, ips in renumbered(decisions, namespace).items()
    ]
    text = f"in the last hour: {'; '.join(changes)}"
    return [Cause("renumbered", text, is_finding=True)] if changes else []


def _line(text: str) -> Cause:
    return Cause("before", text, is_finding=True)


def _losses_in_events(decisions: Decisions, service: Service) -> Iterator[Loss]:
    """The event names the address only if no pool has it; else an earlier assignment does."""
    snapshot = decisions.snapshot
    for age, message in reversed(dated_messages(snapshot, service, LOSS_REASON)):
        assignments = dated_messages(snapshot, service, "IPAllocated")
        earlier = [text for at, text in assignments if at > age][-1:]
        ips = texts.unlisted_addresses_in(message) or texts.addresses_in("".join(earlier))
        yield from (Loss(service.key, ip, age) for ip in ips)


def _until(decisions: Decisions, loss: Loss) -> str:
    now, why = decisions.snapshot.now, _why(decisions, loss)
    time = time_of(now - timedelta(seconds=loss.age_s)) if now else "recently"
    return f"until {time}: {why}" if why else f"until {time}"


def _why(decisions: Decisions, loss: Loss) -> str:
    snapshot = decisions.snapshot
    service = snapshot.services.get(loss.key)
    if service is None:
        return "" if "Service" in snapshot.unread else "the Service was deleted"
    created = text_at(snapshot.service_objects.get(loss.key), "metadata", "creationTimestamp")
    if (lifetime_s := age_s(snapshot, created)) is not None and lifetime_s < loss.age_s:
        return "the Service was deleted, and created again"
    if not service.is_load_balancer:
        return "the Service is no longer of the type LoadBalancer"
    for reason in (LOSS_REASON, "AddressReplaced", "DuplicateAddress"):
        for age, message in reversed(dated_messages(snapshot, service, reason)):
            if abs(age - loss.age_s) <= _SLACK_S:
                is_unlisted = loss.ip in texts.unlisted_addresses_in(message)
                return (
                    "no pool had that address any more" if is_unlisted else texts.loss_in(message)
                )
    assignments = dated_messages(snapshot, service, "IPAllocated")
    releases = dated_messages(snapshot, service, "IPReleased")
    # without any event of that time, the one that says why may be missing too
    is_known = any(age <= loss.age_s + _SLACK_S for age, _ in (*assignments, *releases))
    return "the Service asked for other addresses, or another pool" if is_known else ""


def _present(decisions: Decisions, key: ServiceKey) -> str:
    service = decisions.snapshot.services.get(key)
    ips = addresses_of(service) if service else ()
    return f". It now has {name_some(ips)}" if ips else ""
