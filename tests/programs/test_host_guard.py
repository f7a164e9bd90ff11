"""A program in memory cannot reach the host's network, even if a fake is missing."""

import asyncio
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from threading import Thread

import pytest
from tests.fakes.host_guard import HostTouchedError
from tests.fakes.virtual_time import run_virtual

WAYS = {
    "netlink": lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW).close(),
    "udp": lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM).close(),
    "name": lambda: socket.getaddrinfo("localhost", 80),
    "process": lambda: subprocess.run([sys.executable, "-V"], check=True),
    "thread": lambda: Thread().start(),
    "sysctl": Path("/proc/sys/net/ipv4/ip_forward").read_text,
}


@pytest.mark.parametrize("touch", WAYS.values(), ids=list(WAYS))
def test_the_host_is_refused(touch):
    with pytest.raises(HostTouchedError):
        run_virtual(asyncio.to_thread(touch))


def test_a_program_cannot_hide_a_refusal():
    async def program():
        with suppress(Exception):
            WAYS["udp"]()

    with pytest.raises(HostTouchedError):
        run_virtual(program())


def test_a_socket_from_before_is_refused_too():
    async def program():
        sock.bind(("127.0.0.1", 0))

    with socket.socket() as sock:
        with pytest.raises(HostTouchedError):
            run_virtual(program())
        assert sock.getsockname()[1] == 0
        sock.bind(("127.0.0.1", 0))
