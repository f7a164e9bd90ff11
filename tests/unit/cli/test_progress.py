"""Slow commands wait for few round trips, and show on a terminal how far they are."""

import asyncio
import io
import subprocess
import sys
import zipfile

from tests.fakes.memory_api import MemoryApi
from tests.fakes.virtual_time import run_virtual
from tests.support.past import FAILOVER, line

from ferrolb.diagnostics.collect import gather

ON_A_TERMINAL = "import pty, sys; pty.spawn(sys.argv[1:])"


class DistantApi(MemoryApi):
    """Each list takes one second of virtual time."""

    waiting = most_waiting = 0

    async def list_page(self, path, options=None):
        self.waiting += 1
        self.most_waiting = max(self.most_waiting, self.waiting * ("/team-" in path))
        await asyncio.sleep(1)
        self.waiting -= 1
        return await super().list_page(path, options)


def test_gather_lists_several_namespaces_at_a_time_and_reports_each(tmp_path):
    api, progress = DistantApi(), []
    for number in range(100):
        meta = {"namespace": f"team-{number}", "name": "web", "labels": {"app": "web"}}
        spec = {"type": "LoadBalancer", "selector": {"app": "web"}}
        api.put("services", {"metadata": meta, "spec": spec})
        api.put("pods", {"metadata": meta})
        api.put("pods", {"metadata": meta | {"name": "other", "labels": {"app": "other"}}})

    async def round_trips(packed):
        began = asyncio.get_running_loop().time()
        await gather(
            api,
            packed,
            lb_namespace="",
            log_params={},
            scratch=tmp_path,
            on_lists=lambda *counts: progress.append(counts),
        )
        return asyncio.get_running_loop().time() - began

    with zipfile.ZipFile(io.BytesIO(), "w") as packed:
        assert run_virtual(round_trips(packed)) < 40
        assert len(packed.read("objects/pods.json").splitlines()) == 100
    assert api.most_waiting == 10
    done, total = progress[-1]
    assert (progress[0][0], done) == (0, total)
    assert len(progress) >= total > 200


def test_progress_is_shown_only_on_a_terminal(tmp_path):
    (tmp_path / "speaker.log").write_text(line("03:14:07", **FAILOVER) + "\n")
    argv = [sys.executable, "-m", "ferrolb", "status", "--at=03:14 UTC", f"--from={tmp_path}"]
    piped, shown = (
        subprocess.run(words, input="", capture_output=True, text=True, check=False)
        for words in (argv, [sys.executable, "-c", ON_A_TERMINAL, *argv])
    )
    assert (piped.stderr, "Reading logs" in piped.stdout) == ("", False)
    bar, _, answer = shown.stdout.partition("1/1")
    assert "Reading logs" in bar
    assert piped.stdout.splitlines()[0] in answer
