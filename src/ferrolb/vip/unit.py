"""The systemd unit that runs `ferrolb vip`."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

_UNIT: Final = """\
[Unit]
Description=FerroLB: the address of the Kubernetes API
# At a shutdown, end in the last step, together with the API server's container.
DefaultDependencies=no
Wants=network-online.target
After=basic.target network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart={command}
CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW
NoNewPrivileges=yes
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""
"""It has no setting that depends on a mount, such as `PrivateTmp`: that would end it early."""


def systemd_unit(program: Path, flags: Sequence[str]) -> str:
    """Return the unit that runs `PROGRAM vip FLAGS`."""
    arguments = (_quote_for_systemd(flag.replace("$", "$$")) for flag in flags)
    return _UNIT.format(
        command=" \\\n  ".join((f"{_quote_for_systemd(str(program))} vip", *arguments))
    )


def _quote_for_systemd(word: str) -> str:
    """Escape a word as systemd.syntax(7) says, which includes the escapes of JSON."""
    is_plain = re.fullmatch(r"[\w=/.:\[\]-]+", word)
    return word if is_plain else json.dumps(word, ensure_ascii=False).replace("%", "%%")
