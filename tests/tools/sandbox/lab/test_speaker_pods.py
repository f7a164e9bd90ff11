"""The status of a speaker's Pod follows its program."""

import asyncio
from types import SimpleNamespace
from typing import Any, cast

from tests.fakes.virtual_time import run_virtual

from ferrolb.platform.kube import UnreachableError
from ferrolb.sandbox.lab.workloads.speaker_pods import LOOK_S, SpeakerPods


class Program:
    """A program that a test starts and ends."""

    def __init__(self) -> None:
        self.is_running = True
        self.starts = 1

    def status(self) -> Any:
        return SimpleNamespace(starts=self.starts)


class Client:
    """Keeps what is patched: the container's state, whether the Pod is ready, and since when."""

    def __init__(self) -> None:
        self.said: list[tuple[str, str]] = []
        self.is_away = False

    async def patch(self, path: str, change: Any) -> None:
        if self.is_away:
            raise UnreachableError("gone")
        assert path == "/api/v1/namespaces/metallb-system/pods/speaker-n1/status"
        [container] = change["status"]["containerStatuses"]
        [ready] = [one for one in change["status"]["conditions"] if one["type"] == "Ready"]
        self.said.append((next(iter(container["state"])), ready["status"]))


def test_a_pod_is_unready_from_the_end_of_its_speaker_until_a_new_one_answers_its_probe():
    async def probe(node: str) -> bool:
        assert node == "n1"
        return is_up.is_set()

    async def story() -> None:
        program, client = Program(), Client()
        nodes = [SimpleNamespace(name="n1"), SimpleNamespace(name="without-speaker")]
        programs = {"speaker-n1": program}
        pods = SpeakerPods(
            cast("Any", client), cast("Any", nodes), cast("Any", programs), probe=probe
        )
        task = asyncio.create_task(pods.run())
        await asyncio.sleep(60)
        assert client.said == []
        program.is_running, client.is_away = False, True
        await asyncio.sleep(60)
        client.is_away = False
        await asyncio.sleep(2 * LOOK_S)
        assert client.said == [("terminated", "False")]
        program.is_running, program.starts = True, 2
        await asyncio.sleep(60)
        assert client.said[1:] == [("running", "False")]
        is_up.set()
        await asyncio.sleep(2 * LOOK_S)
        assert client.said[2:] == [("running", "True")]
        program.starts = 3  # too fast to be seen not running
        await asyncio.sleep(60)
        assert client.said[3:] == [("running", "False"), ("running", "True")]
        task.cancel()

    is_up = asyncio.Event()
    run_virtual(story())
