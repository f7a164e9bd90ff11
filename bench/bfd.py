"""Counts BFD flaps in long runs. `steady` prints JSON lines, of which `page` makes a table.

`python -m bench.bfd steady STRAIN` runs for 30 to 60 minutes, while all routes change twice a
minute. The strains are `loss` (5 % each way), `limit` (a CPU limit of 100m, with 1,000 Services)
and `busy` (all cores busy, with 2,000 Services and 50 ms x 3).
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, TextIO

import click

from bench.bfd_lab import bfd_lab, cpu_limit
from bench.tables import table_row

_STRAINS: Final = {
    "busy": ("all cores busy", 50, 2000, 60),
    "loss": ("5 % loss each way", 300, 10, 30),
    "limit": ("CPU limit 100m", 300, 1000, 30),
}
"""Title, interval in milliseconds, Services, minutes."""
_TURN_S: Final = 30


@click.group(help=__doc__)
def main() -> None:
    pass


@main.command()
@click.argument("strain", type=click.Choice(list(_STRAINS)))
@click.option("--minutes", type=click.IntRange(min=1), help="Default: 60 if busy, else 30.")
@click.option("--fill", is_flag=True, help="The busy loops use only what other programs leave.")
def steady(strain: str, minutes: int | None, *, fill: bool) -> None:
    """Count flaps, while Services are created and all routes change twice a minute."""
    title, interval_ms, services, default_minutes = _STRAINS[strain]
    minutes = minutes or default_minutes
    with bfd_lab() as bfd, ExitStack() as stack:
        if strain == "limit":
            stat = stack.enter_context(cpu_limit(bfd.pid_of("speaker"), 100))
            stack.callback(lambda: _print(cgroup=stat.read_text().splitlines()))
        bfd.configure(interval_ms=interval_ms)
        if strain == "loss":
            bfd.lab.fault("loss:5", "n1")
        for _ in os.sched_getaffinity(0) if strain == "busy" else ():
            stack.enter_context(_busy_loop(is_idle=fill))
        ticks = _ticks()
        bfd.add_services(services)
        for turn in range(minutes * 60 // _TURN_S):
            bfd.change_routes(turn)
            before = _ticks()
            time.sleep(_TURN_S)
            flaps = bfd.logged("BFD session down") + bfd.logged("the BFD process failed")
            _print(busy=_busy_since(before), flaps=flaps)
        shown = bfd.lab.exec("n1", [sys.executable, "-m", "ferrolb", "bgp", "-o", "json"])
        [peer] = json.loads(shown.stdout)["peers"]
        _print(peer=peer)
    count = max(len(flaps), peer["bfd"]["counters"]["sessionDownEvents"])
    what = f"{title}, {interval_ms} ms x 3, {services:,} Services"
    _print(row=[what, f"{count} in {minutes} minutes", _busy_since(ticks)])


@contextmanager
def _busy_loop(*, is_idle: bool) -> Iterator[None]:
    code = f"import os\nwhile os.getppid() == {os.getpid()}: pass"
    with subprocess.Popen([sys.executable, "-c", code], start_new_session=True) as loop:
        try:
            if is_idle:
                os.sched_setscheduler(loop.pid, os.SCHED_IDLE, os.sched_param(0))
                if (group := Path(f"/proc/{loop.pid}/autogroup")).exists():
                    group.write_text("19")
            yield
        finally:
            loop.kill()


@main.command()
@click.argument("outputs", type=click.File(), nargs=-1, required=True)
def page(outputs: tuple[TextIO, ...]) -> None:
    """Print the results in these files (- for standard input) as a table."""
    click.echo("| BFD | flaps | machine busy |\n|---|---|---|")
    for line in (line for output in outputs for line in output):
        if cells := json.loads(line).get("row"):
            click.echo(table_row(cells))


def _ticks() -> tuple[int, int]:
    """Return the machine's idle and total CPU time."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def _busy_since(before: tuple[int, int]) -> str:
    idle, total = _ticks()
    return f"{100 - 100 * (idle - before[0]) / (total - before[1]):.0f} %"


def _print(**fields: object) -> None:
    print(json.dumps({"time": f"{datetime.now(UTC):%FT%TZ}", **fields}), flush=True)


if __name__ == "__main__":
    main(prog_name="python -m bench.bfd")
