"""What a case is given for one run, and where it records its figures."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Final, NamedTuple

from bench.progress import Progress
from bench.servers import Server

LEAST_RUNS: Final = 3
"""How many runs each product needs for a figure that varies much."""


class Product(StrEnum):
    """Whose programs are measured."""

    FERROLB = "FerroLB"
    METALLB = "MetalLB"


@dataclass(frozen=True, slots=True, kw_only=True)
class Sizes:
    """How large the cases are. The page takes its numbers from here."""

    services: int = 2_000
    routes: int = 1_000
    standby_services: int = 10_000
    large_nodes: int = 2_000
    outage_nodes: int = 500
    rest_services: int = 10
    command_nodes: int = 150
    command_services: int = 1_500
    tracked: int = 100_000
    """Connections in a node's conntrack."""
    samples: int = 100
    """Of a latency."""
    faults: int = 5
    """Of each kind of failover."""
    repeats: int = LEAST_RUNS
    """Of a figure, where one lab serves for all repetitions."""
    seconds: int = 30
    """Of a phase whose CPU time is measured."""
    starved_seconds: int = 120
    server: Server = Server.REAL
    """For the cases that run on either."""


TINY: Final = Sizes(
    services=20,
    routes=10,
    standby_services=20,
    large_nodes=40,
    outage_nodes=40,
    command_nodes=4,
    command_services=30,
    tracked=100,
    samples=3,
    faults=1,
    repeats=1,
    seconds=3,
    starved_seconds=10,
)


class Sample(NamedTuple):
    """One measured value; the figure's name ends in its unit."""

    product: Product
    figure: str
    value: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Trial:
    """One run of one case."""

    product: Product
    sizes: Sizes
    folder: Path
    progress: Progress
    samples: list[Sample] = field(default_factory=list)
    phase: Callable[[str], AbstractContextManager[object]] = nullcontext
    """Encloses a part of the case that can be profiled alone."""

    @property
    def is_metallb(self) -> bool:
        return self.product is Product.METALLB

    def record(self, product: Product | None = None, /, **figures: float) -> None:
        """Add figures; a case that runs both products in one lab says whose they are."""
        for figure, value in figures.items():
            self.samples.append(Sample(product or self.product, figure, round(value, 4)))
