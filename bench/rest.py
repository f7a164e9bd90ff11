"""The case `rest`: speakers with one Service while nothing happens."""

import time
from statistics import median
from typing import Final

from bench.labs import lab_of
from bench.trial import Trial
from bench.usage import Usage, usage_of
from ferrolb.model import NodeName
from ferrolb.sandbox.lab import LabOptions, Stage
from ferrolb.sandbox.lab.measuring.resting import resting

_SETTLE_S: Final = 5.0
_SETTLE_PER_NODE_S: Final = 0.3
"""After the last speaker is ready, until the gossip has no more news."""


def measure(trial: Trial) -> None:
    nodes = trial.sizes.rest_nodes
    options = LabOptions(name="rest", root=trial.folder, nodes=nodes)
    with lab_of(options, is_metallb=trial.is_metallb) as lab:
        stage = Stage.of(lab)
        stage.witness.probe(())  # each question would wake every speaker
        time.sleep(_SETTLE_S + _SETTLE_PER_NODE_S * nodes)
        began, before = time.monotonic(), _usages(stage)
        packets_per_s = resting(stage, trial.sizes.seconds)["packets_per_s"]
        lasted_s, after = time.monotonic() - began, _usages(stage)
    shares = [100 * (after[node].cpu_s - before[node].cpu_s) / lasted_s for node in after]
    trial.record(
        median_cpu_share=median(shares),
        max_cpu_share=max(shares),
        packets_per_s=packets_per_s,
        rss_mb=max(usage.rss_mb for usage in after.values()),
    )


def _usages(stage: Stage) -> dict[NodeName, Usage]:
    names = [NodeName(node.name) for node in stage.status.nodes]
    return {name: usage_of(stage.lab, name, stage.speaker_pid(name)) for name in names}
