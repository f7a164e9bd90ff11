"""The samples, in a file with one line for each."""

import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from bench.trial import Product
from bench.versions import Version

PUBLISHED: Final = Path(__file__).with_name("results.jsonl")
"""The samples of the manual's table. With them, one row can be measured without the others."""


class Outage(NamedTuple):
    """How long one kind of client had no service."""

    seconds: float
    lasts: bool
    """It had not ended when the clients stopped."""

    def __str__(self) -> str:
        return f"{self.seconds:g}{'+' if self.lasts else ''}"


class Harm(msgspec.Struct, frozen=True):
    """What the clients lost in one run."""

    new: Outage
    cached: Outage
    broken: int

    def __str__(self) -> str:
        return f"new client {self.new} s, cached entry {self.cached} s, {self.broken} broken"


class Sample(msgspec.Struct, frozen=True, kw_only=True):
    """One run of one row."""

    row: str
    product: Product
    version: Version
    """Of the product."""
    harm: Harm
    date: str
    commit: str
    cores: int
    busy_cores: float
    """On average, by all labs and other programs."""


class Results:
    """Each change is written at once, so that an interrupted run can resume."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._adding = threading.Lock()
        lines = path.read_bytes() if path.exists() else b""
        self.samples = msgspec.json.Decoder(Sample).decode_lines(lines)

    def of(self, row: str, product: Product) -> list[Sample]:
        return [one for one in self.samples if (one.row, one.product) == (row, product)]

    def add(self, sample: Sample) -> None:
        with self._adding:
            self._write([*self.samples, sample])

    def drop(self, is_dropped: Callable[[Sample], bool]) -> None:
        self._write([sample for sample in self.samples if not is_dropped(sample)])

    def _write(self, samples: list[Sample]) -> None:
        self.samples = sorted(samples, key=lambda sample: (sample.product, sample.row))
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_bytes(msgspec.json.Encoder().encode_lines(self.samples))
