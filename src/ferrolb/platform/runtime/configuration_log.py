"""Logs and counts a program's configuration errors, when they change."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ferrolb.decisions.config import ConfigError, ConfigRemark
    from ferrolb.platform.telemetry import ClientMetrics, Logger


class ConfigurationLog:
    """Logs configuration errors and remarks only when they change, and updates their metrics."""

    def __init__(self, log: Logger, metrics: ClientMetrics) -> None:
        self._log = log
        self._metrics = metrics
        self._reported: tuple[str, ...] = ()
        self._remarked: tuple[ConfigRemark, ...] = ()

    def loaded(self, errors: Sequence[ConfigError], remarks: Sequence[ConfigRemark] = ()) -> None:
        """Log the configuration's errors and remarks if they changed, and update the metrics."""
        self._remark(tuple(remarks))
        self._metrics.config_stale.set(1 if errors else 0)
        if not errors:
            self._metrics.config_loaded.set(1)
        messages = tuple(error.text for error in errors)
        if messages == self._reported:
            return
        self._reported = messages
        for error in errors:
            self._metrics.update_errors.inc()
            self._log.error(
                "configuration error",
                object=str(error.object),
                path=error.path,
                error=error.text,
            )
        if not messages:
            self._log.info("configuration loaded", _event="configLoaded")

    def _remark(self, remarks: tuple[ConfigRemark, ...]) -> None:
        if remarks == self._remarked:
            return
        self._remarked = remarks
        for remark in remarks:
            self._log.warning(
                "configuration remark",
                object=str(remark.object),
                path=remark.path,
                remark=remark.message,
            )
