"""Plays one row after the other in a lab, whose start would cost more CPU time than a row."""

import tempfile
import threading
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Final

from bench.labs import lab_of
from bench.trial import Product
from bench.trouble.results import Harm
from bench.trouble.rows import Row
from bench.trouble.scene import Scene
from ferrolb.sandbox.lab import LabOptions

_STARTING: Final = threading.Semaphore(2)
"""Programs need CPU time mostly to start. Many starts at once would disturb the other labs."""


class ReusedLab:
    """For one thread. The lab is replaced after a failure, and for other speakers or flags."""

    def __init__(self) -> None:
        self._stack = ExitStack()
        self._scene: Scene | None = None
        self._speakers: tuple[str, ...] = ()

    def measure(self, row: Row, product: Product) -> Harm:
        """Play the row with new speakers."""
        if self._speakers != (product, *row.flags):
            self.close()
        scene, self._scene, self._speakers = self._scene, None, (product, *row.flags)
        with self._stack:  # a failure ends the lab, and keeps its logs
            with _STARTING:
                scene = scene or self._start(row, product)
                scene.reset()
            row.play(scene)
            time.sleep(row.watch_s)
            harm = scene.stop_clients()
            self._scene, self._stack = scene, self._stack.pop_all()
        return harm

    def close(self) -> None:
        self._scene = None
        self._stack.close()

    def _start(self, row: Row, product: Product) -> Scene:
        enter = self._stack.enter_context
        root = Path(enter(tempfile.TemporaryDirectory(prefix="ferrolb-bench-")))
        options = LabOptions(root=root, has_controller=False, speaker_arguments=row.flags)
        lab = enter(lab_of(options, is_metallb=product is Product.METALLB))
        scene = enter(closing(Scene(lab)))
        scene.prepare()
        return scene
