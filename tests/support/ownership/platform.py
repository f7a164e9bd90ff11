"""What the speaker's code gets in a story instead of sockets, logs and metrics."""

import asyncio
import random
import sys
from contextlib import ExitStack
from functools import cache

from tests.fakes.host_guard import host_off_limits
from tests.fakes.memory_platform import modules_of_programs
from tests.support.ownership.nodes import WAY_S

from ferrolb.platform.net import KUBELET_PORT

CONNECT_S = 0.3
"""The default time limit of `is_listening`."""


class Ignoring:
    """Takes any call, and does nothing."""

    def __getattr__(self, _name):
        return _nothing


def _nothing(*_, **__):
    pass


class _Logger(Ignoring):
    def error(self, _message, exc_info=None, **_):
        if exc_info:
            raise exc_info


def _process():
    return asyncio.get_running_loop().process


class Echoes:
    def __init__(self, opened):
        self.sockets, self.on_readable = {}, None
        self._process, self._replies = _process(), []
        opened(self)

    def send(self, ip):
        process, world = self._process, self._process.world
        if (target := world.target_at(process.node, ip)) and world.echo(process.node, target):
            world.after(2 * WAY_S, self._arrive, ip)

    def _arrive(self, ip):
        self._replies.append(ip)
        self._process.call(self.on_readable)

    def take_replies(self):
        replies, self._replies = self._replies, []
        return replies

    close = _nothing


async def is_listening(ip, port, *, limit_s=CONNECT_S, needs_reset=False):
    process = _process()
    target = process.world.target_at(process.node, ip)
    service = "kubelet" if port == KUBELET_PORT else "tcp"
    is_open = target and process.world.connect(
        process.node, target, service, needs_reset=needs_reset
    )
    await asyncio.sleep(limit_s if is_open is None else 2 * WAY_S)
    return is_open


def _addresses_of(mac):
    return _process().world.addresses_at(mac)


_IGNORING, _LOGGER = Ignoring(), _Logger()

_FAKES = {
    "Echoes": Echoes,
    "Members": lambda _client, _options, _gossip, callbacks: _process().join(callbacks),
    "NeedlessMoves": _nothing,
    "addresses_of": _addresses_of,
    "announced_service_from": lambda service: service,
    "answering_loop": asyncio.get_running_loop,
    "gateways_by_version": lambda: dict(zip((4,), _process().gateways.values(), strict=False)),
    "get_logger": lambda **_: _LOGGER,
    "is_listening": is_listening,
    "subject_of": _nothing,
    **dict.fromkeys(
        ("CrashMetrics", "TakeoverTimes", "follow_stand_ins"),
        lambda *_, **__: _IGNORING,
    ),
}
"""By name, for whichever module of the speaker imports it from outside `decisions`."""

_DRIVERS = ("ferrolb.platform.kube.watch.queue", "ferrolb.platform.net.echo_driver")


@cache
def _imports():
    speaker = (each for each in modules_of_programs() if ".speaker." in each.__name__)
    return [
        (module, name, fake)
        for module in (*speaker, *(sys.modules[path] for path in _DRIVERS))
        for name, fake in _FAKES.items()
        if hasattr(module, name) and ".decisions." not in getattr(module, name).__module__
    ]


class Platform:
    """Puts the fakes in place while a world runs."""

    def __init__(self, chance):
        self._fakes = (*_imports(), (random, "SystemRandom", lambda: chance))
        self._undo = ExitStack()
        self.is_in_place = False

    def __enter__(self):
        assert not self.is_in_place
        self.is_in_place = True
        self._undo.enter_context(host_off_limits())
        for module, name, fake in self._fakes:
            self._undo.callback(setattr, module, name, getattr(module, name))
            setattr(module, name, fake)

    def __exit__(self, *exception):
        self.is_in_place = False
        self._undo.__exit__(*exception)
