"""A speaker that cannot open a packet socket: what `/readyz` says, before, meanwhile and after.

Runs in a namespace of `tests.support.netns`, with an API server beside it in the same process. The
socket is missing because the process may not open one when an interface comes up. Prints the
answers, each a status and a text, and the ConfigurationState. `excludel2.yaml` is in the folder
given.
"""

import asyncio
import ctypes
import fcntl
import json
import socket
import struct
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from ferrolb.model import NodeName
from ferrolb.platform.kube import CONFIGURATION_STATES, NotFoundError, connect, parse_object
from ferrolb.platform.net import AnsweringLoop
from ferrolb.platform.telemetry import configure_logging
from ferrolb.sandbox.devserver import DevServerOptions, Endpoint, serve
from ferrolb.speaker import SpeakerOptions, run_speaker

NAMESPACE = "metallb-system"
STATE = CONFIGURATION_STATES.path(NAMESPACE, "speaker-node-a")
LATE = "late0"
SIOCSIFFLAGS = 0x8914
IFF_UP = 1
CAPABILITY_VERSION = 0x20080522
CAP_NET_RAW = 1 << 13
REQUEST = b"GET /readyz HTTP/1.1\r\nHost: speaker\r\n\r\n"


def may_send_packets(*, is_allowed: bool) -> None:
    """Give up the capability for packet sockets, or take it back."""
    libc = ctypes.CDLL(None, use_errno=True)
    header = struct.pack("Ii", CAPABILITY_VERSION, 0)
    sets = (ctypes.c_uint32 * 6)()  # effective, permitted, inheritable; twice 32 bits
    assert libc.capget(header, sets) == 0
    sets[0] = sets[0] | CAP_NET_RAW if is_allowed else sets[0] & ~CAP_NET_RAW
    assert libc.capset(header, sets) == 0


class Probe:
    """One connection to the probes, kept for all questions."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    async def ask(self) -> tuple[int, str]:
        self._writer.write(REQUEST)
        head = (await self._reader.readuntil(b"\r\n\r\n")).decode().lower()
        length = int(head.partition("content-length: ")[2].partition("\r")[0])
        return int(head.split()[1]), (await self._reader.readexactly(length)).decode()

    async def until(self, status: int) -> tuple[int, str]:
        async with asyncio.timeout(60):
            while True:
                answer = await self.ask()
                if answer[0] == status:
                    return answer
                await asyncio.sleep(0.1)


async def connect_probe(port: int) -> Probe:
    async with asyncio.timeout(60):
        while True:
            with suppress(ConnectionRefusedError):
                return Probe(*await asyncio.open_connection("127.0.0.1", port))
            await asyncio.sleep(0.1)


async def configuration_state(kubeconfig: Path) -> Any:
    """Return the speaker's object once it has a status."""
    async with connect(kubeconfig) as client, asyncio.timeout(60):
        while True:
            with suppress(NotFoundError):
                found = parse_object(await client.get(STATE))
                if "status" in found:
                    return found["status"]
            await asyncio.sleep(0.1)


async def main(folder: Path) -> dict[str, Any]:
    found: asyncio.Future[Endpoint] = asyncio.get_running_loop().create_future()
    kubeconfig = folder / "kubeconfig"
    api = DevServerOptions(kubeconfig=kubeconfig)
    server = asyncio.create_task(serve(api, ready=found.set_result))
    await found
    options = SpeakerOptions(
        kubeconfig=kubeconfig,
        namespace=NAMESPACE,
        node_name=NodeName("node-a"),
        port=0,
        exclude_file=folder / "excludel2.yaml",
    )
    speaker = asyncio.create_task(run_speaker(options))
    probe = await connect_probe(options.health_probe_port)
    answers = [await probe.until(200)]

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        may_send_packets(is_allowed=False)
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH14x", LATE.encode(), IFF_UP))
        answers.append(await probe.until(503))
        may_send_packets(is_allowed=True)
    answers.append(await probe.until(200))
    state = await configuration_state(kubeconfig)

    for task in (speaker, server):
        task.cancel()
        await asyncio.wait({task})
    return {"answers": answers, "state": state}


if __name__ == "__main__":
    configure_logging("error", stream=sys.stderr)
    for words in (f"add {LATE} type veth peer name other", "set other up"):
        subprocess.run(["ip", "link", *words.split()], check=True)
    with asyncio.Runner(loop_factory=AnsweringLoop) as runner:
        sys.stdout.write(json.dumps(runner.run(main(Path(sys.argv[1])))))
