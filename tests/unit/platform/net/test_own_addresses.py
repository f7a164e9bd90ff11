"""Whether a node's kernel answers for an address, by where the address is and by `arp_ignore`."""

from ipaddress import ip_address

import pytest

from ferrolb.model import MacAddress
from ferrolb.platform.net import KernelInterface, answered_by_kernel
from ferrolb.protocols.arp_ndp import Interface

MAC = MacAddress(bytes.fromhex("020000000001"))
IPV4, IPV6 = ip_address("192.0.2.1"), ip_address("2001:db8::1")
ETH0 = Interface(index=2, name="eth0", mac=MAC, link_local=None, has_arp=True, has_ndp=True)


def answered(link: KernelInterface, *, arp_ignore: int = 0) -> dict[str, str]:
    found = answered_by_kernel({link.index: link}, {2: ETH0}, arp_ignore=lambda _: arp_ignore)
    return {str(ip): name for ip, name in found.items()}


def test_address_of_the_interface_that_clients_ask_on_is_answered_for():
    link = KernelInterface(index=2, name="eth0", addresses=(IPV4, IPV6))
    for arp_ignore in (0, 1, 2):
        assert answered(link, arp_ignore=arp_ignore) == {str(IPV4): "eth0", str(IPV6): "eth0"}
    assert answered(link, arp_ignore=8) == {str(IPV6): "eth0"}


@pytest.mark.parametrize("name", ["lo", "br0", "kube-ipvs0"])
def test_address_of_another_interface_only_without_strict_arp_and_never_for_ipv6(name):
    """Whether that one is up does not matter: kube-proxy's is down."""
    link = KernelInterface(index=7, name=name, addresses=(IPV4, IPV6))
    assert answered(link) == {str(IPV4): name}
    for strict in (1, 2, 8):
        assert answered(link, arp_ignore=strict) == {}
