"""Chooses the short failover time by whether firmware or CPU show a hypervisor."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.liveness import PHYSICAL_FAILOVER_S, VIRTUAL_FAILOVER_S, Firmware

if TYPE_CHECKING:
    from collections.abc import Mapping

_DMI_FOLDER: Final = "/sys/class/dmi/id"
_CPU_INFO: Final = Path("/proc/cpuinfo")


def short_failover_time(environment: Mapping[str, str]) -> tuple[float, str]:
    """Return the short failover time of this kind of machine, and where it comes from.

    `FERROLB_DMI_DIR` describes another machine, so this one's CPU is then not asked.
    Labs hide their host by it.
    """
    folder = Path(environment.get("FERROLB_DMI_DIR", _DMI_FOLDER))
    firmware = Firmware(*(_read_field(folder / name) for name in Firmware._fields))
    if firmware.hypervisor:
        return VIRTUAL_FAILOVER_S, f"the default on a virtual machine ({firmware.hypervisor})"
    if "FERROLB_DMI_DIR" not in environment and "hypervisor" in _cpu_flags():
        return VIRTUAL_FAILOVER_S, "the default on a virtual machine (by the CPU's flags)"
    return PHYSICAL_FAILOVER_S, "the default on a physical machine"


def _cpu_flags() -> list[str]:
    """Return the first CPU's flags. Only x86 has them."""
    with suppress(OSError), _CPU_INFO.open(encoding="ascii", errors="replace") as lines:
        for line in lines:
            name, _, flags = line.partition(":")
            if name.strip() == "flags":
                return flags.split()
    return []


def _read_field(path: Path) -> str:
    try:
        return path.read_text(encoding="ascii", errors="replace").strip()
    except OSError:  # many ARM boards have no DMI
        return ""
