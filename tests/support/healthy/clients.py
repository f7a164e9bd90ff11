"""A script that holds connections until its input ends, and prints a line for each that breaks.

Each argument is `tcp/ADDRESS` or `udp/ADDRESS`. The first line is `ready`, once all have had an
answer. A UDP flow breaks if another Pod answers, or if its Pod sees another source address.
"""

import asyncio
import socket
import sys

_CONNECTIONS = 6
"""To each address, so that a router spreads them over its next hops."""
_INTERVAL_S = 1.0
_BROKEN_S = 8.0
_REQUEST = b"GET / HTTP/1.1\r\nHost: lab\r\nConnection: keep-alive\r\n\r\n"


def _say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


async def _ask(connection):
    loop = asyncio.get_running_loop()
    answer = b""
    await loop.sock_sendall(connection, _REQUEST)
    while not answer.endswith(b"}\n"):
        if not (part := await asyncio.wait_for(loop.sock_recv(connection, 4096), _BROKEN_S)):
            raise ConnectionError("closed by the Pod")
        answer += part
    return answer.splitlines()[-1].decode()


async def _hold(target, all_answered, end):
    protocol, address = target.split("/")
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    kind = socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM
    with socket.socket(family, kind) as connection:
        connection.settimeout(0)
        try:
            connecting = asyncio.get_running_loop().sock_connect(connection, (address, 80))
            await asyncio.wait_for(connecting, _BROKEN_S)
            first = await _ask(connection)
            if await all_answered.wait() == 0:
                _say("ready")
            while not end.done():
                await asyncio.sleep(_INTERVAL_S)
                if (answer := await _ask(connection)) != first:
                    _say(f"a flow to {target} changed from {first} to {answer}")
                    return
        except (OSError, asyncio.BrokenBarrierError) as error:
            _say(f"a connection to {target} broke: {error!r}")
            await all_answered.abort()


async def _main(targets):
    end = asyncio.get_running_loop().run_in_executor(None, sys.stdin.read)
    all_answered = asyncio.Barrier(len(targets))
    await asyncio.gather(*(_hold(target, all_answered, end) for target in targets))


if __name__ == "__main__":
    asyncio.run(_main(sys.argv[1:] * _CONNECTIONS))
