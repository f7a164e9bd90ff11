"""Only a burst of announcements holds writes back, and not for ever."""

import asyncio

import pytest
from tests.fakes.virtual_time import run_virtual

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


@pytest.mark.parametrize(("lasts_s", "held_s"), [(1, 1), (60, 20)])
def test_writes_wait_for_a_takeover_for_at_most_twenty_seconds(lasts_s, held_s):
    async def story():
        gate, began = WriteGate(), clock.now()
        gate.set_takeover(is_under_way=True, now=began)
        asyncio.get_running_loop().call_later(
            lasts_s, lambda: gate.set_takeover(is_under_way=False, now=clock.now())
        )
        await gate.is_open.wait()
        return clock.now() - began

    assert run_virtual(story()) == pytest.approx(held_s)
