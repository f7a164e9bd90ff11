"""An API that refuses writes, goes away and comes back, with a program, in hurried time.

`controller|speaker FOLDER GROUP RESOURCE` runs the program until a write to the resource has
failed for more than a minute, which takes seconds, and prints how long after the API's return
it is made. Until then the next attempt is a quarter of a minute away, unless something hastens
it.
"""

import asyncio
import json
import ssl
import sys
from collections.abc import Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any, override

import httpx2

from ferrolb.controller import ControllerOptions, run_controller
from ferrolb.model import NodeName
from ferrolb.platform.net import AnsweringLoop
from ferrolb.platform.telemetry import configure_logging
from ferrolb.sandbox.devserver import DevServerOptions, Endpoint, serve
from ferrolb.sandbox.lab.ports import reserve_port
from ferrolb.speaker import SpeakerOptions, run_speaker

NAMESPACE = "metallb-system"
NODE = "node-a"
WRITES = ["create", "update", "patch", "delete"]
FAILING_S = 100.0
"""The waits between attempts have grown to their most long before."""


class _Hurried:
    """A selector that treats an idle moment as the rest of the wait."""

    IDLE_S = 0.002
    """All that talk are in this process, so what can be read is there at once."""

    def __init__(self, selector: Any) -> None:
        self._selector = selector
        self.now_s = 0.0

    def __getattr__(self, name: str) -> Any:
        return getattr(self._selector, name)

    def select(self, timeout: float | None = None) -> Any:
        ready = self._selector.select(self.IDLE_S if timeout is None else min(timeout, self.IDLE_S))
        if not ready and timeout is not None:
            self.now_s += timeout
        return ready


class HurriedLoop(AnsweringLoop):
    """Hours in it take minutes, and work takes no time: a slow machine gets the same result."""

    def __init__(self) -> None:
        super().__init__()
        self._selector = _Hurried(self._answering)

    @override
    def time(self) -> float:
        return self._selector.now_s


class Relay:
    """The way to the API server; it can be cut."""

    def __init__(self, target: int) -> None:
        self._target = target
        self._server: asyncio.Server | None = None
        self._writers: set[asyncio.StreamWriter] = set()
        self.port = reserve_port()

    async def open(self) -> None:
        self._server = await asyncio.start_server(self._connect, "127.0.0.1", self.port)

    def cut(self) -> None:
        assert self._server is not None
        self._server.close()
        for writer in self._writers:
            writer.transport.abort()

    async def _connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._target)
        self._writers |= {writer, far_writer}
        await asyncio.gather(_copy(reader, far_writer), _copy(far_reader, writer))
        self._writers -= {writer, far_writer}


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(65_536):
            writer.write(data)
            await writer.drain()
    writer.close()


def run_program(name: str, kubeconfig: Path) -> Coroutine[Any, Any, None]:
    if name == "controller":
        return run_controller(
            ControllerOptions(
                kubeconfig=kubeconfig, namespace=NAMESPACE, port=0, health_probe_port=0
            )
        )
    return run_speaker(
        SpeakerOptions(
            kubeconfig=kubeconfig,
            namespace=NAMESPACE,
            node_name=NodeName(NODE),
            port=0,
            health_probe_port=0,
        )
    )


async def main(name: str, folder: Path, group: str, resource: str) -> float:
    found: asyncio.Future[Endpoint] = asyncio.get_running_loop().create_future()
    options = DevServerOptions(kubeconfig=folder / "direct", has_faults=True)
    server = asyncio.create_task(serve(options, ready=found.set_result))
    endpoint = await found
    relay = Relay(endpoint.port)
    await relay.open()
    kubeconfig = folder / "kubeconfig"
    text = (folder / "direct").read_text(encoding="utf-8")
    kubeconfig.write_text(text.replace(f":{endpoint.port}", f":{relay.port}"), encoding="utf-8")
    async with httpx2.AsyncClient(
        base_url=endpoint.url,
        headers={"Authorization": f"Bearer {endpoint.token}"},
        verify=ssl.create_default_context(cadata=endpoint.ca_pem),
        trust_env=False,
    ) as http:
        for path, body in json.loads((folder / "objects.json").read_text(encoding="utf-8")):
            answer = await http.post(path, json=body)
            assert answer.status_code == 201, answer.text
        match = {"group": group, "resource": resource, "verbs": WRITES}

        async def add(action: dict[str, Any]) -> str:
            answer = await http.post("/ferrolb/faults", json={"match": match, "action": action})
            return f"/ferrolb/faults/{answer.json()['id']}"

        async def wait_for_more(rule: str, than: int) -> None:
            """Wait until more requests have met the rule."""
            async with asyncio.timeout(600):
                while True:
                    if (await http.get(rule)).json()["acted"] > than:
                        return
                    await asyncio.sleep(0.1)

        refusing = await add({"type": "Refuse", "code": 500})
        program = asyncio.create_task(run_program(name, kubeconfig))
        await asyncio.sleep(FAILING_S)
        refused = (await http.get(refusing)).json()["acted"]
        assert refused > 5, refused
        await wait_for_more(refusing, refused)
        relay.cut()
        await http.delete(refusing)
        counting = await add({"type": "Delay", "seconds": 0.001})
        await asyncio.sleep(1)
        await relay.open()
        began = asyncio.get_running_loop().time()
        await wait_for_more(counting, 0)
        took_s = asyncio.get_running_loop().time() - began
        program.cancel()
        await asyncio.wait({program})
    server.cancel()
    await asyncio.wait({server})
    return took_s


if __name__ == "__main__":
    configure_logging("error", stream=sys.stderr)
    with asyncio.Runner(loop_factory=HurriedLoop) as runner:
        seconds = runner.run(main(sys.argv[1], Path(sys.argv[2]), *sys.argv[3:]))
    sys.stdout.write(json.dumps(seconds))
