"""Reads the error from a line of a controller's or speaker's log."""

from __future__ import annotations

import msgspec


class _Record(msgspec.Struct):
    """The fields that FerroLB's and MetalLB's log lines have in common."""

    level: str = ""
    msg: str = ""
    error: str = ""


def error_in(line: str, *, has_ended: bool) -> str:
    """Return the error in a log line, or "".

    A line that is not JSON is taken as an error only if the program has exited (`has_ended`).
    """
    try:
        record = msgspec.json.decode(line, type=_Record)
    except msgspec.DecodeError, RecursionError:
        return line.strip() if has_ended and not line.startswith("{") else ""
    is_error = record.level == "error" or (record.level in {"warn", "warning"} and record.error)
    return ": ".join(filter(None, (record.msg, record.error))) if is_error else ""
