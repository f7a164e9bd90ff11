"""The state machine that decides when a reflector lists, watches, or backs off.

It does no I/O, and sees only objects' keys, resourceVersions and the time. The caller sends the
request that it returns, and reports the outcome through an `on_…` method.

While a connection is lost, the API server may be restored from a backup. Its resourceVersions then
restart from the backup's, and once they have passed ours it resumes our watch without an error,
leaving the cache wrong. So every lost connection is followed by a new list, called the *check*.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final

from ferrolb.platform.reconcile.backoff import Backoff, Jitter
from ferrolb.platform.reconcile.errors import ReconcileError


class State(Enum):
    """Which request a reflector sends next: a list, a further page, a relist, or a watch."""

    LIST = auto()
    """Request the first page of a list."""
    PAGE = auto()
    """Request the next page of a list."""
    RELIST = auto()
    """List all objects in one request, at the last seen resourceVersion or a newer one.

    API servers answer that from memory, while a paged list would be read from etcd.
    """
    WATCH = auto()


class Input(Enum):
    """The outcome of a list or watch request, which drives the reflector's state machine."""

    PAGE_MORE = auto()
    """A page of a list has arrived with a continue token: more pages follow."""
    PAGE_LAST = auto()
    GONE = auto()
    """410: version or page token too old."""
    REFUSED = auto()
    """An error response that repeating the same request will not change."""
    ABSENT = auto()
    """An optional resource, or its watch, does not exist or is forbidden."""
    UNREACHABLE = auto()
    """A list or watch got no response, lost its connection, or was told to retry later."""
    PROGRESS = auto()
    """The watch delivered an object's change or a bookmark: a newer version to resume from."""
    ENDED = auto()
    """The server closed a watch normally, after it had delivered events or lasted long enough."""
    ENDED_EARLY = auto()
    """A watch was closed at once without error or event, probably by a proxy; back off."""
    STRIKE = auto()
    """A watch stayed silent for too long, or a watch or list failed; retry after a backoff."""
    STRUCK_OUT = auto()
    """Too many watches in a row have failed.

    The API server may not know the resourceVersion that they start from, or cannot serve watches.
    """
    CHECK_DUE = auto()
    """It is time to list again, to verify the cache after a lost connection."""


class Pause(Enum):
    """The wait before the next request: none, a backoff, or a missing resource's poll interval."""

    NONE = auto()
    BACKOFF = auto()
    ABSENT = auto()


TRANSITIONS: Final[dict[tuple[State, Input], tuple[State, Pause]]] = {
    (State.LIST, Input.PAGE_MORE): (State.PAGE, Pause.NONE),
    (State.LIST, Input.PAGE_LAST): (State.WATCH, Pause.NONE),
    (State.LIST, Input.GONE): (State.LIST, Pause.BACKOFF),
    (State.LIST, Input.REFUSED): (State.LIST, Pause.BACKOFF),
    (State.LIST, Input.ABSENT): (State.LIST, Pause.ABSENT),
    (State.LIST, Input.UNREACHABLE): (State.LIST, Pause.BACKOFF),
    (State.PAGE, Input.PAGE_MORE): (State.PAGE, Pause.NONE),
    (State.PAGE, Input.PAGE_LAST): (State.WATCH, Pause.NONE),
    (State.PAGE, Input.GONE): (State.LIST, Pause.BACKOFF),
    (State.PAGE, Input.REFUSED): (State.LIST, Pause.BACKOFF),
    (State.PAGE, Input.ABSENT): (State.LIST, Pause.ABSENT),
    # the next server may have another history, and take the token all the same
    (State.PAGE, Input.UNREACHABLE): (State.LIST, Pause.BACKOFF),
    (State.PAGE, Input.STRIKE): (State.PAGE, Pause.BACKOFF),
    (State.RELIST, Input.PAGE_MORE): (State.PAGE, Pause.NONE),
    (State.RELIST, Input.PAGE_LAST): (State.WATCH, Pause.NONE),
    (State.RELIST, Input.GONE): (State.LIST, Pause.BACKOFF),
    (State.RELIST, Input.REFUSED): (State.LIST, Pause.BACKOFF),
    (State.RELIST, Input.ABSENT): (State.LIST, Pause.ABSENT),
    # too much for one answer, perhaps
    (State.RELIST, Input.UNREACHABLE): (State.LIST, Pause.BACKOFF),
    # lists fail as well, so it is not about the watch
    (State.RELIST, Input.STRIKE): (State.WATCH, Pause.BACKOFF),
    (State.WATCH, Input.GONE): (State.LIST, Pause.BACKOFF),
    (State.WATCH, Input.REFUSED): (State.LIST, Pause.BACKOFF),
    (State.WATCH, Input.ABSENT): (State.LIST, Pause.ABSENT),
    (State.WATCH, Input.UNREACHABLE): (State.WATCH, Pause.BACKOFF),
    (State.WATCH, Input.PROGRESS): (State.WATCH, Pause.NONE),
    (State.WATCH, Input.ENDED): (State.WATCH, Pause.NONE),
    (State.WATCH, Input.ENDED_EARLY): (State.WATCH, Pause.BACKOFF),
    (State.WATCH, Input.STRIKE): (State.WATCH, Pause.BACKOFF),
    (State.WATCH, Input.STRUCK_OUT): (State.RELIST, Pause.BACKOFF),
    (State.WATCH, Input.CHECK_DUE): (State.LIST, Pause.NONE),
}
"""A reflector's next request and the pause before it, by its state and the last outcome.

Other pairs raise `ReconcileError`.
"""

DEFAULT_BACKOFF: Final = Backoff(base_s=0.2, cap_s=5.0)
"""The delays between a reflector's retries: about as long as the outage has lasted, up to 5 s.

So the API server's return is noticed within 5 s, half of the 10 s in which a new address should be
reachable, and the speakers' reconnections are spread over that time. Each watch retries by itself:
a shared probe would only save requests that never reach the server anyway.
"""

MAX_STRIKES: Final = 2
"""After this many unreadable or silent watches in a row, the reflector lists again.

A higher value notices a broken watch later. A lower one causes more needless lists if the API
server sends no bookmarks.
"""

DEFAULT_CHECKS: Final = Backoff(base_s=0.2, cap_s=120.0)
"""The backoff from a lost connection to the list that verifies the cache.

If a proxy cuts connections every few seconds, this limits the lists to one every one to two
minutes. It then takes as long to notice that the API server was restored from a backup.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReflectorTiming:
    """A reflector's retry delays, and the times after which a watch counts as healthy or failed."""

    backoff: Backoff = DEFAULT_BACKOFF
    healthy_after_s: float = 5.0
    """Seconds after which an open watch counts as healthy even without any event."""
    failing_s: float = 30.0
    """Seconds for which a watch is retried after server errors, before listing again instead.

    Such errors often come from a starting API server, or a proxy without backends. Afterwards the
    watch can resume without a list.
    """
    absent_retry_s: float = 60.0
    """Seconds between two tries to list an absent resource; each is one small request."""
    absent_grace_s: float = 30.0
    """Seconds for which cached objects are kept while listing them returns 404 or 403.

    That happens briefly while an API server starts or an RBAC role is replaced.
    """
    checks: Backoff = DEFAULT_CHECKS
    """The delay from a resumed watch to the list that verifies the cache; it grows if repeated."""
    calm_s: float = 600.0
    """Seconds without a relist for a lost connection, after which such relists' backoff resets."""


@dataclass(frozen=True, slots=True)
class ListPage:
    """A request for a list page: the first if the token is empty; all objects unless `is_paged`."""

    continue_from: str
    is_paged: bool
    resource_version: str = ""
    """The oldest resourceVersion at which the list may be served; empty: the newest."""


@dataclass(frozen=True, slots=True)
class Watch:
    """A request to open a watch that starts at a given resourceVersion."""

    resource_version: str
    may_be_silent: bool = False
    """Whether no bookmarks are expected, so that silence until the time-out is no failure."""


type Request = ListPage | Watch


@dataclass(frozen=True, slots=True, kw_only=True)
class Page[K: Hashable]:
    """One page of a list response: its objects' keys, resourceVersion and continue token."""

    keys: frozenset[K]
    resource_version: str
    continue_from: str = ""


@dataclass(frozen=True, slots=True)
class ListComplete[K: Hashable]:
    """The result of a finished list request; `vanished` are cached objects' keys that it lacked."""

    resource_version: str
    vanished: frozenset[K] = field(default_factory=frozenset)


class ReflectorState[K: Hashable]:
    """Decides a reflector's next list or watch: call `request`, then report its outcome."""

    def __init__(
        self, *, jitter: Jitter, timing: ReflectorTiming | None = None, checks_first: bool = False
    ) -> None:
        """Create the state machine of a reflector, whose first request will be a list.

        After a lost connection it resumes the watch, and lists later to verify the cache. With
        `checks_first`, it lists at once.
        """
        self._jitter = jitter
        self._checks_first = checks_first
        self._timing = timing or ReflectorTiming()
        self._state = State.LIST
        self._not_before = 0.0
        self._failures = 0
        self._strikes = 0
        self._failing_since: float | None = None
        # the server knows our version: it gave it to us, and has been there ever since
        self._is_version_known = False
        # the server sends no bookmarks of this resource, as before its first change
        self._is_quiet = False
        self._is_paged = True
        self._token = ""
        self._version = ""
        self._seen: set[K] = set()
        self._opened_at: float | None = None
        self._has_progress = False
        self._absent_since: float | None = None
        self._is_checked = True
        # no watch has been accepted since the last list
        self._is_newly_listed = False
        self._needs_check = False
        self._check_at = math.inf
        self._checks = 0
        self._checked_at = -math.inf

    @property
    def is_checked(self) -> bool:
        """Whether the cache is known not to predate a restore of the API server from a backup.

        It is false from a lost connection or an expired resourceVersion until the next full list.
        """
        return self._is_checked

    def check_deadline(self) -> float | None:
        """Return when to interrupt the watch and list again; None if no list is scheduled.

        Such a list verifies the cache after a lost connection.
        """
        return None if self._check_at == math.inf else self._check_at

    @property
    def resource_version(self) -> str:
        """The resourceVersion up to which all changes were received; empty before any list."""
        return self._version

    def next_deadline(self) -> float:
        """Return the earliest time for the next list or watch request."""
        return self._not_before

    def request(self, *, now: float) -> Request | None:
        """Return the next list or watch request to send; None while backing off."""
        if now < self._not_before:
            return None
        is_due = now >= self._check_at or (self._checks_first and not self._is_checked)
        if self._state is State.WATCH and is_due:
            self._checks += 1
            self._checked_at = now
            self._enter(Input.CHECK_DUE, now)
        if self._state is State.WATCH:
            self._opened_at = None
            self._has_progress = False
            return Watch(self._version, may_be_silent=self._is_quiet)
        if self._state is not State.PAGE:
            self._seen.clear()
            self._token = ""
        if self._state is State.RELIST:
            oldest = "" if self._checks_first else self._version
            return ListPage("", is_paged=False, resource_version=oldest)
        return ListPage(self._token, self._is_paged)

    def on_page(self, page: Page[K], *, known: Iterable[K], now: float) -> ListComplete[K] | None:
        """Record one page of a list response; return None if more pages follow.

        After the last page, return which of the cached objects' keys (`known`) were on no page.
        """
        self._absent_since = None
        if self._state is not State.PAGE:
            # an inconsistent later page may be newer: what it missed comes again by the watch
            self._version = page.resource_version
        self._seen |= page.keys
        self._token = page.continue_from
        if page.continue_from:
            self._enter(Input.PAGE_MORE, now)
            return None
        self._enter(Input.PAGE_LAST, now)
        vanished = frozenset(known) - self._seen
        self._seen.clear()
        self._is_paged = True
        self._strikes = 0
        self._is_version_known = True
        self._end_check()
        return ListComplete(self._version, vanished)

    def on_absent(self, *, known: Iterable[K], now: float) -> ListComplete[K] | None:
        """Note a 404 or 403 for the list of an optional resource.

        It counts as an empty list: at once if no object is cached, else after `absent_grace_s`.
        """
        gone = frozenset(known)
        if self._absent_since is None:
            self._absent_since = now
        if gone and now - self._absent_since < self._timing.absent_grace_s:
            self._enter(Input.REFUSED, now)
            return None
        self._enter(Input.ABSENT, now)
        self._end_check()
        return ListComplete("", gone)

    def on_undefined(self, *, now: float) -> None:
        """Note that the resource's CRD is missing (404); list again after a pause."""
        self._end_check()
        self._enter(Input.REFUSED, now)

    def on_gone(self, *, now: float) -> None:
        """Note a 410 Gone from a list or watch: the resourceVersion has expired, so list again."""
        if self._state is State.PAGE:
            # listing takes longer than the server keeps versions: take it in one piece
            self._is_paged = False
        self._is_checked = False
        self._enter(Input.GONE, now)

    def on_refused(self, *, now: float) -> None:
        """Note an error response that a retry would not change; list again after a pause."""
        self._enter(Input.REFUSED, now)

    def on_unwatchable(self, *, now: float) -> None:
        """Note that RBAC forbids watching an optional resource; list it periodically instead."""
        self._enter(Input.ABSENT, now)

    def on_unreachable(self, *, now: float, at_least_s: float = 0.0) -> None:
        """Note that a list or watch got no response or lost its connection, and back off."""
        self._forgive(now)
        self._require_check()
        self._is_checked = False
        self._failing_since = None
        self._enter(Input.UNREACHABLE, now, at_least_s=at_least_s)

    def on_throttled(self, *, now: float, at_least_s: float = 0.0) -> None:
        """Note a 429 Too Many Requests from a list or watch, and back off.

        The API server is busy, or starting, or rebuilding its cache from etcd.
        """
        self._forgive(now)
        self._require_check()
        self._failing_since = None
        happened = Input.STRIKE if self._state is State.PAGE else Input.UNREACHABLE
        self._enter(happened, now, at_least_s=at_least_s)

    def on_server_error(self, *, now: float, at_least_s: float = 0.0) -> None:
        """Note a 5xx or an unreadable response, and back off."""
        self._require_check()
        if self._state is State.RELIST:
            self._enter(Input.STRIKE, now, at_least_s=at_least_s)
        elif self._state is not State.WATCH:
            self._enter(Input.UNREACHABLE, now, at_least_s=at_least_s)
        elif self._opened_at is not None:
            self._strike(now, at_least_s=at_least_s)
        elif self._is_failing_for_long(now):
            self._failing_since = None
            self._enter(Input.STRUCK_OUT, now, at_least_s=at_least_s)
        else:
            self._enter(Input.STRIKE, now, at_least_s=at_least_s)

    def on_open(self, *, now: float, is_reconnected: bool = False, spread_s: float = 0.0) -> None:
        """Note that the server accepted the watch; after a reconnection, schedule a relist.

        Args:
            now: monotonic seconds.
            is_reconnected: the connection of the last watch has gone, although no request failed.
            spread_s: the most extra delay of the relist, so that programs do not all list at once.
        """
        self._opened_at = now
        self._failing_since = None
        if self._needs_check or (is_reconnected and not self._is_newly_listed):
            self._is_checked = False
        self._is_newly_listed = False
        if not self._is_checked and self._check_at == math.inf:
            self._check_at = now + self._check_delay_s(now, spread_s)

    def on_progress(self, resource_version: str, *, now: float) -> None:
        """Note that the watch delivered an object or a bookmark of this version."""
        self._has_progress = True
        self._failures = 0
        self._strikes = 0
        self._is_version_known = True
        self._is_quiet = False
        self._version = resource_version or self._version
        self._enter(Input.PROGRESS, now)

    def on_end(self, *, now: float) -> None:
        """Note that the server closed the watch normally; back off if it did so at once."""
        is_healthy = self._has_progress or self._has_lasted(now)
        self._forgive(now)
        self._enter(Input.ENDED if is_healthy else Input.ENDED_EARLY, now)

    def on_silence(self, *, now: float) -> None:
        """Note that the watch timed out in silence; reopen it, or relist if that repeats."""
        if self._is_version_known and not self._is_quiet:
            # nothing has happened, and nothing needs to be listed
            self._is_quiet = True
            self._forgive(now)
            self._enter(Input.STRIKE, now)
        else:
            self._require_check()
            self._strike(now)

    def _strike(self, now: float, *, at_least_s: float = 0.0) -> None:
        self._strikes += 1
        struck_out = self._strikes >= MAX_STRIKES
        self._enter(Input.STRUCK_OUT if struck_out else Input.STRIKE, now, at_least_s=at_least_s)

    def _require_check(self) -> None:
        """Require a new list, since the API server may have been restored from a backup."""
        self._is_version_known = False
        self._is_quiet = False
        self._needs_check = True
        # where lists work and watches do not, the last list is the best that can be had
        self._is_checked = self._is_checked and self._is_newly_listed
        if self._opened_at is None:
            self._check_at = math.inf  # else all checks would be due when an outage ends

    def _check_delay_s(self, now: float, spread_s: float) -> float:
        if self._checks_first:
            return 0.0
        if now - self._checked_at >= self._timing.calm_s:
            self._checks = 0
        return self._timing.checks.delay_s(self._checks + 1, self._jitter) + self._jitter(spread_s)

    def _end_check(self) -> None:
        self._is_checked = self._is_newly_listed = True
        self._needs_check = False
        self._check_at = math.inf

    def _is_failing_for_long(self, now: float) -> bool:
        if self._failing_since is None:
            self._failing_since = now
        return now - self._failing_since >= self._timing.failing_s

    def _has_lasted(self, now: float) -> bool:
        opened_at = self._opened_at
        return opened_at is not None and now - opened_at >= self._timing.healthy_after_s

    def _forgive(self, now: float) -> None:
        if self._has_lasted(now):
            self._failures = 0

    def _enter(self, happened: Input, now: float, *, at_least_s: float = 0.0) -> None:
        transition = TRANSITIONS.get((self._state, happened))
        if transition is None:
            raise ReconcileError(f"{happened.name} cannot happen in {self._state.name}")
        self._state, pause = transition
        if pause is Pause.NONE:
            self._not_before = now
        elif pause is Pause.ABSENT:
            self._failures = 0
            self._not_before = now + self._jitter(self._timing.absent_retry_s)
        else:
            self._failures += 1
            delay = self._timing.backoff.delay_s(self._failures, self._jitter)
            self._not_before = now + max(delay, at_least_s)
