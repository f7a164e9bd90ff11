"""Adds to `memory_network` what fast failover needs: every frame and its answer is carried."""

import asyncio
from functools import partial
from types import SimpleNamespace

from tests.fakes.memory_network import HOST, Frames, Membership, replace_sockets

from ferrolb.platform.net.frames import _Reader
from ferrolb.platform.net.packet import SendResult
from ferrolb.protocols.gossip import UserMessage

DELAY_S = 0.0002


class SegmentFrames(Frames):
    """The interfaces with one index are one segment."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self._network, self._number = HOST.get()

    def set_interfaces(self, interfaces):
        self._interfaces = interfaces
        super().set_interfaces(interfaces)

    def notice_stalls(self):
        pass

    def _send(self, questions):
        for one in questions:
            self._carry(one.index, one.frame)

    def _serve(self):
        self._is_woken, loop = False, asyncio.get_running_loop()
        self._send(self._announcer.frames_to_send(now=loop.time()))
        if self._timer is not None:
            self._timer.cancel()
        if (deadline := self._announcer.next_deadline()) is not None:
            self._timer = loop.call_at(deadline + 0.001, self._serve)

    def _carry(self, index, frame):
        if self._network.frames.get(self._number) is self:
            for other in self._network.frames.values():
                if other is not self and index in other._interfaces:
                    asyncio.get_running_loop().call_later(DELAY_S, other._read, index, bytes(frame))
        return SendResult.SENT

    def _read(self, index, frame):
        if not (frame[0] & 1 or frame[:6] == self._interfaces[index].mac):
            return
        waiting = [frame]

        def recv(_):
            if not waiting:
                raise BlockingIOError
            return waiting.pop()

        send = partial(self._carry, index)
        sock = SimpleNamespace(index=index, sock=SimpleNamespace(recv=recv), send=send)
        clock = asyncio.get_running_loop().time
        _Reader(sock, self._announcer, self._observer, self.wake, clock=clock).on_readable()


class FastMembership(Membership):
    """Nobody is ever suspected: a speaker says goodbye."""

    lifelines = ()

    def ping(self, *_, **__):
        pass

    keep_lifelines = ping

    def send_user_by_tcp(self, address, data, *, now):
        self.send_user(address, data)

    def send_user(self, address, data):
        message = UserMessage(self.address, data)
        for driver in self.drivers:
            if driver.membership.address == address:
                asyncio.get_running_loop().call_later(DELAY_S, driver.on_event, message)


def replace_sockets_with_segment(monkeypatch):
    replace_sockets(monkeypatch)
    monkeypatch.setattr("ferrolb.speaker.interfaces.component.FrameDriver", SegmentFrames)
    monkeypatch.setattr("ferrolb.speaker.members.membership.Membership", FastMembership)
