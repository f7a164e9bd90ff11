"""Faults to plant in the product, to see that the stored stories find them. Each is a patch."""

from functools import partial
from math import inf
from unittest.mock import patch

from tests.support.ownership import process
from tests.support.ownership.stored import read

from ferrolb.decisions.failover import Ownership, as_successor, rules, turns
from ferrolb.decisions.failover.batches import Batches
from ferrolb.decisions.failover.claimant_search import ClaimantSearch
from ferrolb.decisions.failover.groups import Groups
from ferrolb.decisions.failover.inbox import Inbox
from ferrolb.decisions.failover.states import Owning
from ferrolb.decisions.liveness import EchoMonitor, EchoTarget
from ferrolb.protocols.arp_ndp import Announcer
from ferrolb.protocols.records import Consent, Replica, Withdrawn
from ferrolb.protocols.records.channel import Channel
from ferrolb.protocols.records.detours import Detours
from ferrolb.vip.holder import Holder


def _around(owner, name, wrapper):
    """Let `wrapper` run instead of a function; its first argument is the real one."""
    real = getattr(owner, name)
    return patch.object(owner, name, lambda *args, **words: wrapper(real, *args, **words))


def _argument(owner, method, name, change):
    def call(real, *args, **words):
        return real(*args, **words | {name: change(words.get(name))})

    return _around(owner, method, call)


_setting = partial(_argument, Ownership, "__init__")


def _ignoring(owner, name, kind):
    return _around(owner, name, lambda real, *args: kind in map(type, args) or real(*args))


def _own_mac(real, inbox, interface, ip):
    owner, mac = real(inbox, interface, ip)
    return owner, mac and inbox._ctx.own_interfaces.by_name[interface].mac


def _all_first(real, ctx, *args, **words):
    succession, first, line = real(ctx, *args, **words)
    return succession, first and ctx.node, sorted(line, key=lambda name: name != ctx.node)


def _first_request_lost(real, ctx, ev, record):
    is_first = not isinstance(ev.announcement.state, as_successor.Asking)
    with _around(Channel, "send", lambda send, *args, **words: is_first or send(*args, **words)):
        return real(ctx, ev, record)


def _only_owner_watched(real, ctx, ev, record, *args):
    step = real(ctx, ev, record, *args)
    ahead = ctx.cluster.elect(ev, without={record.node}).verdict.order[:1]
    ev.dependencies = [each for each in ev.dependencies if each not in map(EchoTarget, ahead)]
    return step


def _without_records(real, machine, *, now):
    machine._joined_at = machine._replica.enough_at = inf
    machine._replica.is_complete = False
    return real(machine, now=now)


def _without_skips(real, *args):
    with _argument(Groups, "write", "skips", lambda _: 0):
        return [*real(*args)]


class _LateAnnouncer(Announcer):
    """Goes on answering for 3 s after an address is withdrawn."""

    def __init__(self, **words):
        super().__init__(**words)
        self._ends, self._last = {}, {}

    def next_deadline(self):
        return min(filter(None, (super().next_deadline(), *self._ends.values())), default=None)

    def frames_to_send(self, *, now):
        for key in [key for key, end in self._ends.items() if end <= now]:
            del self._ends[key]
            self._last.pop(key, None)
            super().announce(key, {}, now=now)
        return super().frames_to_send(now=now)

    def announce(self, key, held, *, now):
        if not held:
            self._ends.setdefault(key, now + 3)
            return super().announce(key, self._last.get(key, {}), now=now)
        self._ends.pop(key, None)
        self._last[key] = held
        return super().announce(key, held, now=now)


FAULTS = {
    "the owner consents to anyone": _around(rules, "consent", lambda real, *args: real(*args[:2])),
    "a successor takes without consent": _around(as_successor, "_ask", lambda *_: Owning()),
    "all successors take": _around(as_successor, "_succession", _all_first),
    "a stand-in gives its own MAC address": _around(Inbox, "_stand_in", _own_mac),
    "--failover-time is ignored": _setting("failover_s", lambda _: 0.3),
    "a failover takes 5 s": _setting("failover_s", lambda _: 5.0),
    "a restart moves the address": _setting("grace_s", lambda _: 0.0),
    "two nodes answer for 3 s": patch.object(process, "Announcer", _LateAnnouncer),
    "a former owner goes on answering": _around(
        Announcer, "announce", lambda real, *args, now: bool(args[-1]) and real(*args, now=now)
    ),
    "a grace of 10 s": _setting("grace_s", lambda seconds: min(seconds, 10.0)),
    "failover 0.3 s late": _setting("failover_s", lambda seconds: seconds + 0.3),
    "no announcement after withdrawn": _ignoring(Inbox, "_on_entry", Withdrawn),
    "each handover 1 s late": _around(as_successor, "_ask", _first_request_lost),
    "a dead successor is not watched": _around(
        as_successor, "_follow_failing_owner", _only_owner_watched
    ),
    "the failback delay is ignored": _around(as_successor, "failback_s", lambda _, __: 0.0),
    "the grace never ends": _setting("grace_s", lambda seconds: seconds and 1e6),
    "an absent owner keeps the address without an endpoint": _around(
        as_successor, "_is_overdue", lambda real, *args: not args[-1].is_absent and real(*args)
    ),
    "a consent is not retracted": _ignoring(Channel, "retract", Consent),
    "a speaker never starts": _around(Ownership, "take_actions", _without_records),
    "a batch forgets its turns": _around(Batches, "_pass_turns_on", lambda *_: None),
    "a batch forgets its skipped terms": _around(Batches, "_take_along", _without_skips),
}


REMOVALS = {
    "no report of a silence is believed": _around(EchoMonitor, "_believe", lambda *_: None),
    "echoes are not counted again after a witness": _around(
        EchoMonitor, "recount", lambda *_, **__: None
    ),
    "no term is skipped": _argument(Groups, "write", "skips", lambda _: 0),
    "no record is relayed": _argument(Replica, "__init__", "relays_to", lambda _: lambda _: False),
    "a split group follows at once": _around(Groups, "_splits_group", lambda *_: False),
    "no detours": _around(Detours, "try_next", lambda *_: []),
    "no turns": patch.object(turns, "TURN_S", 1e6),
    "no probes for rivals": _around(ClaimantSearch, "reset_backoff", lambda *_, **__: None),
    "no new owner is sought": _around(as_successor, "seek_new_owner", lambda *_: False),
    "no stand-in probes a new address": _around(rules, "_check_withheld", lambda *_: None),
}
"""Mechanisms that few stories need. One whose removal no story notices should go."""

VIP_FAULTS = {
    "a failover takes 5 s": _argument(Holder, "__init__", "failover_s", lambda _: 5.0),
    "a restart moves the address": FAULTS["a restart moves the address"],
    "both nodes have the address": FAULTS["a successor takes without consent"],
}


def finding(fault):
    """Return the first story that fails with this patch, and how; None if all pass."""
    with fault:
        for stored in (*read("promised"), *read("found")):
            if breaches := stored.breaches():
                return f"{stored.title} {breaches}"
    return None
