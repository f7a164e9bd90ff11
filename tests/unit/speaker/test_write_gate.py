"""Only a burst of announcements holds writes back, and not for ever."""

import asyncio

import pytest

from ferrolb.platform import clock
from ferrolb.speaker.write_gate import MANY, WriteGate


@pytest.mark.parametrize(
    ("count", "during_s", "ago_s", "is_open"),
    [
        (MANY - 1, 0, 0, True),
        (200, 20, 0, True),
        (MANY, 0, 0, False),
        (MANY, 0, 1, True),
        (900, 5, 0, True),
    ],
)
def test_writes_wait_only_during_a_short_burst(count, during_s, ago_s, is_open):
    async def look():
        gate, end = WriteGate(), clock.now() - ago_s
        for left in reversed(range(count)):
            gate.on_change(now=end - during_s * left / count)
        await asyncio.sleep(0.001)  # timers that are due fire first
        return gate.is_open.is_set()

    assert asyncio.run(look()) is is_open
