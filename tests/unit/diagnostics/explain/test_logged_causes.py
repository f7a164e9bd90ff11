"""Causes that only a program's log has, through the API and in virtual time."""

import asyncio
import json
from contextlib import asynccontextmanager

import pytest
from tests.fakes.memory_api import MemoryApi
from tests.fakes.virtual_time import run_virtual
from tests.unit.diagnostics.explain.saved_objects import OURS, pod, waiting

from ferrolb.diagnostics.collect import Explainer, SnapshotReader
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.model import ServiceKey

pytestmark = pytest.mark.rule("ASK-1")


class Logs(MemoryApi):
    """Serves one line for each Pod and container; the log of any other never answers."""

    server_time = None

    def __init__(self, lines):
        super().__init__()
        self.lines = lines

    @asynccontextmanager
    async def stream_lines(self, path, params, *, silence_s):
        line = self.lines.get((path.split("/")[-2], "previous" in params))
        if line is None:
            await asyncio.Event().wait()

        async def lines():
            yield line.encode()
            yield b'{"level":"info","msg":"something else"}'

        yield lines()


FAILED = '{"level":"error","msg":"failed to write","error":"quota exceeded"}'
UNREPORTED = [one for one in OURS if one["kind"] != "ServiceL2Status"]
CRASHING = [pod("speaker", one, waiting="CrashLoopBackOff") for one in ("n1", "n2")]
OTHER_STATUS = {
    "apiVersion": "metallb.io/v1beta1",
    "kind": "ServiceL2Status",
    "metadata": {"name": "x"},
}


@pytest.mark.parametrize(
    ("objects", "lines", "verdict"),
    [
        (
            [*OURS, waiting("web")],
            {("controller-n1", False): FAILED},
            "the controller logged: failed to write: quota exceeded",
        ),
        (
            [*UNREPORTED, OTHER_STATUS],
            {("speaker-n2", False): FAILED},
            "its speaker logged: failed to write: quota exceeded",
        ),
        (
            [*OURS, *CRASHING],
            {("speaker-n1", True): "OSError: port in use"},
            "(CrashLoopBackOff: OSError: port in use)",
        ),
        ([*OURS, waiting("web")], {}, "if this lasts"),
    ],
)
def test_the_last_error_replaces_a_guess(tmp_path, objects, lines, verdict):
    (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": objects}))

    async def ask():
        survey = SnapshotReader(FileSource(tmp_path))
        survey.client = Logs(lines)
        async with asyncio.timeout(2):
            return await Explainer(survey).service(ServiceKey("default", "web"))

    assert verdict in run_virtual(ask()).verdict
