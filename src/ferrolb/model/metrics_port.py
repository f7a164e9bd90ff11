"""Whether a manifest expects metrics by plain HTTP, as those of MetalLB up to 0.15 do."""

from __future__ import annotations

from typing import Final

from ferrolb.model.json import Json, array_at, object_at, text_at

HTTPS_METRICS_PORT: Final = 9120
"""The metrics port since MetalLB 0.16. In a Pod it always serves HTTPS."""


def expects_plain_metrics(container: Json, port: int) -> bool:
    """Return whether the kubelet or Prometheus reads a container's `port` by plain HTTP.

    A chart's probes can be switched off. The port's name then tells: since 0.16 it is
    `metricshttps`.
    """
    names = [
        text_at(declared, "name")
        for declared in array_at(container, "ports")
        if object_at(declared).get("containerPort") == port
    ]
    probes = [
        probe
        for kind in ("livenessProbe", "readinessProbe")
        if (probe := object_at(container, kind, "httpGet"))
    ]
    if not probes:
        return "monitoring" in names
    return any(
        probe.get("port") in (port, *names) and probe.get("scheme") != "HTTPS" for probe in probes
    )
