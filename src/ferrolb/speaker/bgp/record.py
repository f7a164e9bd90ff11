"""The history of the sessions with one router, and the texts that report it."""

from __future__ import annotations

import errno
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.config import SessionFailure
from ferrolb.platform.net import ConnectFailed
from ferrolb.protocols.bgp import (
    Cease,
    ErrorCode,
    Notification,
    OpenError,
    SessionEnded,
    Unanswered,
)

if TYPE_CHECKING:
    from ferrolb.protocols.bgp import Session

type Failure = SessionEnded | ConnectFailed | Unanswered

MAX_LOGGED: Final = 16
"""How many logged failure causes are remembered; a router may word each one differently."""

FLAPS: Final = 3
FLAPS_WITHIN_S: Final = 600.0
"""A BGP session counts as flapping if it is lost `FLAPS` times within this many seconds.

That is long enough to catch a session that keeps failing after a usual hold time.
"""

STEADY_S: Final = 30.0
"""The least time without a lost session after which flapping has ended."""

_VAGUE: Final = (Cease.CONNECTION_REJECTED, Cease.COLLISION_RESOLUTION)
"""Cease subcodes that do not explain a failure, and so do not replace a known cause."""


_NOT_REACHED: Final = (errno.ECONNREFUSED, errno.EHOSTUNREACH, errno.ENETUNREACH)


class FailureCause(NamedTuple):
    """Why a BGP session is down: a text for people, and fields for diagnostics."""

    text: str
    kind: SessionFailure = SessionFailure.OTHER
    router_asn: int = 0
    """With `WRONG_PEER_AS`, the AS that the router has."""
    is_from_router: bool = False
    """Whether the cause comes from the router: a NOTIFICATION, or an unusable OPEN."""


class Flapping(NamedTuple):
    """A BGP session that keeps failing: since when, and the cause of the latest loss."""

    since: float
    cause: str


@dataclass(slots=True)
class SessionRecord:
    """The state and last failure of one router's session; times are the event loop's."""

    since: float
    """When the BGP session was established or, if it is down, since when it has been down."""
    session: Session | None = None
    error: str = ""
    """The text of the last failure; it stays after the session has recovered."""
    error_at: float = 0.0
    cause: FailureCause | None = None
    """The cause of the last failure. One that the router gave outlasts vaguer later ones."""
    _said: FailureCause | None = None
    """The reason that the router gave for refusing a session; kept until one is established."""
    _logged: set[str] = field(default_factory=set)
    _losses: deque[tuple[float, str]] = field(default_factory=lambda: deque(maxlen=FLAPS))

    def up(self, session: Session, *, now: float) -> None:
        """Record that a session has been established."""
        self.since = now
        self.session = session
        self._said = None
        self._logged.clear()

    def changed(self, session: Session) -> None:
        """Record the established session's new parameters after our next hops have changed."""
        self.session = session

    def failed(self, error: str, cause: FailureCause, *, now: float) -> None:
        """Record why a BGP session ended or could not be established; `error` is the full text."""
        if cause.is_from_router:
            self._said = cause
        elif self._said:
            error = f"{self._said.text}; then: {error}"
            # its words stay, but they do not explain why it can no longer be reached
            is_gone = cause.kind is SessionFailure.NOT_REACHED
            cause = self._said._replace(kind=cause.kind) if is_gone else self._said
        self.cause = cause
        self.error = error
        self.error_at = now

    def down(self, *, now: float) -> None:
        """Record that the BGP session is down; call `failed` first to record the cause."""
        if self.session is not None:
            self.since = now
            self.session = None
            self._losses.append((now, self.cause.text if self.cause else ""))

    def flapping(self, *, now: float) -> Flapping | None:
        """Return since when and why the session is flapping; None if it is not.

        Flapping ends after a time without a loss that is as long as the last `FLAPS` losses took,
        and at least `STEADY_S`.
        """
        if len(self._losses) < FLAPS:
            return None
        (first, _) = self._losses[0]
        (last, cause) = self._losses[-1]
        is_going_on = last - first <= FLAPS_WITHIN_S and now - last < max(last - first, STEADY_S)
        return Flapping(first, cause) if is_going_on else None

    def is_new(self, cause: str) -> bool:
        """Return whether a failure cause has not been logged yet, and mark it as logged."""
        if cause in self._logged:
            return False
        if len(self._logged) == MAX_LOGGED:
            self._logged.clear()
        self._logged.add(cause)
        return True


def cause_of(failure: Failure, *, asn: int, password_flaw: str = "") -> str:
    """Return a text that says why a BGP session has ended or could not be established.

    `asn` is our AS number as sent to the router.
    """
    match failure:
        case ConnectFailed(reason):
            return reason
        case Unanswered(is_connected=False):
            flaw = f"; the password {password_flaw}" if password_flaw else ""
            return f"no answer: check password and firewall{flaw}"
        case Unanswered():
            return "the router takes the connection, but does not answer"
        case SessionEnded(received=Notification() as received):
            return f"the router says {received}{_notification_hint(received, asn)}"
        case SessionEnded(sent=Notification() as sent):
            return f"{sent}: {failure.detail}" if failure.detail else str(sent)
        case SessionEnded(was_established=True):
            return "the connection is lost"
        case _:
            return "the router hangs up without a reason: check that it knows this node"


def _notification_hint(received: Notification, asn: int) -> str:
    if _is_about_id(received):
        return ": the node's routerID may be the same as its own"
    return f": it expects another AS than {asn}" if _is_about_as(received) else ""


def has_reason(failure: Failure) -> bool:
    """Return whether the router gave the cause: by a NOTIFICATION, or by an unusable OPEN."""
    if not isinstance(failure, SessionEnded):
        return False
    said = failure.received or (failure.sent if failure.detail else None)
    return said is not None and not any(
        said.is_about(ErrorCode.CEASE, subcode) for subcode in _VAGUE
    )


def describe_failure(failure: Failure, *, asn: int, password_flaw: str = "") -> FailureCause:
    """Classify and describe a BGP session's failure; `asn` is our AS as sent to the router."""
    kind = SessionFailure.OTHER
    router_asn = 0
    match failure:
        case Unanswered(is_connected=False):
            kind = SessionFailure.NOT_REACHED
        case ConnectFailed(errno=number) if number in _NOT_REACHED:
            kind = SessionFailure.NOT_REACHED
        case SessionEnded(received=Notification() as received) if _is_about_as(received):
            kind = SessionFailure.WRONG_OWN_AS
        case SessionEnded(received=None, sent=Notification() as sent) if _is_about_as(sent):
            kind = SessionFailure.WRONG_PEER_AS
            router_asn = failure.peer_asn
        case SessionEnded() if _is_about_id(failure.received or failure.sent):
            kind = SessionFailure.BAD_ROUTER_ID
        case SessionEnded(received=Notification() as received) if _is_about_hold_time(received):
            kind = SessionFailure.BAD_HOLD_TIME
        case Unanswered() | SessionEnded(received=Notification()):
            kind = SessionFailure.REJECTED
        case SessionEnded(was_established=False, sent=None):
            kind = SessionFailure.REJECTED
        case _:
            pass
    text = cause_of(failure, asn=asn, password_flaw=password_flaw)
    return FailureCause(text, kind, router_asn, has_reason(failure))


def _is_about_as(notification: Notification) -> bool:
    return notification.is_about(ErrorCode.OPEN, OpenError.BAD_PEER_AS)


def _is_about_hold_time(notification: Notification) -> bool:
    return notification.is_about(ErrorCode.OPEN, OpenError.UNACCEPTABLE_HOLD_TIME)


def _is_about_id(said: Notification | None) -> bool:
    return said is not None and said.is_about(ErrorCode.OPEN, OpenError.BAD_IDENTIFIER)
