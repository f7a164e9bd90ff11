"""Logging and metrics that every program shares.

Log lines carry MetalLB's keys (`ts`, `level`, `caller`, `msg`, `event`); metrics live in a
registry that the program owns. Nothing here decides anything or talks to the API.
"""

from __future__ import annotations

from ferrolb.platform.telemetry.bfd_metrics import follow_bfd
from ferrolb.platform.telemetry.bgp_metrics import follow_bgp
from ferrolb.platform.telemetry.log import (
    LOG_LEVELS,
    Logger,
    LogLevelError,
    configure_logging,
    get_logger,
)
from ferrolb.platform.telemetry.metrics import (
    ClientMetrics,
    ControllerMetrics,
    PoolSample,
    PoolSamples,
    Registry,
    new_registry,
    render,
)
from ferrolb.platform.telemetry.outage_metrics import (
    CrashMetrics,
    UnannouncedGauge,
    failover_histogram,
    follow_carried,
    follow_not_serving,
    follow_redirected,
    follow_speakers_without_api,
    follow_stand_ins,
)
from ferrolb.platform.telemetry.output import finish_output
from ferrolb.platform.telemetry.speaker_metrics import SpeakerMetrics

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
    "SpeakerMetrics",
    "UnannouncedGauge",
    "configure_logging",
    "failover_histogram",
    "finish_output",
    "follow_bfd",
    "follow_bgp",
    "follow_carried",
    "follow_not_serving",
    "follow_redirected",
    "follow_speakers_without_api",
    "follow_stand_ins",
    "get_logger",
    "new_registry",
    "render",
]
