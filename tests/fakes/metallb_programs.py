"""Stand-ins for MetalLB's programs, which only log their version."""

import json
from pathlib import Path


def write_metallb_programs(folder: Path, version: str = "1.2.3") -> None:
    line = json.dumps({"goversion": "go1.26", "version": version}, separators=(",", ":"))
    for name in ("controller", "speaker"):
        (folder / name).write_text(f"#!/bin/sh\necho '{line}'\nexit 1\n")
        (folder / name).chmod(0o755)
