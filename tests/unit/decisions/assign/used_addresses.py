"""Tells the engine that other hosts use some addresses."""

from ipaddress import ip_address

from tests.support.world import World

from ferrolb.model import MacAddress

PRINTER = MacAddress(b"\x02\0\0\0\0\xbb")
FIRST, SECOND = "10.0.0.0", "10.0.0.1"


def report(w: World, ip: str = FIRST, mac: MacAddress | None = PRINTER) -> World:
    w.queue |= w.engine.set_host(ip_address(ip), mac)
    return w
