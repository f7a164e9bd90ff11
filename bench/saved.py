"""Keeps the results of each step in a file, so that an interrupted run goes on where it was."""

import hashlib
import json
from dataclasses import asdict, dataclass
from pathlib import Path

import msgspec

import ferrolb
from bench.cases import Step
from bench.machine import kubernetes, machine, python
from bench.trial import Sample, Sizes


@dataclass(frozen=True, slots=True, kw_only=True)
class Done:
    """What one step has measured, and under which circumstances."""

    date: str
    """Of its start, UTC."""
    commit: str
    metallb: str
    """MetalLB's release, and its manifest's if that differs; empty in a run without it."""
    took_s: float
    others_cores: float
    """How many cores other programs kept busy meanwhile, on average."""
    samples: list[Sample]


class Saved:
    """The steps measured with this source code, these sizes, these versions and this machine."""

    def __init__(self, root: Path, sizes: Sizes, *, metallb: str) -> None:
        self.metallb = metallb
        circumstances = json.dumps([machine(), python(), kubernetes(), asdict(sizes), metallb])
        source = _source(Path(ferrolb.__file__).parent)
        self._folder = root / _digest(circumstances.encode() + source)

    def get(self, step: Step) -> Done | None:
        """Return what the step has measured; None if it has no readable file."""
        try:
            return msgspec.json.decode(self._path(step).read_bytes(), type=Done)
        except (FileNotFoundError, msgspec.DecodeError):
            return None

    def put(self, step: Step, done: Done) -> None:
        """Keep the results, in place of earlier ones."""
        self._folder.mkdir(parents=True, exist_ok=True)
        self._path(step).write_bytes(msgspec.json.format(msgspec.json.encode(done)))

    def drop(self, step: Step) -> None:
        """Delete the step's results, if there are any."""
        self._path(step).unlink(missing_ok=True)

    def _path(self, step: Step) -> Path:
        return self._folder / f"{step}.json"


def source_digest() -> str:
    """Return a text that changes with FerroLB's source code."""
    return _digest(_source(Path(ferrolb.__file__).parent))


def _source(package: Path) -> bytes:
    return b"".join(path.read_bytes() for path in sorted(package.rglob("*.py")))


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:12]
