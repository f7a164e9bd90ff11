"""A time-out and a cancellation are told apart, also in a task that is cleaning up."""

import asyncio
from contextlib import suppress

import pytest

from ferrolb.platform.timeouts import timeout, timeout_at


@pytest.mark.parametrize("limit", [timeout, timeout_at])
@pytest.mark.parametrize("was_cancelled", [False, True])
@pytest.mark.parametrize(
    ("seconds", "is_cancelled", "raised"),
    [
        (0, False, TimeoutError),
        (0, True, asyncio.CancelledError),
        (None, True, asyncio.CancelledError),
    ],
)
def test_only_a_new_cancellation_overrides_a_time_out(
    limit, was_cancelled, seconds, is_cancelled, raised
):
    async def wait():
        task = asyncio.current_task()
        if was_cancelled:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await asyncio.Future()
        async with limit(seconds):
            if is_cancelled:
                task.cancel()
            await asyncio.Future()

    with pytest.raises(raised):
        asyncio.run(wait())
