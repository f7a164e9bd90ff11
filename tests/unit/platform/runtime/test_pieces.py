"""Much to do at once leaves others their turn."""

import asyncio

from tests.fakes.virtual_time import run_virtual

from ferrolb.platform.runtime.chunks import PIECE, in_pieces


def test_others_have_their_turn_between_two_pieces():
    async def story():
        done = []
        asyncio.get_running_loop().call_soon(done.append, "other")
        items = [*range(2 * PIECE)]
        async for item in in_pieces(items):
            items.clear()  # what comes and goes meanwhile is another matter
            done.append(item)
        return done

    assert run_virtual(story()) == [*range(PIECE), "other", *range(PIECE, 2 * PIECE)]
