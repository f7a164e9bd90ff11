"""Speakers that meet again: clients are won back at once, users informed once it is settled."""

import asyncio

from tests.fakes.virtual_time import run_virtual

from ferrolb.speaker.lifecycle import Input, Lifecycle, Phase
from ferrolb.speaker.members.partition_recovery import SETTLED_S, PartitionRecovery


async def said_after(*steps, decided=True):
    """Take steps, pairs of a moment and `merged` or `revived`; return what came of them when."""
    life = Lifecycle(Phase.ANNOUNCING)
    start, said = asyncio.get_running_loop().time(), []
    passes = asyncio.Event()
    if decided:
        passes.set()

    def note(word):
        return lambda: said.append((asyncio.get_running_loop().time() - start, word))

    def note_soon(word):
        async def say():
            note(word)()

        return say

    recovery = PartitionRecovery(
        life,
        decided=passes,
        reassert=note("frames"),
    )
    task = asyncio.create_task(
        recovery.run(name_successors=note_soon("successors"), reclaim=note_soon("events"))
    )
    for at, step in steps:
        await asyncio.sleep(start + at - asyncio.get_running_loop().time())
        {"merged": recovery.on_merged, "revived": recovery.on_revived, "decided": passes.set}[
            step
        ]()
    await asyncio.sleep(10 * SETTLED_S)
    task.cancel()
    return said


def test_users_are_told_when_others_have_had_time_to_withdraw():
    assert run_virtual(said_after((0.0, "revived"))) == [
        (0.0, "frames"),
        (SETTLED_S, "successors"),
        (SETTLED_S, "events"),
    ]


def test_frames_wait_until_what_is_others_now_is_withdrawn():
    said = run_virtual(said_after((0.0, "merged"), (0.5, "decided"), decided=False))
    assert said == [(0.5, "frames"), (0.5 + SETTLED_S, "successors")]


def test_members_that_return_one_after_the_other_are_one_matter_for_users():
    said = run_virtual(said_after((0.0, "revived"), (1.0, "merged")))
    assert said == [
        (0.0, "frames"),
        (1.0, "frames"),
        (1.0 + SETTLED_S, "successors"),
        (1.0 + SETTLED_S, "events"),
    ]


def test_who_was_never_taken_for_gone_says_nothing_of_itself():
    said = run_virtual(said_after((0.0, "merged")))
    assert [word for _, word in said] == ["frames", "successors"]


def test_meeting_before_anything_is_announced_is_no_matter():
    async def start():
        life = Lifecycle()
        said = []
        idle = asyncio.Event()
        idle.set()
        recovery = PartitionRecovery(
            life,
            decided=idle,
            reassert=lambda: said.append("frames"),
        )
        recovery.on_revived()
        life.on(Input.READY)
        task = asyncio.create_task(
            recovery.run(
                name_successors=lambda: said.append("successors"),
                reclaim=lambda: said.append("events"),
            )
        )
        await asyncio.sleep(10 * SETTLED_S)
        task.cancel()
        return said

    assert run_virtual(start()) == []
