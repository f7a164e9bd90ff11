"""The samples, in a file with one line for each."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import msgspec

from bench.planned.counting import Losses

PUBLISHED: Final = Path(__file__).with_name("results.jsonl")
"""The samples of the manual's tables. With them, one column can be measured without the others."""


class Sample(msgspec.Struct, frozen=True, kw_only=True):
    """One run of one event in one column."""

    column: str
    event: str
    version: str
    date: str
    took_s: int
    cores: int
    load: float
    """The machine's load average in the event's last minute."""
    warnings: list[str]
    losses: dict[str, Losses]
    """By the name of the address."""


class Results:
    """Each change is written at once, so that an interrupted run keeps what it has measured."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def read(self) -> list[Sample]:
        lines = self._path.read_bytes() if self._path.exists() else b""
        return msgspec.json.Decoder(Sample).decode_lines(lines)

    def put(self, samples: Sequence[Sample]) -> None:
        """Keep these in place of all earlier samples of the same column and event."""
        replaced = {_key(sample) for sample in samples}
        kept = [sample for sample in self.read() if _key(sample) not in replaced]
        lines = msgspec.json.Encoder().encode_lines(sorted([*kept, *samples], key=_key))
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_bytes(lines)


def _key(sample: Sample) -> tuple[str, str]:
    return sample.column, sample.event
