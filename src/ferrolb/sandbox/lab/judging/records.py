"""Saves what explains a violation; the lab's own folder is removed when the lab ends."""

from __future__ import annotations

import json
import shutil
import tempfile
import time
from dataclasses import asdict
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from ferrolb.sandbox.lab.errors import LabError

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.model import JsonObject
    from ferrolb.sandbox.lab.judging.invariants import Evidence, Violation


def save_records(lab_folder: Path, evidence: Evidence, found: Iterable[Violation]) -> Path:
    """Write logs, frames, faults and violations to a new private folder, and return it.

    Raises:
        LabError: they cannot be written.
    """
    try:
        folder = Path(tempfile.mkdtemp(prefix="ferrolb-violation-"))
        for log in lab_folder.glob("*.log"):
            shutil.copyfile(log, folder / log.name)
        _write(
            folder / "frames.jsonl",
            ((sighting.t, sighting.to_json()) for sighting in evidence.sightings),
        )
        _write(folder / "faults.jsonl", ((fault.start, asdict(fault)) for fault in evidence.faults))
        _write(
            folder / "violations.jsonl",
            ((violation.at, violation.to_json()) for violation in found),
        )
    except OSError as error:
        raise LabError(f"cannot keep the logs and frames of a violation: {error}") from error
    return folder


def _write(path: Path, records: Iterable[tuple[float, JsonObject]]) -> None:
    """Write a line for each record, with its monotonic time as `ts` on the clock of the logs."""
    zero = datetime.now(UTC) - timedelta(seconds=time.monotonic())
    with path.open("w", encoding="utf-8") as file:
        for at, record in records:
            stamp = (zero + timedelta(seconds=at)).isoformat()
            file.write(json.dumps({"ts": stamp, **record}) + "\n")
