"""The samples of the ordinary cases: a line for the circumstances, then one for each step."""

import hashlib
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final, Self

import msgspec

from bench.cases import Step
from bench.machine import kubernetes, machine, python
from bench.trial import Sample, Sizes
from bench.versions import Version, present_version

PUBLISHED: Final = Path(__file__).with_name("results.jsonl")
"""The samples of the manual's tables."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Circumstances:
    """What all steps of a run have in common."""

    ferrolb: Version
    metallb: str
    """MetalLB's release, and its manifest's if that differs; empty in a run without it."""
    python: str
    kubernetes: str
    machine: dict[str, str | int | float]
    sizes: Sizes

    @classmethod
    def now(cls, sizes: Sizes, *, metallb: str) -> Self:
        return cls(
            ferrolb=present_version(),
            metallb=metallb,
            python=python(),
            kubernetes=kubernetes(),
            machine=machine(),
            sizes=sizes,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Done:
    """What one step has measured."""

    step: Step
    date: str
    """Of its start, UTC."""
    commit: str
    took_s: float
    others_cores: float
    """How many cores other programs kept busy meanwhile, on average."""
    samples: list[Sample]
    circumstances: Circumstances | None = None
    """Its own, if it was measured later than the run that has it."""


@dataclass(frozen=True, slots=True)
class Run:
    """The steps that were measured under the same circumstances."""

    circumstances: Circumstances
    done: dict[Step, Done] = field(default_factory=dict)

    @classmethod
    def read(cls, path: Path) -> Self:
        first, _, others = path.read_bytes().partition(b"\n")
        steps = msgspec.json.Decoder(Done).decode_lines(others)
        return cls(msgspec.json.decode(first, type=Circumstances), {one.step: one for one in steps})

    def circumstances_of(self, case: str) -> Circumstances:
        """Return under which circumstances all steps of a case were measured."""
        own = (done.circumstances for step, done in self.done.items() if step.case == case)
        return next(own, None) or self.circumstances

    def commit_of(self, case: str) -> str | None:
        """Return the commit on which a case was measured; None if it was not."""
        return next((done.commit for step, done in self.done.items() if step.case == case), None)

    def with_cases_of(self, later: Run, steps: Collection[Step]) -> Run:
        """Return this run with these steps of another, in place of all steps of their cases."""
        cases = {step.case for step in steps}
        own = None if later.circumstances == self.circumstances else later.circumstances
        kept = {step: done for step, done in self.done.items() if step.case not in cases}
        added = {step: replace(later.done[step], circumstances=own) for step in steps}
        return Run(self.circumstances, kept | added)

    def write(self, path: Path) -> None:
        """Replace the file in one step, so that an interruption loses nothing."""
        lines = [self.circumstances, *(self.done[step] for step in sorted(self.done))]
        path.parent.mkdir(parents=True, exist_ok=True)
        new = path.with_suffix(".new")
        new.write_bytes(msgspec.json.Encoder().encode_lines(lines))
        new.replace(path)


class Saved:
    """Keeps a run in a folder after each step, so that it can be resumed."""

    def __init__(self, folder: Path, circumstances: Circumstances) -> None:
        digest = hashlib.sha256(msgspec.json.encode(circumstances)).hexdigest()[:12]
        self._path = folder / f"run-{digest}.jsonl"
        self.run = _earlier_run(circumstances, self._path, PUBLISHED) or Run(circumstances)

    def put(self, done: Done) -> None:
        """Keep a step's results, in place of earlier ones."""
        self.run.done[done.step] = done
        self.run.write(self._path)

    def drop(self, step: Step) -> None:
        """Delete the step's results, if there are any."""
        self.run.done.pop(step, None)
        self.run.write(self._path)


def _earlier_run(circumstances: Circumstances, *paths: Path) -> Run | None:
    for path in paths:
        with suppress(FileNotFoundError, msgspec.DecodeError):
            run = Run.read(path)
            if run.circumstances == circumstances:
                own = {step: done for step, done in run.done.items() if not done.circumstances}
                return Run(circumstances, own)
    return None
