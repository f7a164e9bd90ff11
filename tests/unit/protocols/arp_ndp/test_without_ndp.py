"""For which IPv6 addresses an interface without a link-local address counts as failed."""

from ipaddress import ip_network

import pytest
from tests.support.frames import mac_of

from ferrolb.decisions.election import MARK, Report, read_report, with_report
from ferrolb.protocols.arp_ndp import Interface, Reach

LAN4, LAN6, OTHER4 = "192.0.2.0/24", "2001:db8::/64", "10.0.0.0/24"


def card(index, *subnets, has_ndp):
    networks = frozenset(map(ip_network, subnets))
    known = {"mac": mac_of(index), "link_local": None, "has_arp": True, "subnets": networks}
    return Interface(index=index, name=f"eth{index}", has_ndp=has_ndp, **known)


@pytest.mark.parametrize(
    ("able", "unable", "pools", "failed"),
    [
        pytest.param([], [LAN4], [LAN6], ["::/0"], id="only a Pod's interface has IPv6"),
        pytest.param([], [LAN4], [LAN4], [], id="no pool has IPv6"),
        pytest.param([OTHER4], [LAN6], [LAN6], [LAN6], id="a duplicate link-local address"),
        pytest.param([OTHER4], [LAN4], [LAN4, LAN6], ["::/0"], id="off on the serving card"),
        pytest.param([LAN4], [OTHER4], [LAN4, LAN6], [], id="off on another card"),
        pytest.param([LAN6], [LAN4], [LAN4, LAN6], [], id="a card for each family"),
    ],
)
def test_what_the_other_speakers_are_told(able, unable, pools, failed):
    reach, cards = Reach(), [card(0, *able, has_ndp=True), card(1, *unable, has_ndp=False)]
    reach.follow(cards, down={}, existing={"eth0", "eth1"})
    found = reach.failed(
        lambda net: any(
            net.overlaps(ip_network(pool)) for pool in pools if (":" in pool) == (net.version == 6)
        )
    )
    told = read_report(with_report(MARK, Report(failed=found))).failed
    assert [str(net) for each in told if each.lacks_ndp for net in each.networks] == failed
