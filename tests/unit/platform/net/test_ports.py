"""The test whether a TCP port is open."""

import asyncio
import socket
from ipaddress import ip_address

from ferrolb.platform.net import is_listening


def test_a_program_that_accepts_nothing_stays_open_and_a_closed_port_refuses():
    """Whole connections would fill its queue, and then its kernel would be silent."""

    def ask():
        return asyncio.run(is_listening(ip_address("127.0.0.1"), port))

    with socket.create_server(("127.0.0.1", 0), backlog=4) as server:
        port = server.getsockname()[1]
        assert [ask() for _ in range(20)] == [True] * 20
    assert ask() is False
