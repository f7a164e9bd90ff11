"""The control socket as a client meets it that was waiting for its file."""

import asyncio
import socket
from pathlib import Path

import pytest

from ferrolb.sandbox.lab.supervising.control_server import ControlServer

pytestmark = pytest.mark.anyio


def ask_when_there(path: Path) -> bytes:
    while not path.exists():
        pass
    with socket.socket(socket.AF_UNIX) as client:
        try:
            client.connect(str(path))
        except ConnectionRefusedError:
            return b"refused"
        client.sendall(b"what?\n")
        return client.makefile("rb").readline()


async def answer_of(path: Path) -> bytes:
    server = ControlServer()
    answer = asyncio.create_task(asyncio.to_thread(ask_when_there, path))
    await asyncio.sleep(0)
    await server.open(path)
    try:
        return await answer
    finally:
        server.close()
        await asyncio.sleep(0)


async def test_who_sees_the_socket_is_answered(tmp_path):
    answers = {await answer_of(tmp_path / str(number)) for number in range(300)}
    assert len(answers) == 1
    assert b"error" in answers.pop()
