"""The property: soon after a change, running programs show what newly started ones would."""

from dataclasses import dataclass, field

import pytest
from tests.programs.cluster import AT_ONCE_S, REPORT_S, running
from tests.programs.objects import difference

TRAFFIC = ("address", "answer", "status", "session", "route", "bfd", "frr", "rule")
"""These follow at once; reports may take longer."""

HISTORY = (
    "event",
    "count",
    "fact * questions",  # counters too
    "fact * sessions.message",  # the last error
    "fact * probes",  # the latest results; probes take turns
    "fact * lanes",
    "gauge * metallb_k8s_client_config_loaded_bool",  # whether any load was free of errors
    "state controller freedAddresses",
    "state * drained=True",  # only 5 s after the start, and after the last address has gone
    "state * drained=False the speaker has just started",
    "state * drained=False connections to former addresses",
)
"""These tell what has happened, not what is."""

KEPT_AT_START = ("event * addressesKept",)
"""A speaker in maintenance sends its routes until it hears that another's session is up."""

FORMER_INTERFACES = ("fact * gossip.mark",)
"""A speaker knows which interface has served an address."""


@dataclass(frozen=True)
class Change:
    programs: tuple[str, ...]
    patch: dict
    shows: str
    """A line that is seen only with the patch or, after "no ", only without it."""
    given: dict = field(default_factory=dict)
    takes_s: float = AT_ONCE_S
    undoing_takes_s: float = AT_ONCE_S
    reported_s: float = REPORT_S
    remembered: tuple[str, ...] = ()
    lasts_because: str = ""
    """Why taking the patch back does not restore the state before."""


def each_of(changes):
    return pytest.mark.parametrize("change", changes.values(), ids=list(changes))


async def follow(cluster, patch, *, takes_s, reported_s):
    """Make a change; return the sights when traffic must have followed, and the reports too."""
    cluster.change(patch)
    soon = await cluster.after(takes_s)
    return soon, await cluster.after(reported_s)


def assert_like(fresh, soon, later, *, remembered=(), after):
    def traffic(sight):
        return sight.matching(*TRAFFIC) - _to_former_nodes(sight)

    def present(sight):
        return sight.lines - sight.matching(*HISTORY, *remembered) - _to_former_nodes(sight)

    _assert_same(traffic(soon), traffic(fresh), f"after {after}, traffic")
    _assert_same(present(later), present(fresh), f"after {after}, reports")
    warnings = fresh.matching("event * Warning") - fresh.matching(*remembered)
    _assert_same(later.lines & warnings, warnings, f"after {after}, events")


def _to_former_nodes(sight):
    """Return the rules that pass a Service's packets to a node that no longer announces it.

    They stay for some seconds, until that node has found that it has no connections.
    """
    found = set()
    for line in sight.matching("rule * pass "):
        *_, ip, _, hop = line.split()
        name = f"n{hop.rpartition('.')[2]}"
        is_announced = sight.matching(f"answer {ip} by {name}", f"route {ip}/* from {name}")
        if f"address * {ip}" in sight and not is_announced:
            found.add(line)
    return found


def _assert_same(found, expected, what):
    stale = [f"stale: {line}" for line in sorted(found - expected)]
    missing = [f"missing: {line}" for line in sorted(expected - found)]
    if stale or missing:
        raise AssertionError("\n".join([f"{what} unlike a new start's", *stale, *missing]))


async def check(change):
    """Start without the patch and apply it; start with it and take it back; compare crosswise."""
    programs, given, wait_s = change.programs, change.given, change.reported_s
    async with running(programs, given, for_s=0) as cluster:
        without = await cluster.after(wait_s)
        undo = difference(cluster.described_with(change.patch), cluster.described_with({}))
        done = await follow(cluster, change.patch, takes_s=change.takes_s, reported_s=wait_s)
    async with running(programs, given, change.patch, for_s=0) as cluster:
        patched = await cluster.after(wait_s)
        line = change.shows.removeprefix("no ")
        having, lacking = (patched, without) if line == change.shows else (without, patched)
        assert line in having
        assert line not in lacking
        assert_like(patched, *done, remembered=change.remembered, after="the change")
        if not change.lasts_because:
            undone = await follow(cluster, undo, takes_s=change.undoing_takes_s, reported_s=wait_s)
            assert_like(without, *undone, remembered=change.remembered, after="undoing it")
