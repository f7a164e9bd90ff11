"""Finds out from the speakers' Pods whether any speaker is left.

A running speaker reports its own problems, but only the controller can notice that there is none.
MetalLB's roles allow it to list Pods since 0.16; with older roles it reports nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.platform import clock
from ferrolb.platform.kube import ApiError, ForbiddenError, each_pod

if TYPE_CHECKING:
    from ferrolb.platform.kube import ApiClient

SELECTORS: Final = ("component=speaker", "app.kubernetes.io/component=speaker")
"""The label selectors for speaker Pods: in MetalLB's manifests and ours, and in its Helm chart."""

PAGE_SIZE: Final = 10
"""Pods in one page of the list. One working Pod is enough, and usually the first works."""

FORBIDDEN_S: Final = 60.0
"""Seconds until the next try after RBAC has refused to list Pods."""


class Speakers:
    """Polls the speakers' Pods in one namespace."""

    def __init__(self, client: ApiClient, *, namespace: str) -> None:
        self._client = client
        self._namespace = namespace
        self._ask_at = float("-inf")
        # None before the first Pod: speakers may run in another way, and then nothing is known
        self._was_at_work: bool | None = None
        self.are_gone = False
        """Whether the cluster had speaker Pods, and none of them is running now."""

    @property
    def may_be_back(self) -> bool:
        """Whether a speaker Pod was just seen running again, while `are_gone` is still true."""
        return self.are_gone and self._was_at_work is True

    async def look(self) -> bool:
        """List the speakers' Pods once; return whether `are_gone` has changed."""
        now = clock.now()
        before = self.are_gone
        if now < self._ask_at:
            return False
        try:
            found = await self._is_one_at_work()
        except ForbiddenError:
            self._ask_at = now + FORBIDDEN_S
            self.are_gone = False
        except ApiError:
            return False  # what was known stands
        else:
            self._take_note(is_at_work=found)
        return self.are_gone is not before

    def _take_note(self, *, is_at_work: bool | None) -> None:
        if is_at_work is None and self._was_at_work is None:
            return
        # a speaker that crashes again and again runs for a moment each time: two checks in a
        # row count
        if is_at_work and self._was_at_work is not False:
            self.are_gone = False
        elif not is_at_work:
            self.are_gone = True
        self._was_at_work = bool(is_at_work)

    async def _is_one_at_work(self) -> bool | None:
        """Return whether any speaker Pod runs on a live node; None if there is no speaker Pod."""
        found: bool | None = None
        for selector in SELECTORS:
            pods = each_pod(
                self._client,
                namespace=self._namespace,
                label_selector=selector,
                page_size=PAGE_SIZE,
            )
            async for pod in pods:
                if pod.is_at_work:
                    return True
                found = False
        return found
