"""The case `failover`: the owner of an address stops, is killed, or dies with its node.

The time runs from the fault until the switch sees another node's first announcement. For a death,
the lab cuts the node's link and then kills its speaker. Around a SIGTERM, a client sends an ARP
request every millisecond. FerroLB has `--restart-grace=0`, or the address would stay on a node
whose speaker stops.
"""

from bench.labs import NO_GRACE, PHYSICAL, lab_of, record_breaches
from bench.programs import BenchError
from bench.trial import Trial
from ferrolb.sandbox.lab import LabOptions, Stage, failover
from ferrolb.sandbox.lab.measuring.draining import drain


def measure(trial: Trial) -> None:
    options = LabOptions(name="faults", root=trial.folder, speaker_arguments=(NO_GRACE, PHYSICAL))
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        stage = Stage.of(lab)
        for fault, strike, series in (
            ("kill", failover, {"kill_ms": "frame, IPv4"}),
            ("crash", failover, {"crash_ms": "frame, IPv4"}),
            # last, because it ends without waiting for the owner's return
            ("stop", drain, {"stop_ms": "no answer", "overlap_ms": "two answer"}),
        ):
            report = strike(stage, fault, trial.sizes.faults)
            if report["lost"]:
                raise BenchError(f"{fault}: no node took the address")
            for figure, name in series.items():
                for time_ms in report["series"][name]:
                    trial.record(**{figure: time_ms})
        record_breaches(trial, stage)
