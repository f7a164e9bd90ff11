"""The samples, in a file with one line for each."""

import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final

import msgspec

PUBLISHED: Final = Path(__file__).with_name("results.jsonl")
"""The samples of the manual's tables. With them, one column can be measured without the others."""


class Sample(msgspec.Struct, frozen=True, kw_only=True):
    """One run of one event in one column."""

    column: str
    event: str
    version: str
    source: str
    """Changes with the product's code."""
    commit: str = ""
    """FerroLB's, if it was built from a checkout."""
    date: str
    took_s: int
    cores: int
    busy_cores: float
    """How many of them were busy on average, with whatever work."""
    warnings: list[str]
    lost: dict[str, int]
    """The requests without a whole answer, by the name of the address."""


class Results:
    """Each change is written at once, so that an interrupted run keeps what it has measured."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._lock = threading.RLock()

    def read(self) -> list[Sample]:
        with self._lock:
            lines = self._path.read_bytes() if self._path.exists() else b""
        return msgspec.json.Decoder(Sample).decode_lines(lines)

    def add(self, sample: Sample) -> None:
        with self._lock:
            self._write([*self.read(), sample])

    def drop(self, is_dropped: Callable[[Sample], bool]) -> None:
        with self._lock:
            self._write([sample for sample in self.read() if not is_dropped(sample)])

    def _write(self, samples: list[Sample]) -> None:
        samples.sort(key=lambda sample: (sample.column, sample.event))
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_bytes(msgspec.json.Encoder().encode_lines(samples))
