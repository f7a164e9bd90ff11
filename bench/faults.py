"""The case `failover`: the owner of an address stops, is killed, or dies with its node."""

from bench.labs import NO_GRACE, lab_of, record_breaches
from bench.programs import BenchError
from bench.trial import Trial
from ferrolb.sandbox.lab import LabOptions, Stage, failover
from ferrolb.sandbox.lab.measuring.draining import drain
from ferrolb.sandbox.lab.measuring.scenery import IPV4


def measure(trial: Trial) -> None:
    options = LabOptions(name="faults", root=trial.folder, speaker_arguments=(NO_GRACE,))
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        stage = Stage.of(lab)
        first = stage.owner(IPV4)
        for fault, strike, series in (
            ("stop", drain, {"stop_ms": "no answer", "overlap_ms": "two answer"}),
            ("kill", failover, {"kill_ms": "frame, IPv4"}),
            ("crash", failover, {"crash_ms": "frame, IPv4"}),
        ):
            for _ in range(trial.sizes.faults):
                # or the next fault would strike the successor while the first owner still starts
                if (owner := stage.owner(IPV4)) != first:
                    stage.owner(IPV4, but=owner)
                report = strike(stage, fault, 1)
                if report["lost"]:
                    raise BenchError(f"{fault}: no node took the address")
                trial.record(**{key: report["series"][name][0] for key, name in series.items()})
        record_breaches(trial, stage)
