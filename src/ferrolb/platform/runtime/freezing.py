"""Keeps garbage collection short, by excluding long-lived objects with `gc.freeze`."""

from __future__ import annotations

import gc
import sys
import time
from contextlib import suppress
from typing import Final, Literal

_OFTEN: Final = (700, 10, 1)
"""The thresholds for `gc.set_threshold`.

Full collections run ten times as often as by default, so each has fewer new objects to scan.
"""

_GROWTH: Final = 1.1
"""The factor by which allocated memory blocks must grow before `gc.freeze` is called again."""

_FULL: Final = 2

_TRIM_S: Final = 60.0
"""The least seconds between two returns of free memory. Under churn, the C heap gains holes."""


class _Trimmed:
    """When free memory was last returned."""

    at = 0.0


class _Frozen:
    """The number of allocated memory blocks at the last freeze."""

    blocks = 0


def freeze_loaded_objects() -> None:
    """Collect garbage once, and exclude all existing objects from later collections.

    Imported modules and objects listed from the API mostly live as long as the process. A full
    collection would scan them all, for milliseconds in which no request is answered. Call this
    before requests can arrive. Whenever memory has grown by a tenth, the new objects are frozen
    too.

    A frozen object that later becomes cyclic garbage is never freed. That leak is small: objects
    from the API form no cycles, and freezing stops when memory stops growing.
    """
    gc.collect()
    _return_free_memory()
    _freeze()
    gc.set_threshold(*_OFTEN)
    if _freeze_more not in gc.callbacks:
        gc.callbacks.extend((_freeze_more, _trim_again))


def _return_free_memory() -> None:
    """Return freed heap memory to the operating system.

    The initial LIST responses leave about 2 MiB of it with 2,000 Services.
    """
    _Trimmed.at = time.monotonic()
    with suppress(ImportError, AttributeError):  # only glibc has `malloc_trim`
        import ctypes  # noqa: PLC0415 - an optional part of Python

        ctypes.CDLL(None).malloc_trim(ctypes.c_size_t(0))


def _trim_again(phase: Literal["start", "stop"], _info: dict[str, int]) -> None:
    """Follow a collection, because only a program that allocates has any."""
    if phase == "stop" and time.monotonic() > _Trimmed.at + _TRIM_S:
        _return_free_memory()


def _freeze_more(phase: Literal["start", "stop"], info: dict[str, int]) -> None:
    is_full = phase == "stop" and info["generation"] == _FULL
    if is_full and sys.getallocatedblocks() > _GROWTH * _Frozen.blocks:
        _freeze()


def _freeze() -> None:
    gc.freeze()
    _Frozen.blocks = sys.getallocatedblocks()
