"""A reserved port is kept from other sockets until its server starts."""

import socket

import pytest

from ferrolb.platform.runtime import bind_socket
from ferrolb.sandbox.lab.ports import reserve_port


def test_a_server_that_asks_for_any_port_never_gets_a_reserved_one():
    reserved = {reserve_port() for _ in range(20)}
    for _ in range(5000):  # without the reservation, about 14 of them collide
        with socket.create_server(("127.0.0.1", 0)) as other:
            assert other.getsockname()[1] not in reserved


@pytest.mark.parametrize("host", ["", "127.0.0.1"])
def test_a_reserved_port_refuses_connections_until_its_server_listens(host):
    port = reserve_port()
    for _ in range(2):
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", port))
        with bind_socket(host, port):
            socket.create_connection(("127.0.0.1", port)).close()
