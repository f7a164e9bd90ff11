"""Keeps code in memory away from the host's network, also where a fake is missing.

Python reports each socket, process and file to audit hooks before it asks the kernel, whichever
module wants it. So the guard needs no list of modules.
"""

import socket
import sys
import threading
from contextlib import contextmanager

_ON_A_SOCKET = {f"socket.{call}" for call in ("bind", "connect", "sendmsg", "sendto")}
_WATCHED = {
    *_ON_A_SOCKET,
    *(f"socket.get{what}" for what in ("addrinfo", "hostbyaddr", "hostbyname", "nameinfo")),
    *(f"os.{call}" for call in ("exec", "fork", "forkpty", "posix_spawn", "system")),
    "socket.__new__",
    "subprocess.Popen",
    "_posixsubprocess.fork_exec",
    "_thread.start_joinable_thread",
    "_thread.start_new_thread",
    "open",
}
_NETWORK_FILES = ("/proc/net/", "/proc/sys/net/", "/sys/class/net/")


class HostTouchedError(AssertionError):
    """It is no `OSError`, which a program would take for the kernel's answer."""


class _Guard(threading.local):
    refusals = None
    """None in a thread that may touch the host."""


_GUARD = _Guard()


@contextmanager
def host_off_limits():
    """Refuse sockets, processes and new threads. Raise at the end even if a refusal was caught."""
    outer = _GUARD.refusals
    refusals = _GUARD.refusals = []
    try:
        yield
    finally:
        _GUARD.refusals = outer
    if refusals:
        raise refusals[0]


def _audit(event, arguments):
    if event in _WATCHED and _GUARD.refusals is not None and _is_refused(event, arguments):
        shown = [one for one in arguments if isinstance(one, (str, int, tuple, list))]
        error = HostTouchedError(f"code in memory has asked the host for {event} {shown}")
        _GUARD.refusals.append(error)
        raise error


def _is_refused(event, arguments):
    """Unix sockets reach no network, and every event loop has a pair of them."""
    if event == "open":
        return str(arguments[0]).startswith(_NETWORK_FILES)
    if event == "socket.__new__":
        return arguments[1] != socket.AF_UNIX
    return event not in _ON_A_SOCKET or arguments[0].family != socket.AF_UNIX


sys.addaudithook(_audit)
