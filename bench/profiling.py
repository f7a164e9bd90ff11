"""Runs one case under py-spy, and shows where FerroLB's programs spend their time.

py-spy samples all processes from outside. cProfile would need a hook in each program, slow every
call, and lose the data of a killed speaker. `make profile ARGS="speakers --phase start"` needs
root, and saves the stacks in `build/profile`. Sampling costs CPU, so do not compare that run's
figures with others.
"""

import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Final

import click

from bench.cases import CASES
from bench.programs import ROOT
from bench.progress import Progress
from bench.run import compile_source
from bench.servers import Server
from bench.trial import TINY, Product, Sizes, Trial

_ALL: Final = "all"
_PHASES: Final = "; ".join(
    f"{name}: {', '.join(case.phases)}" for name, case in CASES.items() if case.phases
)

_SAMPLING: Final = ("--subprocesses", "--nonblocking", "--gil", "--idle", "--function")
"""A paused speaker could look dead, so py-spy pauses none. Holding the GIL is what counts as work,
whatever the kernel says about the thread."""

_PROCESSES: Final = re.compile(r'(?:process \d+:"(?P<command>.*?)";)+')
"""py-spy begins a stack with the process's ancestors, and then the process itself."""

_PROGRAM: Final = re.compile(r"(?:ferrolb |/)(controller|speaker|vip)(?: |$)|\.platform\.(bfd)")


def by_program(lines: Iterable[str]) -> dict[str, Counter[str]]:
    """Add up py-spy's folded stacks for each program; leave out the benchmark and the lab."""
    found: dict[str, Counter[str]] = defaultdict(Counter)
    for line in lines:
        head = _PROCESSES.match(line)
        if head and (program := _PROGRAM.search(head["command"])):
            stack, _, count = line[head.end() :].rpartition(" ")
            found[program[1] or program[2]][stack] += int(count)
    return found


def table(stacks: Counter[str], *, top: int) -> Iterator[str]:
    """Yield the functions with the most samples: in their own code, and with what they call."""
    own: Counter[str] = Counter()
    total: Counter[str] = Counter()
    for stack, count in stacks.items():
        functions = stack.split(";")
        own[functions[-1]] += count
        total.update(dict.fromkeys(functions, count))
    samples = stacks.total()
    yield "   own   total  function"
    for function, count in own.most_common(top):
        yield f"{count / samples:6.1%}  {total[function] / samples:6.1%}  {function}"


@contextmanager
def _sampling(recording: Path, rate: int) -> Iterator[None]:
    """Record the stacks of this process's descendants, also of those that start in the block."""
    argv = ["py-spy", "record", *_SAMPLING, f"--rate={rate}", "-fraw", f"--output={recording}"]
    with subprocess.Popen([*argv, f"--pid={os.getpid()}"], stdout=subprocess.PIPE) as spy:
        if not (spy.stdout and spy.stdout.readline()):  # it prints a line once it has attached
            raise click.ClickException("py-spy cannot attach; it may need root")
        try:
            yield
        finally:
            spy.send_signal(signal.SIGINT)
            spy.communicate()
    if not recording.exists():
        raise click.ClickException("py-spy wrote no recording: see its message above")


@click.command(context_settings={"help_option_names": ["-h", "--help"], "show_default": True})
@click.argument("case", type=click.Choice(list(CASES)))
@click.option("--phase", default=_ALL, help=f"Sample only this part. {_PHASES}.")
@click.option("--quick", is_flag=True, help="Tiny sizes: shows mostly the programs' start.")
@click.option("--dev-server", is_flag=True, help="Use `ferrolb devserver` wherever possible.")
@click.option("--rate", type=click.IntRange(1), default=100, help="Samples per second.")
@click.option("--top", type=click.IntRange(1), default=25, help="Functions shown per program.")
def main(case: str, *, phase: str, quick: bool, dev_server: bool, rate: int, top: int) -> None:
    """Profile one run of a case. The kept results of `make bench` stay as they are.

    Each program's stacks are written to build/profile, in the folded format that speedscope and
    flamegraph.pl read.
    """
    if phase not in (known := (_ALL, *CASES[case].phases)):
        raise click.UsageError(f"{case} has no phase {phase!r}; choose from: {', '.join(known)}")
    if not shutil.which("py-spy"):
        raise click.ClickException("py-spy is not on the PATH: run `make profile`")
    os.environ["FERROLB_METALLB_DIR"] = ""
    compile_source()
    sizes = replace(TINY if quick else Sizes(), server=Server.DEV if dev_server else Server.REAL)
    with tempfile.TemporaryDirectory(prefix="ferrolb-profile-") as scratch:
        recording = Path(scratch, "stacks")
        trial = Trial(
            product=Product.FERROLB,
            sizes=sizes,
            folder=Path(scratch),
            progress=Progress(),
            phase=lambda name: _sampling(recording, rate) if name == phase else nullcontext(),
        )
        with trial.phase(_ALL):
            CASES[case].run(trial)
        programs = by_program(recording.read_text(errors="replace").splitlines())
    if not programs:
        raise click.ClickException("py-spy has sampled no program; it may need root")
    folder = ROOT / "build" / "profile"
    folder.mkdir(parents=True, exist_ok=True)
    for name, stacks in sorted(programs.items()):
        path = folder / f"{case}-{name}.folded"
        path.write_text("".join(f"{stack} {count}\n" for stack, count in stacks.items()))
        click.echo(f"\n{name}: {stacks.total():,} samples in {path.relative_to(ROOT)}")
        click.echo("\n".join(table(stacks, top=top)))


if __name__ == "__main__":
    main(prog_name="python -m bench.profiling")
