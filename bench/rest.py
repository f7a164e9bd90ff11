"""The case `speaker-rest`: speakers with one Service while nothing happens."""

import asyncio
import time
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING, Final

from bench.figures import Case, Measurement
from bench.labs import lab_of
from bench.usage import Usage, usage_of
from ferrolb.model import NodeName
from ferrolb.sandbox.lab import LabOptions, ProxyKind, Stage
from ferrolb.sandbox.lab.measuring.resting import resting
from ferrolb.sandbox.lab.measuring.scenery import IPV4

if TYPE_CHECKING:
    from bench.progress import Progress

_SETTLE_S: Final = 5.0
_SETTLE_PER_NODE_S: Final = 0.3
"""After the last speaker is ready, until the gossip has no more news."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestStep:
    """One lab at rest."""

    nodes: int
    seconds: int
    is_metallb: bool = False

    @property
    def title(self) -> str:
        """What is measured."""
        return f"{Case.SPEAKER_REST}, {self.nodes} nodes"

    async def measure(self, folder: Path, _progress: "Progress") -> list[Measurement]:
        """Measure the speakers."""
        figures = await asyncio.to_thread(self._of_speakers, folder)
        return [Measurement(case=Case.SPEAKER_REST, services=self.nodes, figures=figures)]

    def _of_speakers(self, folder: Path) -> dict[str, float]:
        options = LabOptions(name="rest", root=folder, nodes=self.nodes, kube_proxy=ProxyKind.NONE)
        with lab_of(options, is_metallb=self.is_metallb) as lab:
            stage = Stage.of(lab)
            owner = stage.owner(IPV4)
            stage.witness.probe(())  # each question would wake every speaker
            time.sleep(_SETTLE_S + _SETTLE_PER_NODE_S * self.nodes)
            began, before = time.monotonic(), _usages(stage)
            packets_per_s = float(str(resting(stage, self.seconds)["packets_per_s"]))
            lasted_s, after = time.monotonic() - began, _usages(stage)
        shares = {node: 100 * (after[node].cpu_s - before[node].cpu_s) / lasted_s for node in after}
        figures = {"owner_cpu_share": shares.pop(owner), "packets_per_s": packets_per_s}
        if shares:
            figures["other_cpu_share"] = median(shares.values())
        return figures


def _usages(stage: Stage) -> dict[NodeName, Usage]:
    names = [NodeName(node.name) for node in stage.status.nodes]
    return {name: usage_of(stage.lab, name, stage.speaker_pid(name)) for name in names}
