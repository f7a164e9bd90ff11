"""The notes of one lab, and the file in which a person reads them."""

import time
from datetime import datetime
from pathlib import Path
from typing import Final

from bench.planned.notes import Kind, Note
from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.nodes.disks import DISKS

_UNREST: Final = {Kind.STEP, Kind.POD, Kind.MOVE, Kind.LOST}


class Timeline:
    """Any thread may add notes."""

    def __init__(self, lab: Lab, path: Path) -> None:
        self._disks = {node.name: lab.folder / DISKS / node.name for node in lab.status().nodes}
        self._path = path
        self._notes: list[Note] = []
        self._logged: set[Note] = set()
        self._unrest = time.monotonic()

    @property
    def calm_s(self) -> float:
        """For how long nothing has been done, changed, moved or lost."""
        return time.monotonic() - self._unrest

    def add(self, note: Note) -> None:
        self._notes.append(note)
        if note.kind in _UNREST:
            self._unrest = time.monotonic()

    def since(self, start: datetime) -> list[Note]:
        return [note for note in self._notes if note.at >= start]

    def write(self) -> None:
        """Write all notes and the speakers' logs, in the order of their times."""
        self._read_logs()
        notes = sorted([*self._notes, *self._logged], key=lambda note: note.at)
        text = "".join(f"{note}\n" for note in notes)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._path.write_text(text, encoding="utf-8")

    def _read_logs(self) -> None:
        """Add to what was read before: a kubelet deletes the logs of older containers."""
        for node, disk in self._disks.items():
            for log in disk.glob("log/pods/*/speaker/*.log"):
                *lines, _unfinished = log.read_text(encoding="utf-8").split("\n")
                for line in lines:
                    at, _stream, _tag, text = line.split(" ", 3)
                    self._logged.add(Note(Kind.LOG, node, text, at=datetime.fromisoformat(at)))
