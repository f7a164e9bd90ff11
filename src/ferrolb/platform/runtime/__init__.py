"""What the programs share: supervision and signals, HTTP endpoints, the namespace they run in."""

from __future__ import annotations

from ferrolb.platform.runtime.chunks import in_pieces
from ferrolb.platform.runtime.configuration_log import ConfigurationLog
from ferrolb.platform.runtime.connections import serve_http
from ferrolb.platform.runtime.decision_log import DecisionLog
from ferrolb.platform.runtime.endpoints import (
    EndpointOptions,
    Health,
    bind_socket,
    health_app,
    metrics_app,
    require_definitions,
    serve_endpoints,
)
from ferrolb.platform.runtime.findings import Finding, report_lasting
from ferrolb.platform.runtime.freezing import freeze_loaded_objects
from ferrolb.platform.runtime.hypervisor import short_failover_time
from ferrolb.platform.runtime.metrics_server import MetricsTls
from ferrolb.platform.runtime.namespace import DEFAULT_NAMESPACE, own_namespace
from ferrolb.platform.runtime.object_events import ObjectEvents
from ferrolb.platform.runtime.pages import Page, Pages
from ferrolb.platform.runtime.plain_metrics import PlainMetrics
from ferrolb.platform.runtime.pod_settings import (
    PodSearch,
    PodSettings,
    run_with_pod_settings,
)
from ferrolb.platform.runtime.program import StartupError, run_program
from ferrolb.platform.runtime.signals import STOP_SIGNALS, on_stop_signal
from ferrolb.platform.runtime.tls import (
    TlsOptions,
    follow_certificate,
    new_server_context,
    show_certificate,
)
from ferrolb.platform.runtime.unannounced import UnannouncedWarner

__all__ = [
    "DEFAULT_NAMESPACE",
    "STOP_SIGNALS",
    "ConfigurationLog",
    "DecisionLog",
    "EndpointOptions",
    "Finding",
    "Health",
    "MetricsTls",
    "ObjectEvents",
    "Page",
    "Pages",
    "PlainMetrics",
    "PodSearch",
    "PodSettings",
    "StartupError",
    "TlsOptions",
    "UnannouncedWarner",
    "bind_socket",
    "follow_certificate",
    "freeze_loaded_objects",
    "health_app",
    "in_pieces",
    "metrics_app",
    "new_server_context",
    "on_stop_signal",
    "own_namespace",
    "report_lasting",
    "require_definitions",
    "run_program",
    "run_with_pod_settings",
    "serve_endpoints",
    "serve_http",
    "short_failover_time",
    "show_certificate",
]
