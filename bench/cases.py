"""The cases, and the order of their runs."""

import asyncio
from collections.abc import Callable, Coroutine, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple

from bench import (
    bfd_speed,
    bgp,
    busy,
    clients,
    commands,
    connections,
    controller,
    faults,
    forwarding,
    kernel_rules,
    large,
    ovn,
    pods,
    replies,
    reservations,
    rest,
    speakers,
    takeover,
)
from bench.labs import VIRTUAL
from bench.trial import Product, Trial


@dataclass(frozen=True, slots=True)
class Case:
    """Measures some rows of the page, in a lab or on an API server of its own."""

    measure: Callable[[Trial], Coroutine[None, None, None] | None]
    program: str = "speaker"
    """Whose code its figures depend on: `speaker`, `controller` or `commands`."""
    by_turns: bool = True
    """MetalLB gets its own run. Otherwise it runs in the same lab, or has no counterpart."""
    is_repeated: bool = False
    varies: bool = False
    """Its runs differ so much that `--runs` cannot lower their number."""
    phases: tuple[str, ...] = ()
    """The names that it passes to `Trial.phase`."""

    def run(self, trial: Trial) -> None:
        """Measure once."""
        if (coroutine := self.measure(trial)) is not None:
            asyncio.run(coroutine)


CASES: Final = {
    "arrival": Case(
        speakers.measure_arrival, is_repeated=True, varies=True, phases=("create", "start")
    ),
    "speakers": Case(speakers.measure, is_repeated=True, phases=("create", "move", "start")),
    "bgp": Case(bgp.measure, is_repeated=True, phases=("create", "latency", "start")),
    "outage": Case(large.measure_outages, by_turns=False),
    "restart": Case(large.measure_restarts, by_turns=False),
    "takeover": Case(takeover.measure, "controller", by_turns=False),
    "bfd": Case(bfd_speed.measure, by_turns=False),
    "failover": Case(faults.measure),
    "forwarding": Case(forwarding.measure, by_turns=False),
    "connections": Case(connections.measure, is_repeated=True),
    "ovn": Case(ovn.measure, by_turns=False),
    "rules": Case(kernel_rules.measure, by_turns=False),
    "replies": Case(replies.measure, by_turns=False),
    "controller": Case(controller.measure, "controller"),
    "reservations": Case(reservations.measure, "controller", by_turns=False),
    "rest": Case(rest.measure, is_repeated=True),
    "virtual": Case(partial(rest.measure, flags=(VIRTUAL,))),
    "death": Case(busy.measure_death),
    "many": Case(busy.measure_many),
    "thousand": Case(busy.measure_thousand, by_turns=False),
    "busy": Case(busy.measure),
    "starved": Case(busy.measure_starved, by_turns=False),
    "large": Case(large.measure_changes, by_turns=False, is_repeated=True),
    "clients": Case(clients.measure, is_repeated=True),
    "pods": Case(pods.measure, by_turns=False),
    "commands": Case(commands.measure, "commands", by_turns=False),
}


class Step(NamedTuple):
    """One run of a case; its results are saved together."""

    case: str
    product: Product
    run: int

    def __str__(self) -> str:
        return f"{self.case}-{self.product}-{self.run}"


def steps(names: Iterable[str], *, runs: int, least_runs: int, has_metallb: bool) -> Iterator[Step]:
    """Yield the first run of each case before any second one, so that all rows come early."""
    cases = {name: CASES[name] for name in names}
    for run in range(1, max(runs, least_runs) + 1):
        for name, case in cases.items():
            if run == 1 or (case.is_repeated and run <= runs) or case.varies:
                yield Step(name, Product.FERROLB, run)
                if has_metallb and case.by_turns:
                    yield Step(name, Product.METALLB, run)
