"""Faults to plant in the product, to see that the judge finds them."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from tests.support.weeks.outcome import Fault

from ferrolb.decisions.announce import Advertise, View, election, sharers
from ferrolb.decisions.connections import peers
from ferrolb.decisions.failover import Ownership
from ferrolb.decisions.liveness import FailoverTimes
from ferrolb.platform import clock
from ferrolb.protocols.arp_ndp import Announcer
from ferrolb.speaker.connections.ways import Ways
from ferrolb.speaker.members.metadata import GossipMetadata
from ferrolb.speaker.steering.pods import PodIndex


class Planted(NamedTuple):
    plant: Callable
    """Takes pytest's `monkeypatch`."""
    story: str
    fault: Fault


def _force_argument(monkeypatch, cls, **forced):
    real = cls.__init__
    monkeypatch.setattr(cls, "__init__", lambda *args, **words: real(*args, **words | forced))


def _slow_failover(monkeypatch):
    _force_argument(monkeypatch, Ownership, failover_s=5.0)
    _force_argument(monkeypatch, GossipMetadata, times=FailoverTimes.fixed(5.0))


def _hasty_failover(monkeypatch):
    _force_argument(monkeypatch, GossipMetadata, times=FailoverTimes.fixed(0.3))


def _never_harmless(monkeypatch):
    monkeypatch.setattr(GossipMetadata, "publish_harmless", lambda *_, **__: None)


def _no_wait_for_carriers(monkeypatch):
    monkeypatch.setattr(peers, "HOLD_S", 1.0)


def _ignored_cordons(monkeypatch):
    monkeypatch.setattr(View, "cordoned_for", lambda *_: frozenset())


def _cordons_for_all(monkeypatch):
    real = View.cordoned_for
    monkeypatch.setattr(
        View, "cordoned_for", lambda view, service: real(view, replace(service, has_flows=False))
    )


def _relay_without_end(monkeypatch):
    real = Ways.passing

    def passing(*args, **words):
        right = real(*args, **words)
        return replace(right, back=dict.fromkeys(right.back, right.own))

    monkeypatch.setattr(Ways, "passing", passing)


def _no_steering(monkeypatch):
    monkeypatch.setattr(PodIndex, "pairs", lambda *_: ())


def _lasting_steering(monkeypatch):
    real = PodIndex.pairs
    ever_dead = set()

    def pairs(index, dead):
        ever_dead.update(dead)
        return real(index, frozenset(ever_dead))

    monkeypatch.setattr(PodIndex, "pairs", pairs)


def _no_restart_grace(monkeypatch):
    _force_argument(monkeypatch, Ownership, grace_s=0.0)


def _late_withdrawal(monkeypatch):
    real = Announcer.announce

    def announce(announcer, key, holdings, *, now):
        if holdings or not announcer.addresses:
            return real(announcer, key, holdings, now=now)
        later = now + 3.0
        asyncio.get_running_loop().call_at(later, partial(real, announcer, key, {}, now=later))
        return False

    monkeypatch.setattr(Announcer, "announce", announce)


def _lasting_withdrawal(monkeypatch):
    real = election.decide_routes
    advertised = set()
    withdrawals = {}

    def decide_routes(*args, node, **words):
        decision = real(*args, node=node, **words)
        if isinstance(decision, Advertise):
            advertised.add(node)
        elif node in advertised:
            withdrawals[node] = decision
        return withdrawals.get(node, decision)

    monkeypatch.setattr(election, "decide_routes", decide_routes)


def _route_taken_back(monkeypatch):
    real = election.decide_routes
    advertised = {}
    withdrawn_at = {}

    def decide_routes(*args, node, **words):
        decision = real(*args, node=node, **words)
        if isinstance(decision, Advertise):
            advertised[node] = decision
        elif node in advertised and clock.now() > withdrawn_at.setdefault(node, clock.now()) + 1:
            return advertised[node]
        return decision

    monkeypatch.setattr(election, "decide_routes", decide_routes)


def _withdrawal_without_the_port(monkeypatch):
    monkeypatch.setattr(sharers, "_falls_back", lambda *_: False)


_ON_LAYER2 = "week metal n1 n2 n3; app a l2 Cluster 10.0.0.10 n1 n2 n3; day; "
_BY_DEFAULT = _ON_LAYER2.replace("metal", "defaults")
_WITH_UDP = _BY_DEFAULT.replace("Cluster", "Pair")
_WITH_BGP = "week operator-virtual n1 n2; app b bgp Cluster 10.7.0.10 n1 n2; day; "

PLANTED = {
    "a failover of 5 s instead of 0.3": Planted(
        _slow_failover, _ON_LAYER2 + "at 0 cut a for 8", Fault.CACHED_CLIENT
    ),
    "a default that moves an address with UDP sooner than MetalLB": Planted(
        _hasty_failover, _WITH_UDP + "at 0 cut a for 4", Fault.NEEDLESS_MOVE
    ),
    "a default that moves an address with only TCP late": Planted(
        _never_harmless, _BY_DEFAULT + "at 0 cut a for 8", Fault.CACHED_CLIENT
    ),
    "a silent carrier that is not awaited": Planted(
        _no_wait_for_carriers, _BY_DEFAULT + "at 0 cut a for 4", Fault.SHORT_FAULT
    ),
    "a cordon that moves nothing": Planted(
        _ignored_cordons, _BY_DEFAULT + "at 0 cordon a for 6", Fault.NOT_DRAINED
    ),
    "a cordon that moves UDP": Planted(
        _cordons_for_all, _WITH_UDP + "at 0 cordon a for 6", Fault.NEEDLESS_MOVE
    ),
    "replies that go to no end of the tunnel": Planted(
        _relay_without_end, _BY_DEFAULT + "at 0 cordon a for 24", Fault.LONG_STALL
    ),
    "new connections to a dead node's Pods": Planted(
        _no_steering, _BY_DEFAULT + "at 0 cut a for 4", Fault.DEAD_POD
    ),
    "Pods that stay idle after their node's return": Planted(
        _lasting_steering, _BY_DEFAULT + "at 0 cut a for 4", Fault.AVOIDED_POD
    ),
    "a restart that moves the address": Planted(
        _no_restart_grace, _ON_LAYER2 + "at 0 update a for 2", Fault.NEEDLESS_MOVE
    ),
    "two nodes that answer for 3 s": Planted(
        _late_withdrawal, _ON_LAYER2 + "at 0 maintenance a for 6", Fault.TWO_ANSWERS
    ),
    "a route that stays withdrawn": Planted(
        _lasting_withdrawal, _WITH_BGP + "at 0 maintenance n1 for 3", Fault.MISSING_ROUTE
    ),
    "a route that returns during maintenance": Planted(
        _route_taken_back,
        _WITH_BGP + "at 0 maintenance n1 for 9; at 2 scale b for 1",
        Fault.UNCAUSED_BREAK,
    ),
    "no route for the connections of Pods without the port": Planted(
        _withdrawal_without_the_port, _WITH_BGP + "at 0 port b for 22", Fault.LONG_STALL
    ),
}
