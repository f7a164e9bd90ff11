"""The Kustomize base's workloads, with the probes that the chart's values define."""

import re
from pathlib import Path
from textwrap import indent
from typing import Final

from deploy_chart import CHART
from deploy_components import DEPLOY, dumped, read

PROBES: Final = {
    "livenessProbe": "/healthz",
    "readinessProbe": "/readyz",
    "startupProbe": "/healthz",
}

_INDENT: Final = " " * 10
_BLOCK: Final = re.compile(rf"(?:^{_INDENT}\w+Probe:\n(?:{_INDENT} .*\n)+)+", re.MULTILINE)


def workload_file(program: str) -> tuple[Path, str]:
    """Return path and text of a program's file. All but the probes is written by hand."""
    values = read(CHART / "values.yaml")[0][program]
    host = {"host": "127.0.0.1"} if values.get("hostNetwork") else {}
    probes = {
        name: {"httpGet": host | {"path": page, "port": values["livenessProbe"]["port"]}}
        | {key: value for key, value in values[name].items() if key not in {"enabled", "port"}}
        for name, page in PROBES.items()
    }
    path = DEPLOY / f"base/{program}.yaml"
    return path, _BLOCK.sub(indent(dumped(probes), _INDENT), path.read_text(encoding="utf-8"))
