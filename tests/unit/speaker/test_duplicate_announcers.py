"""Speakers that share nothing but the API find out whether they announce the same address."""

import asyncio
from ipaddress import ip_address

import pytest
from tests.fakes.l2_status_api import L2StatusApi
from tests.fakes.virtual_time import run_virtual
from tests.unit.speaker.status_writers import ALL, WEB, Speaker, running

from ferrolb.model import NodeName, ServiceKey
from ferrolb.speaker.service_status_plan import Share


def cluster(names="ab", **options):
    api = L2StatusApi(**options)
    return api, *(Speaker(api, name) for name in names)


def share(speaker, **by_node):
    speaker.shares[WEB] = {
        NodeName(node): Share(ALL, tuple(ip_address(f"192.0.2.{n}") for n in numbers))
        for node, numbers in by_node.items()
    }
    speaker.reconciler.touch(WEB)


async def named(speaker, seconds):
    """Return each set of duplicates that the speaker reports during this time, as joined names."""
    found = set()
    for _ in range(int(seconds * 10)):
        await asyncio.sleep(0.1)
        found.add("".join(sorted(speaker.duplicates.get(WEB, ()))))
    return found


@pytest.mark.parametrize(("head_start_s", "lag_s"), [(0, 0.005), (0.5, 0.05), (10, 0.3)])
def test_two_announcers_are_reported_from_five_seconds_until_one_withdraws(head_start_s, lag_s):
    async def story():
        api, a, b = cluster(lag_s=lag_s)
        async with running(a, b):
            a.announce(WEB)
            await asyncio.sleep(head_start_s)
            for lasts_s in (200, 5, 5, 5, 5):
                b.announce(WEB)
                assert await named(b, 4.9) == {""}
                await asyncio.sleep(2)
                api.requests.clear()
                assert await asyncio.gather(named(a, lasts_s), named(b, lasts_s)) == [{"b"}, {"a"}]
                assert api.requests.total() <= lasts_s / 3
                b.withdraw(WEB)
                await asyncio.sleep(4)
                assert not a.duplicates[WEB]
                assert not b.duplicates[WEB]
            await asyncio.sleep(200)
        [left] = api.of("web")
        assert (left["status"]["node"], left["metadata"].get("annotations", {})) == ("a", {})

    run_virtual(story())


def test_the_report_about_a_duplicate_ends_when_it_dies():
    async def story():
        api, a, b, c = cluster("abc")
        for speaker in (a, b, c):
            speaker.announce(WEB)
        async with running(a):
            async with running(b, c):
                await asyncio.sleep(10)
                assert await named(a, 300) == {"bc"}
            await asyncio.sleep(25)
            assert await named(a, 200) == {""}
        assert len(api.of("web")) == 1

    run_virtual(story())


def test_a_dead_duplicates_object_is_no_evidence_for_the_next_owner():
    async def story():
        _, a, b, c = cluster("abc")
        a.announce(WEB), b.announce(WEB)
        async with running(a, b):
            await asyncio.sleep(10)
        c.announce(WEB)
        async with running(c):
            assert await named(c, 60) == {""}

    run_virtual(story())


@pytest.mark.parametrize("overlap_s", [0, 1.5, 4.5])
def test_moves_are_not_reported(overlap_s):
    async def story():
        _, old, new = cluster()
        old.announce(WEB)
        async with running(old, new):
            seen = asyncio.gather(named(old, 100), named(new, 100))
            for _ in range(10):
                await asyncio.sleep(2)
                new.announce(WEB)
                await asyncio.sleep(overlap_s)
                old.withdraw(WEB)
                old, new = new, old
            assert await seen == [{""}, {""}]

    run_virtual(story())


@pytest.mark.parametrize(
    ("of_b", "expected"),
    [({"b": [3]}, ""), ({"b": [3], "c": [2]}, ""), ({"a": [2]}, ""), ({"b": [2, 3]}, "b")],
    ids=["siblings", "stand-in for another", "stand-in for this node", "one address in common"],
)
def test_only_an_address_that_both_announce_in_their_own_names_counts(of_b, expected):
    async def story():
        _, a, b = cluster()
        share(a, a=[1, 2]), share(b, **of_b)
        async with running(a, b):
            await asyncio.sleep(7)
            assert await named(a, 200) == {expected}

    run_virtual(story())


def test_a_program_that_keeps_replacing_the_object_is_no_duplicate():
    async def story():
        api, a = cluster("a")
        a.announce(WEB)
        async with running(a):
            for _ in range(50):
                for name in list(api.objects):
                    api.remove(name)
                api.seed("b", "web")
                assert await named(a, 2) == {""}

    run_virtual(story())


def test_hundreds_of_services_are_reported_with_few_writes():
    async def story():
        api, a, b = cluster()
        keys = [ServiceKey("default", f"s{n}") for n in range(200)]
        a.announce(*keys), b.announce(*keys)
        async with running(a, b):
            await asyncio.sleep(90)
            api.requests.clear()
            await asyncio.sleep(60)
            assert all(a.duplicates[key] and b.duplicates[key] for key in keys)
            assert 2 * 5 * 60 <= api.requests.total() <= 2 * 11 * 60

    run_virtual(story())


def test_the_mark_of_a_contest_ends_two_minutes_after_it():
    async def story():
        api, a, b = cluster()
        async with running(a, b):
            a.announce(WEB)
            b.announce(WEB)
            await asyncio.sleep(10)
            b.withdraw(WEB)
            await asyncio.sleep(119)
            assert "contested" in str(api.of("web"))
            await asyncio.sleep(2)
            assert "contested" not in str(api.of("web"))

    run_virtual(story())
