"""A controller at rest behind a balancer that cuts silent connections, in hurried time.

`FOLDER VERSION SILENCE SECONDS` prints how many lists and watches it asks for in so many seconds,
of a server that speaks this version of HTTP.
"""

import asyncio
import json
import ssl
import sys
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import httpx2
from http2_front import Http2Front
from returning_api import HurriedLoop, run_program

from ferrolb.platform.pki import make_authority, make_server_pair, server_context, write_kubeconfig
from ferrolb.platform.telemetry import configure_logging
from ferrolb.sandbox.devserver import DevServerOptions, Endpoint, serve


class CuttingRelay:
    """Passes bytes on, until there are none for `silence_s` in either direction."""

    def __init__(self, target: int, silence_s: float) -> None:
        self._target = target
        self._silence_s = silence_s

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._target)
        with suppress(TimeoutError):
            async with asyncio.timeout(self._silence_s) as limit:
                await asyncio.gather(
                    self._copy(reader, far_writer, limit), self._copy(far_reader, writer, limit)
                )
        for each in (writer, far_writer):
            each.transport.abort()

    async def _copy(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, limit: asyncio.Timeout
    ) -> None:
        with suppress(OSError):
            while data := await reader.read(65_536):
                limit.reschedule(asyncio.get_running_loop().time() + self._silence_s)
                writer.write(data)
                await writer.drain()
        writer.close()


def front_of(endpoint: Endpoint) -> tuple[Http2Front, Endpoint]:
    """An HTTP/2 server before a server, and how it is reached."""
    now = datetime.now(UTC)
    authority = make_authority(now=now)
    context = server_context(make_server_pair(authority, [endpoint.host], now=now))
    behind = ssl.create_default_context(cadata=endpoint.ca_pem)
    front = Http2Front(endpoint.port, context, target_tls=behind)
    return front, replace(endpoint, ca_pem=authority.certificate_pem.decode())


async def main(folder: Path, version: str, silence_s: float, seconds: float) -> dict[str, int]:
    found: asyncio.Future[Endpoint] = asyncio.get_running_loop().create_future()
    options = DevServerOptions(kubeconfig=None, has_faults=True)
    server = asyncio.create_task(serve(options, ready=found.set_result))
    endpoint = await found
    async with AsyncExitStack() as stack:
        entry = endpoint
        if version == "2":
            front, entry = front_of(endpoint)
            await stack.enter_async_context(front)
            entry = replace(entry, port=front.port)
        relay = CuttingRelay(entry.port, silence_s)
        listener = await asyncio.start_server(relay.connect, "127.0.0.1")
        port = listener.sockets[0].getsockname()[1]
        kubeconfig = folder / "kubeconfig"
        write_kubeconfig(
            replace(entry, url=f"https://127.0.0.1:{port}", port=port, kubeconfig=kubeconfig)
        )
        counted = await count(endpoint, kubeconfig, seconds)
        listener.close()
    server.cancel()
    await asyncio.wait({server})
    return counted


async def count(endpoint: Endpoint, kubeconfig: Path, seconds: float) -> dict[str, int]:
    """Run a controller, and count what it asks for once it is at rest."""
    async with httpx2.AsyncClient(
        base_url=endpoint.url,
        headers={"Authorization": f"Bearer {endpoint.token}"},
        verify=ssl.create_default_context(cadata=endpoint.ca_pem),
        trust_env=False,
    ) as http:

        async def add_rule(verb: str) -> str:
            rule: dict[str, Any] = {
                "match": {"userAgentPrefix": "ferrolb", "verbs": [verb]},
                "action": {"type": "Delay", "seconds": 0.001},
            }
            return str((await http.post("/ferrolb/faults", json=rule)).json()["id"])

        program = asyncio.create_task(run_program("controller", kubeconfig))
        await asyncio.sleep(5.0)
        rules = {verb: await add_rule(verb) for verb in ("list", "watch")}
        await asyncio.sleep(seconds)
        counted = {
            verb: int((await http.get(f"/ferrolb/faults/{rule}")).json()["acted"])
            for verb, rule in rules.items()
        }
        program.cancel()
        await asyncio.wait({program})
    return counted


if __name__ == "__main__":
    configure_logging("error", stream=sys.stderr)
    with asyncio.Runner(loop_factory=HurriedLoop) as runner:
        limits = [float(text) for text in sys.argv[3:]]
        counted = runner.run(main(Path(sys.argv[1]), sys.argv[2], *limits))
    sys.stdout.write(json.dumps(counted))
