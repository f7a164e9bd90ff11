"""What the speaker makes of the reports of its BFD process."""

import asyncio
from dataclasses import dataclass, field
from ipaddress import ip_address

import pytest
from tests.fakes.virtual_time import run_virtual

from ferrolb.model import BfdProfile, BgpPeer
from ferrolb.platform.net import MAX_BFD_SESSIONS, BfdPath, BfdReport, BfdStatus
from ferrolb.platform.telemetry import follow_bfd, new_registry, render
from ferrolb.protocols.bgp import Cease
from ferrolb.speaker.bgp.bfd import SETTLE_S, Bfd
from ferrolb.speaker.bgp.record import SessionRecord

ADMIN_DOWN_S = 0.3


@dataclass(eq=False)
class FakeRouter:
    peer: BgpPeer
    address: object
    record: SessionRecord = field(default_factory=lambda: SessionRecord(10, session=object()))
    resets: list = field(default_factory=list)

    def reset(self, subcode):
        self.resets.append(subcode)


def router(name="a", address="192.0.2.1", **fields):
    peer = BgpPeer(name=name, my_asn=1, peer_asn=2, bfd_profile="p", **fields)
    return FakeRouter(peer, ip_address(address))


def watching(*routers):
    bfd = Bfd(faults_changed=lambda: None)
    bfd.watch(routers, [BfdProfile(name="p")])
    return bfd


@pytest.mark.parametrize(("after", "resets"), [(None, []), (9, []), (11, [Cease.BFD_DOWN])])
def test_a_failure_resets_only_the_bgp_sessions_that_it_has_watched(after, resets):
    routers = router(), router("b", port=1790), router("c", "192.0.2.2")
    report = BfdReport(path=BfdPath(address="192.0.2.1"), status=BfdStatus(), failed_after=after)
    watching(*routers)._on_reports([report])
    assert [one.resets for one in routers] == [resets, resets, []]


def test_a_stopping_speaker_waits_until_a_late_process_has_sent_admin_down():
    def reports(state):
        return [BfdReport(path=BfdPath(address="192.0.2.1"), status=BfdStatus(state=state))]

    async def story():
        bfd = watching(router())
        bfd._on_reports(reports("Up"))
        stopping = asyncio.create_task(bfd.shut_down())
        await asyncio.sleep(1)
        assert not stopping.done()
        bfd._on_reports(reports("AdminDown"))
        await asyncio.wait_for(stopping, 2 * ADMIN_DOWN_S)  # the router never confirms it

    run_virtual(story())


def test_bfd_that_stays_down_during_a_bgp_session_is_a_fault_with_its_reason():
    one = router()
    now = one.record.since
    bfd = Bfd(faults_changed=lambda: None, now=lambda: now)
    bfd.watch([one], [BfdProfile(name="p")])

    def faults(state):
        status = BfdStatus(state=state, remark="no packets")
        bfd._on_reports([BfdReport(path=BfdPath(address="192.0.2.1"), status=status)])
        return bfd.faults

    assert faults("Down") == {}
    now += SETTLE_S
    assert faults("Down") == {"a": "it stays down: no packets"}
    assert faults("Up") == faults("Down") == {}
    one.record.down(now=now)
    now += SETTLE_S
    assert faults("Down") == {}, "the BGP session's failure is the cause then"


def test_sessions_beyond_the_limit_are_reported():
    bfd = watching(*(router(f"{n:03}", f"192.0.2.{n}") for n in range(MAX_BFD_SESSIONS + 1)))
    assert bfd.faults == {"128": "a node can have at most 128 BFD sessions"}


def test_metrics_name_the_interface_of_an_unnumbered_peer_and_quote_it():
    registry = new_registry()
    follow_bfd(registry, watching(router("a", "fe80::1", interface='e"0', vrf="red")).samples)
    assert rb'metallb_bfd_session_up{peer="e\"0",vrf="red"} 0.0' in render(registry)[0]
