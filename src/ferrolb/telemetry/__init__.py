"""Logging and metrics that every program shares.

Log lines carry MetalLB's keys (`ts`, `level`, `caller`, `msg`, `event`, C-30); metrics live in a
registry that the program owns. Nothing here decides anything or talks to the API.
"""

from __future__ import annotations

from ferrolb.telemetry.bfd_metrics import follow_bfd
from ferrolb.telemetry.bgp_metrics import follow_bgp
from ferrolb.telemetry.crash_metrics import CrashMetrics
from ferrolb.telemetry.log import LOG_LEVELS, Logger, LogLevelError, configure_logging, get_logger
from ferrolb.telemetry.metrics import (
    ClientMetrics,
    ControllerMetrics,
    PoolSample,
    PoolSamples,
    Registry,
    new_registry,
    render,
)
from ferrolb.telemetry.outage_metrics import SilentServices, failover_histogram
from ferrolb.telemetry.output import finish_output
from ferrolb.telemetry.speaker_metrics import SpeakerMetrics

__all__ = [
    "LOG_LEVELS",
    "ClientMetrics",
    "ControllerMetrics",
    "CrashMetrics",
    "LogLevelError",
    "Logger",
    "PoolSample",
    "PoolSamples",
    "Registry",
    "SilentServices",
    "SpeakerMetrics",
    "configure_logging",
    "failover_histogram",
    "finish_output",
    "follow_bfd",
    "follow_bgp",
    "get_logger",
    "new_registry",
    "render",
]
