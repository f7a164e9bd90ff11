"""Structured logs: one JSON object a line on standard output, with MetalLB's keys."""

from __future__ import annotations

import json
import logging
import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, TextIO, cast, override

import structlog
from structlog.typing import FilteringBoundLogger

from ferrolb.platform.telemetry.output import be_patient

if TYPE_CHECKING:
    from collections.abc import Mapping

    from structlog.typing import EventDict, WrappedLogger

type Logger = FilteringBoundLogger

_NONE: Final = logging.CRITICAL
LOG_LEVELS: Final[dict[str, int]] = {
    "all": logging.DEBUG,
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warn": logging.WARNING,
    "error": logging.ERROR,
    "none": _NONE,
}
"""Values of `--log-level`, as MetalLB spells them."""


class LogLevelError(ValueError):
    """The log level is not in `LOG_LEVELS`; the caller should print this error and exit."""

    def __init__(self, level: str) -> None:
        super().__init__(
            f"failed to initialize logging: failed to parse log level: {level} "
            f"(use one of {', '.join(LOG_LEVELS)})"
        )


def configure_logging(level: str, *, stream: TextIO | None = None) -> None:
    """Send every log line of the process, the libraries' included, to `stream`.

    Without one it is standard output, and from then on nothing that the process prints there or
    on standard error blocks or fails; metrics show how many lines were dropped.

    Raises:
        LogLevelError: `level` is not known.
    """
    if level not in LOG_LEVELS:
        raise LogLevelError(level)
    if stream is None:
        be_patient(tell_gap=_gap_line)
    target = stream or sys.stdout
    threshold = LOG_LEVELS[level]
    structlog.configure(
        processors=[
            structlog.contextvars.merge_contextvars,
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True, key="ts"),
            structlog.processors.CallsiteParameterAdder(
                [
                    structlog.processors.CallsiteParameter.FILENAME,
                    structlog.processors.CallsiteParameter.LINENO,
                ]
            ),
            structlog.processors.format_exc_info,
            structlog.processors.EventRenamer("msg", replace_by="_event"),
            _render,
        ],
        wrapper_class=structlog.make_filtering_bound_logger(threshold),
        logger_factory=structlog.WriteLoggerFactory(target),
        cache_logger_on_first_use=False,
    )
    handler = logging.StreamHandler(target)
    handler.setFormatter(_LibraryLines())
    logging.basicConfig(handlers=[handler], level=max(threshold, logging.WARNING), force=True)


def _gap_line(count: int) -> str:
    """Return the log line that reports how many lines were dropped."""
    line = {
        "ts": _timestamp(datetime.now(UTC)),
        "level": "warn",
        "caller": "log.py:0",
        "msg": "log lines were dropped: the output was not read",
        "lines": count,
    }
    return _encode(line) + "\n"


def _timestamp(moment: datetime) -> str:
    return moment.isoformat().replace("+00:00", "Z")


class _LibraryLines(logging.Formatter):
    """Prints what libraries log through the standard module in the same shape as our lines."""

    @override
    def format(self, record: logging.LogRecord) -> str:
        line = {
            "ts": _timestamp(datetime.fromtimestamp(record.created, UTC)),
            "level": "warn" if record.levelno == logging.WARNING else record.levelname.lower(),
            "caller": f"{record.filename}:{record.lineno}",
            "logger": record.name,
            "msg": record.getMessage(),
        }
        if record.exc_info:
            line["error"] = self.formatException(record.exc_info)
        return _encode(line)


def get_logger(**fields: object) -> Logger:
    """Return a logger whose lines all carry `fields`; an `_event` field is printed as `event`."""
    return cast("Logger", structlog.get_logger(**fields))


def _render(_logger: WrappedLogger, _name: str, line: EventDict) -> str:
    """Return a line's text, with `caller` and `level` as MetalLB spells them."""
    line["caller"] = f"{line.pop('filename', '?')}:{line.pop('lineno', 0)}"
    if line["level"] == "warning":
        line["level"] = "warn"
    return _encode(line)


def _encode(line: Mapping[str, object]) -> str:
    """Return JSON with sorted keys and no spaces, which filters for MetalLB's lines expect."""
    return json.dumps(dict(sorted(line.items())), separators=(",", ":"), default=str)
