"""A node's control groups: one in every hierarchy.

With cgroup v1 they are below this process's own. With v2 the one group is below the root, because
no other group may both have processes and pass controllers on.
"""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_ROOT: Final = Path("/sys/fs/cgroup")
_NEEDED: Final = frozenset({"cpu", "cpuset", "memory", "pids"})
"""The controllers of cgroup v2 without which a kubelet does not start."""
_GONE_S: Final = 5.0
"""Seconds for the kernel to forget killed processes; a group with processes cannot be removed."""
_POLL_S: Final = 0.02


def make_groups(name: str) -> list[Path]:
    """Make a group of this name in every hierarchy and return all of them."""
    if controllers := _v2_controllers():
        wanted = controllers & {*_NEEDED, "io", "hugetlb"}
        (_ROOT / "cgroup.subtree_control").write_text(" ".join(f"+{one}" for one in wanted))
        (_ROOT / name).mkdir()
        return [_ROOT / name]
    groups = [own / name for own in _own_groups()]
    for group in groups:
        group.mkdir()
        if (group / "cpuset.cpus").exists():  # new ones have no processor, and take no process
            for file in ("cpuset.cpus", "cpuset.mems"):
                (group / file).write_text((group.parent / file).read_text())
            (group / "cgroup.clone_children").write_text("1")
    return groups


def remove_groups(groups: list[Path]) -> None:
    """Remove groups with all below them, once their processes are gone."""
    deadline = time.monotonic() + _GONE_S
    while any(not _is_removed(group) for group in groups) and time.monotonic() < deadline:
        time.sleep(_POLL_S)


def empty_groups(groups: Iterable[Path]) -> None:
    """Remove what is below groups: a machine that boots has no containers, and so no groups."""
    remove_groups([child for group in groups for child in group.iterdir() if child.is_dir()])


def groups_obstacle() -> str:
    """Return why a node cannot be given control groups here; empty if it can."""
    if not (controllers := _v2_controllers()):
        return "" if any(_own_groups()) else "no controller is mounted"
    if lacking := _NEEDED - controllers:
        return f"{_ROOT} lacks {', '.join(sorted(lacking))}"
    is_nested = (_ROOT / "cgroup.type").exists()  # the machine's root has no type
    if is_nested and (_ROOT / "cgroup.procs").read_text():
        return f"{_ROOT} is a container's group, and has processes"
    return "" if os.access(_ROOT, os.W_OK) else f"{_ROOT} is read-only"


def _v2_controllers() -> set[str]:
    file = _ROOT / "cgroup.controllers"
    return set(file.read_text().split()) if file.exists() else set()


def _own_groups() -> Iterator[Path]:
    for line in Path("/proc/self/cgroup").read_text(encoding="ascii").splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers:  # none: version 2
            yield _ROOT / controllers.removeprefix("name=") / path.lstrip("/")


def _is_removed(group: Path) -> bool:
    try:
        folders = [path for path in group.rglob("*") if path.is_dir()]
        for folder in (*sorted(folders, reverse=True), group):
            folder.rmdir()
    except FileNotFoundError:
        return not group.exists()
    except OSError:
        return False
    return True
