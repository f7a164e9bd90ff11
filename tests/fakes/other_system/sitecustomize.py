"""Makes this Python look like that of macOS or Windows: `IMITATED_SYSTEM=darwin` or `win32`.

With this folder in PYTHONPATH, Python runs it at start, in child processes too. The standard
library is loaded first and keeps what it needs to run on Linux; what is imported later misses the
names that the other system lacks. Paths, terminals and the event loop remain those of Linux.
"""

import asyncio
import builtins
import importlib
import os
import re
import sys
import types

_SYSTEM = os.environ["IMITATED_SYSTEM"]

_ONLY_LINUX = {
    "os": "memfd_create MFD_.* pidfd_open P_PIDFD eventfd.* EFD_.* timerfd_.* pipe2 getrandom"
    " splice setns unshare CLONE_.* sched_[gs]etaffinity O_PATH O_TMPFILE O_DIRECT .*xattr",
    "select": "epoll EPOLL.*",
    "signal": "pidfd_send_signal SIGRT.* SIGPWR sigwaitinfo sigtimedwait",
    "socket": "AF_PACKET PF_PACKET PACKET_.* ETH_P_.* AF_NETLINK NETLINK_.* SOCK_NONBLOCK"
    " SOCK_CLOEXEC SO_BINDTO.* SO_MARK SO_PRIORITY SO_PASSCRED SO_PEERCRED SCM_CREDENTIALS"
    " IP_TRANSPARENT MSG_ERRQUEUE MSG_MORE TCP_USER_TIMEOUT TCP_MD5SIG.* TCP_CORK TCP_INFO",
    "time": "CLOCK_BOOTTIME CLOCK_TAI",
}

_LACKING = {
    "darwin": {"socket": "TCP_KEEPIDLE"},
    "win32": {
        "os": "fork.* register_at_fork killpg nice [gs]etpriority [gs]ete?[ug]id [gs]etpg.*"
        " [gs]etsid uname chown fchown mkfifo openpty wait wait[34] waitid WNOHANG"
        " sysconf O_CLOEXEC O_NONBLOCK O_DIRECTORY O_NOFOLLOW O_NOCTTY [gs]et_blocking",
        "select": "poll POLL.* PIPE_BUF",
        "signal": "SIG(KILL|HUP|QUIT|PIPE|ALRM|CHLD|STOP|CONT|USR.|WINCH) alarm pthread_.*",
        "socket": "AF_UNIX CMSG_.* SCM_RIGHTS MSG_DONTWAIT MSG_NOSIGNAL SO_REUSEPORT",
        "time": "CLOCK_.* clock_.* tzset",
    },
}[_SYSTEM]

for _name in (
    *("concurrent.futures.thread", "ctypes", "getpass", "logging.handlers", "pathlib", "shutil"),
    *("multiprocessing.connection", "multiprocessing.popen_spawn_posix", "socketserver", "ssl"),
    *("multiprocessing.resource_tracker", "tempfile", "uuid", "webbrowser"),
):
    importlib.import_module(_name)

for _name, _words in _ONLY_LINUX.items():
    _pattern = re.compile("|".join(f"{_words} {_LACKING.get(_name, '')}".split()))
    _names = vars(importlib.import_module(_name))
    sys.modules[_name] = types.ModuleType(_name)
    vars(sys.modules[_name]).update({k: v for k, v in _names.items() if not _pattern.fullmatch(k)})


class _Sys:
    """`sys` for FerroLB alone: libraries would load the other system's DLLs."""

    platform = _SYSTEM

    def __getattr__(self, name):
        return getattr(sys, name)


def _import(name, importer=None, *rest, usual=builtins.__import__, **more):
    if name == "sys" and (importer or {}).get("__name__", "").startswith("ferrolb"):
        return _Sys()
    return usual(name, importer, *rest, **more)


builtins.__import__ = _import


def _not_implemented(*_):
    raise NotImplementedError


if _SYSTEM == "win32":
    sys.modules.update(dict.fromkeys(("fcntl", "grp", "pty", "pwd", "resource", "termios", "tty")))
    sys.modules["multiprocessing"].set_start_method("spawn")
    del sys.modules["multiprocessing"].context._concrete_contexts["fork"]
    for _name in ("add_signal_handler", "add_reader", "add_writer"):
        setattr(asyncio.SelectorEventLoop, _name, _not_implemented)
