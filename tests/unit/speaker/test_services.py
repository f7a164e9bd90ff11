"""What a pass over a Service hands to the wire, and what it reports to users."""

import asyncio
from dataclasses import replace
from ipaddress import ip_address
from math import inf
from typing import cast

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.support.announcing import ad
from tests.support.announcing_speaker import IP, KEY, NODE, OTHER_IP, AnnouncingSpeaker, view
from tests.support.config_objects import pool_object
from tests.support.frames import interface_of

from ferrolb.decisions.announce import ReplacedConfig
from ferrolb.decisions.config import (
    AcceptedAdvertisements,
    AdvertisementObjects,
    parse_advertisements,
)
from ferrolb.decisions.failover.steps import FORBIDDEN_S, YIELD_S
from ferrolb.model import (
    ADVERTISEMENT_HOLD_S,
    EXCLUDE_LABEL,
    InterfaceRule,
    MacAddress,
    Node,
    NodeName,
    ServiceKey,
)
from ferrolb.platform.kube import (
    SERVICES,
    ApiClient,
    QueueDriver,
    Reflector,
    RequeueAfter,
    UnreachableError,
    decode_announced_service,
)
from ferrolb.protocols.arp_ndp import ArpPacket, Interface, Reply, encode_arp
from ferrolb.speaker.layer2.services import Announced
from ferrolb.speaker.lifecycle import Input


@pytest.fixture
def speaker():
    return AnnouncingSpeaker()


def test_first_announcement_is_told_once(speaker):
    speaker.run()
    assert speaker.announcer.addresses == {IP: 1}
    assert speaker.passes.announced == {
        KEY: Announced(addresses=(IP,), interfaces=InterfaceRule(), uid="u-web")
    }
    assert speaker.recorder.messages == ['announcing from node "n1"']
    assert speaker.touched == [KEY]
    assert speaker.metrics() == [
        'metallb_speaker_announced{ip="192.0.2.1",node="n1",protocol="layer2",'
        'service="default/web"} 1.0'
    ]


@pytest.mark.rule("W-6")
def test_pass_that_changes_nothing_sends_and_says_nothing(speaker):
    speaker.run()
    speaker.now = 100.0
    speaker.announcer.frames_to_send(now=speaker.now)
    said, touched = speaker.recorder.messages, list(speaker.touched)
    speaker.set_service()
    speaker.run()
    assert (speaker.recorder.messages, speaker.touched) == (said, touched)
    assert speaker.wakes == [0.0]
    assert speaker.announcer.frames_to_send(now=200.0) == []


@pytest.mark.rule("W-13")
def test_service_with_an_unusable_status_keeps_no_other_from_being_announced(speaker):
    bad = ServiceKey(KEY.namespace, "bad")
    speaker.set_service("not-an-address", name="bad")
    assert speaker.run(bad) is None
    speaker.run()
    assert speaker.passes.announced.keys() == {KEY}
    assert speaker.announcer.addresses == {IP: 1}


@pytest.mark.rule("D-3", "C-3")
def test_node_assigned_event_names_no_protocol(speaker):
    speaker.run()
    assert speaker.recorder.messages == ['announcing from node "n1"']


@pytest.mark.rule("C-10")
def test_node_assigned_event_is_held_while_announced(speaker):
    speaker.run()
    assert speaker.recorder.held_messages == ['announcing from node "n1"']
    speaker.delete_service()
    speaker.run()
    assert speaker.recorder.held == {}


def test_announcement_of_an_earlier_run_gets_no_new_event(speaker):
    speaker.reported.add(KEY)
    speaker.run()
    assert speaker.recorder.messages == []
    assert speaker.recorder.held_messages == ['announcing from node "n1"']
    assert speaker.metrics() != []


def test_announcement_taken_back_from_others_gets_a_new_event(speaker):
    speaker.reported.add(KEY)  # their owners have not got round to it
    speaker.life.on(Input.FIRST_ROUND_DONE)
    speaker.run()
    assert speaker.recorder.messages == ['announcing from node "n1"']


def test_announcement_that_comes_back_is_told_whatever_is_still_written(speaker):
    speaker.run()
    speaker.reported.add(KEY)
    speaker.life.on(Input.FIRST_ROUND_DONE)
    speaker.passes.set_view(view(nodes=frozenset({NodeName("n2")})))
    speaker.run()
    speaker.passes.set_view(view())
    speaker.run()
    assert speaker.recorder.messages == ['announcing from node "n1"'] * 2


def test_reclaimed_address_gets_a_new_event(speaker):
    speaker.run()
    run_virtual(speaker.passes.reclaim())
    assert speaker.uids_told() == ["u-web", "u-web"]


def test_node_that_announced_all_along_is_named_by_the_one_that_gives_way(speaker):
    """The two had not heard of each other, and this one has spoken last."""
    speaker.run()
    speaker.life.on(Input.HALVES_MERGED)
    other = NodeName("n2")
    both = replace(view(nodes=frozenset({other})), nodes={other: Node(name=other)})
    speaker.passes.set_view(both)
    speaker.run()
    run_virtual(speaker.passes.name_successors())
    assert speaker.recorder.messages == ['announcing from node "n1"', 'announcing from node "n2"']
    run_virtual(speaker.passes.name_successors())
    assert len(speaker.recorder.messages) == 2


def test_withdrawn_service_names_no_successor(speaker):
    speaker.run()
    speaker.life.on(Input.HALVES_MERGED)
    speaker.set_slice(ready=False)
    speaker.run()
    run_virtual(speaker.passes.name_successors())
    assert speaker.recorder.messages == ['announcing from node "n1"']


def lose(speaker, **changes):
    """Have another node elected; return the seconds until the next pass."""
    successor = NodeName("n2")
    nodes = {NODE: Node(name=NODE, **changes), successor: Node(name=successor)}
    both = view(nodes=frozenset({NODE, successor}), preferred={successor: 1})
    speaker.passes.set_view(replace(both, nodes=nodes))
    speaker.run()
    due = speaker.machine._pending.next_deadline()
    return None if due == inf else due - speaker.now


@pytest.mark.rule("C-22")
def test_a_lost_address_is_answered_for_until_its_new_owner_speaks(speaker):
    speaker.run()
    assert lose(speaker) == YIELD_S
    assert (speaker.announcer.addresses, list(speaker.passes.kept())) == ({IP: 1}, [])
    speaker.hear_claim()
    assert (speaker.announcer.addresses, speaker.passes.announced) == ({}, {})
    assert speaker.metrics() == []


def test_no_repeated_announcement_crosses_the_new_owners_first_one(speaker):
    speaker.announcer.set_interfaces({1: interface_of(1)}, now=speaker.now)
    speaker.run()
    assert speaker.announcer.frames_to_send(now=speaker.now)
    speaker.now += 1.05
    lose(speaker)
    assert speaker.announcer.frames_to_send(now=speaker.now + 1.0) == []
    assert speaker.announcer.frames_to_send(now=speaker.now + 1.1), "it has not spoken"


def test_a_new_owner_that_never_speaks_is_waited_for_some_time(speaker):
    speaker.run()
    lose(speaker)
    speaker.now += YIELD_S
    assert speaker.run() is None
    assert speaker.announcer.addresses == {}


@pytest.mark.rule("L1")
def test_a_new_owner_that_spoke_first_is_not_waited_for(speaker):
    speaker.run()
    speaker.hear_claim()
    speaker.now += 0.5
    assert lose(speaker) is None
    assert speaker.announcer.addresses == {}


def test_an_address_that_is_given_back_at_once_never_left(speaker):
    speaker.run()
    lose(speaker)
    speaker.passes.set_view(view())
    speaker.run()
    speaker.hear_claim()
    assert speaker.announcer.addresses == {IP: 1}
    assert speaker.recorder.messages == ['announcing from node "n1"']


def test_a_node_whose_network_is_out_waits_for_nobody(speaker):
    speaker.run()
    assert lose(speaker, is_network_unavailable=True) is None
    assert speaker.announcer.addresses == {}


def test_a_node_that_lost_its_interfaces_waits_for_nobody(speaker):
    speaker.passes.set_interfaces(("eth0", "eth1"), usable=frozenset({"eth0", "eth1"}))
    speaker.passes.set_view(view(interfaces=frozenset({"eth1", "eth2"})))
    speaker.run()
    assert speaker.passes.lost_interfaces() == {"eth2"}
    speaker.passes.set_interfaces(("eth0", "eth1"), usable=frozenset({"eth0"}))
    speaker.set_interfaces("eth0")
    assert lose(speaker) is None
    assert speaker.announcer.addresses == {}


def test_a_node_that_may_not_announce_any_more_does_not_wait_long(speaker):
    speaker.run()
    assert lose(speaker, labels={EXCLUDE_LABEL: ""}) == FORBIDDEN_S


@pytest.mark.rule("R-33")
def test_metric_goes_with_the_announcement(speaker):
    speaker.run()
    speaker.delete_service()
    speaker.run()
    assert speaker.metrics() == []
    assert speaker.announcer.addresses == {}
    assert speaker.touched == [KEY, KEY]


def test_recreated_service_gets_its_own_event(speaker):
    speaker.run()
    speaker.set_service(uid="u-web-2")
    speaker.run()
    assert speaker.uids_told() == ["u-web", "u-web-2"]


def test_nothing_happens_before_the_view_is_known(speaker):
    speaker.passes.set_view(None)
    speaker.run()
    assert speaker.announcer.addresses == {}
    speaker.delete_service()
    speaker.run()
    assert speaker.touched == []


def test_changed_address_moves_everything_along(speaker):
    speaker.run()
    speaker.set_service(str(OTHER_IP))
    speaker.run()
    assert speaker.announcer.addresses == {OTHER_IP: 1}
    [series] = speaker.metrics()
    assert 'ip="192.0.2.2"' in series
    assert speaker.recorder.messages == ['announcing from node "n1"']
    assert speaker.touched == [KEY, KEY]


def test_lost_endpoint_withdraws(speaker):
    speaker.run()
    speaker.set_slice(ready=False)
    speaker.run()
    assert speaker.announcer.addresses == {}


def test_what_only_a_former_configuration_announces_is_looked_at_again_when_it_ends(speaker):
    speaker.run()
    before = speaker.passes.view
    former = ReplacedConfig(
        index=before.index,
        advertisements=parse_advertisements(
            AdvertisementObjects(l2_advertisements=[ad()], pools=[pool_object("p")]),
            accepted=AcceptedAdvertisements(),
        ).for_nodes(before.nodes),
        lasted_s=100.0,
        replaced_at=speaker.now,
    )
    speaker.passes.set_view(replace(before, advertisements={}, former=(former,)))
    assert speaker.run() == RequeueAfter(ADVERTISEMENT_HOLD_S)
    assert speaker.announcer.addresses == {IP: 1}
    speaker.now += ADVERTISEMENT_HOLD_S
    assert speaker.run() is None
    assert speaker.announcer.addresses == {}


@pytest.mark.rule("W-14")
def test_changed_load_balancer_class_withdraws(speaker):
    speaker.run()
    speaker.set_service(loadBalancerClass="other")
    speaker.run()
    assert speaker.announcer.addresses == {}
    assert speaker.metrics() == []


@pytest.mark.rule("W-11")
def test_unknown_interface_is_not_announced_and_said_once(speaker):
    speaker.passes.set_view(view(interfaces=frozenset({"eth9"})))
    speaker.run()
    speaker.run()
    assert speaker.announcer.addresses == {}
    assert speaker.passes.announced == {}
    assert speaker.metrics() == []
    assert speaker.touched == []
    assert speaker.recorder.messages == [
        'the interfaces specified by LB IP "192.0.2.1" doesn\'t exist in assigned node "n1" '
        'with protocol "layer2"'
    ]


@pytest.mark.rule("W-11")
def test_announcement_ends_when_no_selected_interface_is_left(speaker):
    speaker.run()
    speaker.passes.set_view(view(interfaces=frozenset({"eth9"})))
    speaker.run()
    assert speaker.announcer.addresses == {}
    assert speaker.metrics() == []
    assert [message[:14] for message in speaker.recorder.held_messages] == ["the interfaces"]


@pytest.mark.rule("W-11")
def test_interface_that_appears_ends_the_failure(speaker):
    speaker.passes.set_view(view(interfaces=frozenset({"eth9"})))
    speaker.run()
    speaker.passes.set_interfaces(("eth0", "eth9"), usable=frozenset())
    speaker.run()
    assert speaker.announcer.addresses == {IP: 1}
    assert speaker.recorder.held_messages == ['announcing from node "n1"']


def test_failure_ends_when_another_node_is_elected(speaker):
    speaker.passes.set_view(view(interfaces=frozenset({"eth9"})))
    speaker.run()
    speaker.passes.set_view(view(nodes=frozenset({NodeName("n2")})))
    speaker.run()
    assert speaker.recorder.held == {}


class GoneApi:
    """An API server that nobody reaches."""

    def __init__(self):
        self.asked = 0

    async def list_page(self, *_):
        self.asked += 1
        raise UnreachableError("gone")


@pytest.mark.rule("K1")
def test_api_that_is_gone_for_an_hour_changes_nothing(speaker):
    speaker.run()
    mac = MacAddress(b"\x02\x00\x00\x00\x00\x01")
    port = Interface(index=1, name="eth0", mac=mac, link_local=None, has_arp=True, has_ndp=False)
    speaker.announcer.set_interfaces({1: port}, now=0.0)
    api = GoneApi()

    async def hour():
        reflector = Reflector(
            cast("ApiClient", api), SERVICES, speaker.services, decode=decode_announced_service
        )
        driver = QueueDriver("services", speaker.passes.reconcile)
        speaker.services.subscribe(lambda change: driver.add(change.key))
        tasks = [asyncio.create_task(reflector.run()), asyncio.create_task(driver.run())]
        await asyncio.sleep(3600)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

    run_virtual(hour())
    assert api.asked > 60
    assert speaker.announcer.addresses == {IP: 1}
    assert speaker.recorder.held_messages == ['announcing from node "n1"']
    assert speaker.touched == [KEY]
    question = encode_arp(
        ArpPacket(
            destination=b"\xff" * 6,
            source=b"\x02\x00\x00\x00\x00\x02",
            operation=1,
            sender_mac=b"\x02\x00\x00\x00\x00\x02",
            sender_ip=ip_address("192.0.2.9").packed,
            target_mac=b"\x00" * 6,
            target_ip=IP.packed,
        )
    )
    assert isinstance(speaker.announcer.on_frame(1, question, now=3600.0), Reply)


def test_a_node_reports_all_its_addresses_of_a_service_once_and_keeps_the_remaining_ones(speaker):
    ips = [f"192.0.2.{number}" for number in (1, 2, 3)]
    speaker.announcer.set_interfaces({1: interface_of(1)}, now=0)
    speaker.set_service(*ips)
    speaker.run()
    assert (len(speaker.metrics()), speaker.uids_told()) == (3, ["u-web"])
    assert len(speaker.announcer.frames_to_send(now=0)) > 0

    speaker.set_service(*ips[1:])
    speaker.run()
    assert sorted(map(str, speaker.announcer.addresses)) == ips[1:]
    assert (len(speaker.metrics()), speaker.uids_told()) == (2, ["u-web"])
    assert not speaker.announcer.frames_to_send(now=0)

    speaker.delete_service()
    speaker.run()
    assert (dict(speaker.announcer.addresses), speaker.metrics()) == ({}, [])
