"""Which router an interface leads to, and what is reported without one; in virtual time."""

import asyncio
import errno
import os
from dataclasses import replace
from ipaddress import IPv4Address, IPv6Address

import pytest
from tests.fakes.virtual_time import run_virtual

from ferrolb.platform.net import KernelInterface
from ferrolb.platform.netlink import AddressMessage
from ferrolb.speaker.bgp.unnumbered import INTERVAL_S, SILENT_ROUNDS, RouterDiscovery

pytestmark = pytest.mark.rule("B-112")

LINK = KernelInterface(index=2, name="eth1", has_carrier=True, link_local=IPv6Address("fe80::9"))
FIRST, SECOND = IPv6Address("fe80::1"), IPv6Address("fe80::2")


class Cable:
    """Stands for the socket; a pipe carries the senders of advertisements."""

    def __init__(self) -> None:
        self.is_connected = False
        self.is_filtered = False
        self.solicitations = 0
        self.discovery = RouterDiscovery(
            is_connected=lambda _: self.is_connected, changed=lambda: None, open_socket=self.open
        )

    def open(self, _link):
        self._ends = os.pipe()
        return self

    def close(self):
        for end in self._ends:
            os.close(end)

    def fileno(self):
        return self._ends[0]

    def advertise(self):
        if self.is_filtered:
            raise OSError(errno.EPERM, "Operation not permitted")

    def solicit(self):
        self.solicitations += 1

    def read(self):
        return IPv6Address(os.read(self._ends[0], 16))

    async def hear(self, *senders):
        for sender in senders:
            os.write(self._ends[1], sender.packed)
            await asyncio.sleep(0.01)
        await asyncio.sleep(INTERVAL_S)
        return self.discovery.address("eth1")


def run(story, link=LINK):
    async def main():
        cable = Cable()
        async with asyncio.TaskGroup() as group:
            cable.discovery.follow({"eth1": link}, group)
            await asyncio.sleep(1)
            await story(cable)
            cable.discovery.follow({}, group)

    run_virtual(main())


def test_another_router_is_used_only_while_there_is_no_connection():
    async def story(cable):
        assert await cable.hear(FIRST, SECOND) == FIRST
        cable.is_connected, before = True, cable.solicitations
        assert await cable.hear(SECOND) == FIRST
        assert cable.solicitations == before
        cable.is_connected = False
        assert await cable.hear(SECOND) == SECOND

    run(story)


def test_silence_and_errors_are_reported_and_the_search_continues():
    async def story(cable):
        assert cable.discovery.problem("eth1") == ""
        await asyncio.sleep(SILENT_ROUNDS * INTERVAL_S)
        assert "receives no router advertisement" in cable.discovery.problem("eth1")
        cable.is_filtered = True
        await asyncio.sleep(INTERVAL_S)
        assert cable.discovery.problem("eth1").endswith("Operation not permitted")
        cable.is_filtered = False
        await asyncio.sleep(INTERVAL_S)
        assert await cable.hear(FIRST) == FIRST

    run(story)


def numbered(address, length, link=LINK):
    own = AddressMessage(index=2, address=IPv4Address(address), prefix_length=length)
    return replace(link, assigned=(own,))


def test_the_ipv4_address_is_tried_after_the_link_local_one():
    async def story(cable):
        assert cable.discovery.addresses("eth1") == ()
        await asyncio.sleep(INTERVAL_S)
        assert cable.discovery.addresses("eth1") == (IPv4Address("10.0.0.0"),)
        await cable.hear(FIRST)
        assert cable.discovery.addresses("eth1") == (FIRST, IPv4Address("10.0.0.0"))

    run(story, numbered("10.0.0.1", 31))


@pytest.mark.parametrize(
    ("own", "length", "others"),
    [(4, 31, [5]), (5, 30, [6]), (6, 30, [5]), (4, 30, []), (5, 29, [])],
)
def test_without_ipv6_the_other_end_of_a_subnet_of_two_is_tried_at_once(own, length, others):
    async def story(cable):
        assert [one.packed[-1] for one in cable.discovery.addresses("eth1")] == others

    run(story, numbered(f"10.0.0.{own}", length, replace(LINK, link_local=None)))


def test_an_interface_without_ipv6_is_reported():
    async def story(cable):
        assert cable.discovery.problem("eth1") == 'interface "eth1" has no IPv6 link-local address'

    run(story, replace(LINK, link_local=None))
