"""A node with dozens of Services fails. Its addresses must end where single decisions put them.

Each case is played twice: as speakers do it, in batches, and with batches switched off. The
Services mix policies, families, shared addresses, selectors, preferences, `spread` and failbacks.
A second event may strike in the middle of the takeover.
"""

from collections import Counter
from contextlib import nullcontext
from dataclasses import dataclass, replace
from random import Random
from unittest.mock import patch

from tests.support.announcing import ad, ends, make_view, match, prefer
from tests.support.builders import make_pool, make_service
from tests.support.ownership.events import begin
from tests.support.ownership.story import Step
from tests.support.ownership_world import ANNOTATIONS, Network, Setup, World

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.failover import batches

POOLS = ("plain", "selected", "preferred", "never", "spread")
FAILURES = ("off", "off", "silence", "silence", "shutdown", "crash")
EARLIER = (None, None, None, "off", "maintenance", "crash")
"""What has happened to another node before."""
MEANWHILE = (None, None, "second death", "second death", "return", "pause", "deletion")

PIECE = 3
"""So that dozens of Services make several pieces."""
WARM_UP_S = 7.0
SETTLE_S = 20.0
LATE_S = 0.25
"""The two runs ping at other moments, and each piece takes a pass."""


@dataclass(frozen=True)
class Case:
    seed: int
    setup: Setup
    services: int
    failure: str
    earlier: str | None
    meanwhile: str | None
    after_moves: int
    """When `meanwhile` happens."""


def case_at(seed):
    random = Random(seed)
    meanwhile = MEANWHILE[seed % len(MEANWHILE)]
    failure = "silence" if meanwhile == "return" else random.choice(FAILURES)
    setup = Setup(
        nodes=random.choice((4, 4, 5, 6)),
        addresses=0,
        network=random.choice((Network.PLAIN, *Network)),
        has_ipv6=random.random() < 0.5,
        failover_s=random.choice((0.3, 3.0)),
        grace_s=4.0 if failure == "crash" else 60.0,
        seed=seed,
    )
    earlier = random.choice(EARLIER)
    services = random.choice((36, 48, 72))
    return Case(seed, setup, services, failure, earlier, meanwhile, random.randint(1, 6))


class _Play(World):
    """Node n1 fails. It is preferred by one pool, so it has more than its share."""

    def __init__(self, case):
        self.case, self.homes, self.failed_at = case, {}, None
        super().__init__(case.setup)
        random = Random(case.seed)
        for number in range(1, case.services + 1):
            self._add_service(number, random)
        self.on_api_changed()

    def view_of(self, nodes):
        specs = {
            "selected": {"nodeSelectors": [match(node=name) for name in ("n1", "n3", "n4")]},
            "preferred": {
                "preferredNodeSelectors": prefer((50, match(node="n1")), (9, match(node="n4")))
            },
        }
        view = make_view(
            *(ad(name, ipAddressPools=[name], **specs.get(name, {})) for name in POOLS),
            nodes=nodes,
            pools=[
                make_pool(name, f"10.20.{128 + at}.0/24", f"fd00::{at}00/120")
                for at, name in enumerate(POOLS, 1)
            ],
        )
        annotations = {"never": ANNOTATIONS["failback=never"], "spread": ANNOTATIONS["spread"]}
        advertisements = {
            name: (replace(only, **annotations.get(name, {})),)
            for name, (only,) in view.advertisements.items()
        }
        return replace(view, advertisements=advertisements)

    def endpoints_by_service(self, _):
        return lambda key: ends(*self.homes[key])

    def _add_service(self, number, random):
        pool = random.choices(POOLS, (4, 1, 3, 1, 2))[0]
        at = POOLS.index(pool) + 1
        ips = [f"10.20.{128 + at}.{number}", f"fd00::{at}{number:02x}"]
        ips = random.choice((ips[:1], ips[:1], ips[1:], ips))
        sharers = random.choice((1, 1, 1, 2)) if pool != "selected" else 1
        for sharer in range(sharers):
            service = make_service(
                f"s{number}-{sharer}",
                status=ips,
                local=random.random() < 0.3,
                from_pool=pool,
                sharing="key" if sharers > 1 else None,
                age=-sharer,
            )
            self.services.append(service)
            self.homes[service.key] = {"n1", *random.sample([*self.nodes], 3)}

    def play(self):
        case = self.case
        self.start().run(WARM_UP_S)
        if case.earlier:
            self._happen(case.earlier, "n2")
            self.run(self.random.choice((1.0, SETTLE_S)))
        self.moves.clear()
        self.failed_at = self.now
        self._happen(case.failure, "n1")
        self.run(SETTLE_S)
        return self

    def _happen(self, kind, name, seconds=float("inf")):
        begin(self, Step(kind, (name,)), seconds)

    def _learn(self, ip, node):
        is_takeover = self.failed_at is not None and self.cache.get(ip) == "n1" != node.name
        super()._learn(ip, node)
        if is_takeover and sum(old == "n1" for _, _, old, _ in self.moves) == self.case.after_moves:
            self.after(0.0, self._strike_meanwhile)

    def _strike_meanwhile(self):
        match self.case.meanwhile:
            case "second death":
                self._happen("off", "n4")
            case "pause":
                self._happen("pause", "n4", 3.5)
            case "return":
                self.nodes["n1"].cut.clear()
            case "deletion":
                self.services = self.services[::2]
                self.on_api_changed()

    def owners(self):
        """Return the nodes that answer for each address, also for one that no Service has."""
        found = {ip: set() for ip in self.addresses}
        for process in self.processes:
            for ip in process.answers_for:
                found.setdefault(ip, set()).add(process.node.name)
        return found

    def stays(self, ip):
        """Return whether the owner of an address depends on where the addresses have been."""
        pools = {each.allocated_from for each in self.services if ip in addresses_of(each)}
        return not pools.isdisjoint({"never", "spread"})

    def last_move_s(self):
        return max((at for at, *_ in self.moves), default=self.failed_at) - self.failed_at


def played(case, *, in_batches):
    one_by_one = patch.object(batches.Batches, "thin_out", lambda _: None)
    with patch.object(batches, "PIECE", PIECE), nullcontext() if in_batches else one_by_one:
        return _Play(case).play()


def faults_of(case, report=lambda *_: None):
    """Return how the takeover in batches differs from single decisions."""
    ours, single = (played(case, in_batches=way) for way in (True, False))
    for name, world in ("in batches", ours), ("one by one", single):
        report(f"{name}: {len(world.moves)} moves, the last after {world.last_move_s():.2f} s")
    # Which addresses have moved when the second event strikes is a matter of chance.
    is_interrupted = case.meanwhile is not None
    expected, faults = single.owners(), []
    for ip, nodes in ours.owners().items():
        if is_interrupted and ours.stays(ip):
            is_right = len(nodes) == len(expected.get(ip, ()))
        else:
            is_right = nodes == expected.get(ip, set())
        if not is_right:
            faults.append(f"{ip} is on {sorted(nodes)}, and not on {sorted(expected.get(ip, ()))}")
    if not is_interrupted:
        more = Counter(ip for _, ip, *_ in ours.moves) - Counter(ip for _, ip, *_ in single.moves)
        faults += (f"{ip} moves more often" for ip in more)
        if ours.last_move_s() > single.last_move_s() + LATE_S + case.setup.failover_s / 6:
            faults.append(f"it takes {ours.last_move_s():.2f} s, not {single.last_move_s():.2f}")
    return faults
