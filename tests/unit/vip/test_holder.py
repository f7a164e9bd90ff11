"""The decision of a single node; `tests/simulation/test_vip.py` has several, with one family."""

from ipaddress import ip_address, ip_interface
from random import Random

from ferrolb.decisions.election import PROTOCOL
from ferrolb.decisions.liveness import Speaker
from ferrolb.protocols.records import NodeInterface
from ferrolb.vip.holder import Holder


def test_a_restart_keeps_both_families_although_no_peer_has_a_record_of_them():
    both = (ip_address("192.0.2.10"), ip_address("2001:db8::10"))
    own = (ip_interface("192.0.2.11/24"), ip_interface("2001:db8::11/64"))
    holder = Holder(
        "n1",
        both,
        inherited=both,
        is_routed=False,
        failover_s=0.3,
        lifetime_s=15,
        chance=Random(0).random,
        node_at=lambda _: None,
        now=0,
    )
    holder.machine.set_interfaces(
        [NodeInterface(name="eth0", mac=b"\2\0\0\0\0\1", addresses=own)], {}, now=0
    )
    holder.on_members({"n1": Speaker(PROTOCOL)}, now=0)
    holder.machine.on_joined(now=0)
    for step in range(300):
        holder.take_actions(now=step / 100)
        assert holder.held == both
    assert holder.has_started
