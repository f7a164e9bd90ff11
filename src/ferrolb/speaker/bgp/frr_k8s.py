"""Writes this node's BGP peers and routes to an FRRConfiguration; frr-k8s runs the sessions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.kube import (
    ApiError,
    ConflictError,
    FrrNode,
    NotFoundError,
    Origin,
    QueueDriver,
    RequeueAfter,
    half_to_full,
    is_outage,
    is_refusal,
    pruned_fields,
)
from ferrolb.platform.reconcile import Backoff, Need, Overwrites

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Callable

    from ferrolb.model import Json, JsonObject
    from ferrolb.platform.kube import (
        Cache,
        Change,
        FrrConfigurationWriter,
        FrrForm,
        QueueObserver,
        RawObject,
    )

GATHER_S: Final = 0.1
"""Seconds from a change to the write of the FRRConfiguration, so that changes are batched."""

PATIENCE_S: Final = 3.0
"""The most seconds that a write of the FRRConfiguration waits for queued Services to reconcile."""

SPACING_S: Final = 1.0
"""The minimum number of seconds between two writes of the FRRConfiguration.

frr-k8s itself batches changes for 3 s, so more frequent writes would not reach routers sooner. For
comparison, MetalLB's speakers wait 3 s before each write.
"""

RETRY_S: Final = 60.0
"""Seconds until the FRRConfiguration is written again, if its CRD is missing or lacks a field.

Speakers do not watch that CRD, so only a write shows that frr-k8s was installed or upgraded.
"""

PAUSES: Final = Backoff(base_s=SPACING_S, cap_s=30.0)
"""The backoff after failed writes of the FRRConfiguration.

Attempts are costly: to validate each one, frr-k8s reads all FRRConfigurations and Nodes.
"""

RECHECK_S: Final = 600.0
"""Seconds until a variant of the FRRConfiguration that frr-k8s refused is tried again.

The cause may be a conflict with a user's own FRRConfiguration. Those are not watched, so after the
user resolves it, a refused field such as a peer's source address stays omitted for up to this long.
"""

MERGE_S: Final = 5.0
"""Seconds for which frr-k8s's merge error is ignored after switching FRRConfiguration variants.

frr-k8s reports that error if a node's FRRConfigurations conflict. It does not say which versions it
has merged, so at first the error may still be about the previous variant.
"""

_KEY: Final = "configuration"


class FrrK8s:
    """Keeps this node's FRRConfiguration up to date, and writes it only if it differs.

    frr-k8s may refuse some optional fields, so variants with and without them (`FrrForm`) are tried
    in order, and the first one that it accepts is used.

    An FRRConfiguration left by MetalLB's speaker is adopted. The object is not deleted when this
    program ends, so frr-k8s goes on announcing while the speaker restarts.
    """

    def __init__(
        self,
        *,
        configurations: Cache[RawObject],
        writer: FrrConfigurationWriter,
        wanted: Callable[[], FrrNode],
        decided: asyncio.Event,
        reported: Callable[[], None] = lambda: None,
        observer: QueueObserver | None = None,
    ) -> None:
        """Create the reconciler of this node's FRRConfiguration; `run` starts it.

        `wanted` returns the desired configuration. The caller keeps `decided` set while no Service
        waits to be reconciled; writes wait up to `PATIENCE_S` for that. `reported` is called when
        `refusal`, `form` or `pruned` changes.
        """
        self._configurations = configurations
        self._writer = writer
        self._wanted = wanted
        self._decided = decided
        self._reported = reported
        self._impatient_at = 0.0
        self._next_at = 0.0
        self._failures = 0
        self.refusal = ""
        """The API's error for the last write of the FRRConfiguration; empty after a success."""
        self.form: FrrForm | None = None
        """The variant of the FRRConfiguration that frr-k8s accepted last."""
        self.pruned: frozenset[str] = frozenset()
        """The fields that the API server has dropped, because an older CRD does not have them."""
        self._rewrite_at = 0.0  # from then on, pruned fields are offered again
        # forms that are not tried again before `_recheck_at`
        self._refused: set[FrrForm] = set()
        self._recheck_at = 0.0
        self._merge_error = ""
        self._merged_at = 0.0  # from then on the error is about `form`
        # what was written last, and what the API server made of it
        self._written: tuple[JsonObject, Json] = ({}, None)
        self._overwrites: Overwrites[str] = Overwrites()
        self._driver = QueueDriver[str]("frr-k8s", self._reconcile, workers=1, observer=observer)
        configurations.subscribe(self._on_change)

    def touch(self) -> None:
        """Schedule a write of the changed FRRConfiguration; a backoff still applies."""
        now = clock.now()
        if not self._impatient_at:
            self._impatient_at = now + PATIENCE_S
        self._driver.add_after(_KEY, max(GATHER_S, self._next_at - now))

    def reconsider(self) -> None:
        """Schedule a write and retry refused FRRConfiguration variants: the peers have changed."""
        self._refused.clear()
        self._failures = 0
        self._next_at = min(self._next_at, clock.now() + SPACING_S)
        self.touch()

    def set_merge_error(self, error: str) -> None:
        """Store frr-k8s's error from merging this node's FRRConfigurations; reconcile if it is new.

        It comes from the FRRNodeState. Without frr-k8s's webhook, conflicts show only there.
        """
        if error != self._merge_error:
            self._merge_error = error
            self.touch()

    def hasten(self) -> None:
        """Retry a failed write of the FRRConfiguration soon: the API server is back."""
        self._driver.hasten()

    async def run(self) -> None:
        """Keep the FRRConfiguration up to date until cancelled.

        Start this only after all Services have been evaluated: a write replaces all routes, so it
        would withdraw those of the remaining Services.
        """
        self.touch()
        await self._driver.run()

    def _on_change(self, change: Change[RawObject]) -> None:
        if change.origin is not Origin.WRITE:
            self.touch()

    async def _reconcile(self, _key: str) -> RequeueAfter | None:
        """Write the FRRConfiguration if that is due. API errors are raised for a retry."""
        now = clock.now()
        if now < self._next_at:
            return RequeueAfter(self._next_at - now)
        if not self._decided.is_set() and now < self._impatient_at:
            return RequeueAfter(GATHER_S)
        self._impatient_at = 0.0
        node = self._wanted()
        found = self._configurations.get((self._writer.namespace, node.name))
        try:
            again = await self._put(node, found, now=now)
        except ApiError as error:
            self._fail(error, now=now)
            raise
        self._failures = 0
        return again

    async def _put(
        self, node: FrrNode, found: RawObject | None, *, now: float
    ) -> RequeueAfter | None:
        """Try the variants of the FRRConfiguration in order, until frr-k8s accepts one.

        A variant is not written if the existing object, `found`, already matches it.
        """
        if now >= self._recheck_at:
            self._refused.clear()
        self._avoid_merge_error(node, now=now)
        refusal: ApiError | None = None
        for form in node.forms():
            if form in self._refused:
                continue
            spec = node.spec(form)
            pruned = pruned_fields(spec, _spec(found))
            is_due = bool(pruned) and now >= self._rewrite_at
            if self._is_true(found, spec, is_needed=not node.is_empty) and not is_due:
                return self._accept(form, pruned, now=now)
            need = Need(wanted=spec, found=_spec(found), cause=spec)
            wait_s = self._overwrites.wait_s(_KEY, need, now=now)
            if wait_s:
                return RequeueAfter(wait_s)
            self._next_at = now + SPACING_S
            try:
                written = await self._writer.write(node.name, spec, found)
            except NotFoundError:
                return RequeueAfter(RETRY_S)
            except ApiError as error:
                if not is_refusal(error):
                    raise
                refusal = error
                self._refuse(form, now=now)
                continue
            self._written = (spec, _spec(written))
            self._overwrites.written(_KEY, need, left=_spec(written), now=now)
            self._configurations.put_written(written)
            self._rewrite_at = now + RETRY_S
            return self._accept(form, pruned_fields(spec, _spec(written)), now=now)
        self._refused.clear()
        if refusal is None:
            return RequeueAfter(SPACING_S)
        raise refusal

    def _avoid_merge_error(self, node: FrrNode, *, now: float) -> None:
        """Rule out the variants of our FRRConfiguration that may conflict with other ones.

        This applies while frr-k8s reports an error from merging the node's FRRConfigurations. If
        every remaining variant could cause that error, none is ruled out.
        """
        if self.form is None or now < self._merged_at or not self.form.may_cause(self._merge_error):
            return
        left = set(node.forms()) - self._refused
        suspects = {form for form in left if form.may_cause(self._merge_error)}
        for form in suspects if suspects != left else ():
            self._refuse(form, now=now)

    def _refuse(self, form: FrrForm, *, now: float) -> None:
        if not self._refused:
            self._recheck_at = now + RECHECK_S
        self._refused.add(form)

    def _accept(self, form: FrrForm, pruned: frozenset[str], *, now: float) -> RequeueAfter | None:
        if form != self.form:
            self._merged_at = now + MERGE_S
        self._report("", form, pruned)
        deadlines = []
        if self._merge_error and now < self._merged_at:
            deadlines.append(self._merged_at)
        if self._refused:
            deadlines.append(self._recheck_at)
        if pruned:
            deadlines.append(self._rewrite_at)
        return RequeueAfter(min(deadlines) - now) if deadlines else None

    def _fail(self, error: ApiError, *, now: float) -> None:
        """Back off after a failed write; changes in the meantime do not shorten the wait."""
        if is_outage(error) or isinstance(error, ConflictError):
            wait_s = SPACING_S
        else:
            self._failures += 1
            wait_s = max(SPACING_S, PAUSES.delay_s(self._failures, half_to_full))
            self._report(error.message, self.form, self.pruned)
        self._next_at = now + wait_s
        error.wait_at_least(wait_s)

    def _report(self, refusal: str, form: FrrForm | None, pruned: frozenset[str]) -> None:
        if (refusal, form, pruned) != (self.refusal, self.form, self.pruned):
            self.refusal = refusal
            self.form = form
            self.pruned = pruned
            self._reported()

    def _is_true(self, found: RawObject | None, spec: JsonObject, *, is_needed: bool) -> bool:
        if found is None:
            return not is_needed
        # a later version of the resource may have fields with defaults that are not known here
        return _spec(found) == spec or (spec, _spec(found)) == self._written


def _spec(obj: RawObject | None) -> Json:
    return None if obj is None else obj.content.get("spec")
