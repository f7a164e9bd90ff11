"""Labs in which FerroLB's speakers or MetalLB's run, so that both meet the same measurement."""

import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from bench.programs import BenchError, metallb_program, speaker_python
from bench.trial import Trial
from ferrolb.sandbox.lab import Lab, LabOptions, Stage
from ferrolb.sandbox.lab.network.topology import INTERFACE, SEGMENT

NO_GRACE: Final = "--restart-grace=0"
"""Lets the addresses of a killed speaker move."""

PHYSICAL: Final = "--failover-time=0.3s"
VIRTUAL: Final = "--failover-time=3s"
"""The times with kept connections, on physical and on virtual machines."""

_ADD_PROBER: Final = f"ip neighbour add {SEGMENT[1][250]} lladdr 02:fe:00:00:00:fa dev {INTERFACE}"
"""MetalLB answers NDP through the kernel, which cannot resolve the lab's probing address."""

_START_S: Final = 180
_AWAIT_READY: Final = (
    f"curl -sf --retry {_START_S} --retry-delay 1 --retry-all-errors http://127.0.0.1:17472/readyz"
)
"""The last speakers of a lab may still be starting when it is up."""


@contextmanager
def running_lab(options: LabOptions) -> Iterator[Lab]:
    """Run a lab until the block ends. If the block fails, keep the logs and say where they are.

    Raises:
        LabError: the lab does not start.
    """
    with Lab.up(options) as lab:
        try:
            yield lab
        except Exception:
            _keep_logs(lab)
            raise


@contextmanager
def lab_of(options: LabOptions, *, is_metallb: bool) -> Iterator[Lab]:
    """Run a lab until the block ends; all of its speakers are ready.

    The controller is always FerroLB's. `options.speaker_arguments` are only for FerroLB's speaker.

    Raises:
        BenchError: a speaker does not become ready.
        LabError: the lab does not start.
    """
    if is_metallb:
        command = (str(metallb_program("speaker")),)
        options = replace(options, speaker_command=command, speaker_arguments=())
    else:
        options = replace(options, speaker_command=(speaker_python(), "-m", "ferrolb", "speaker"))
    with running_lab(options) as lab:
        for node in lab.status().nodes:
            lab.exec(node.name, _ADD_PROBER.split())
            if lab.exec(node.name, _AWAIT_READY.split(), timeout_s=2 * _START_S).returncode:
                raise BenchError(f"the speaker of {node.name} is not ready after {_START_S} s")
        yield lab


def record_breaches(trial: Trial, stage: Stage) -> None:
    """Judge all that happened in the lab by the invariants, which only FerroLB promises."""
    if not trial.is_metallb:
        breaches = stage.verdict()["violations"]
        for breach in breaches:
            trial.progress.tell(f"breach of an invariant: {breach['text']}")
        if breaches:
            _keep_logs(stage.lab)
        trial.record(breaches=len(breaches))


def _keep_logs(lab: Lab) -> None:
    kept = tempfile.mkdtemp(prefix="ferrolb-failed-")
    for log in lab.folder.glob("*.log"):
        shutil.copy(log, kept)
    sys.stderr.write(f"the logs of lab {lab.name} are kept in {kept}\n")
