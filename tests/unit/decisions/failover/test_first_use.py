"""A new address that a host of the segment has already is not announced, and any other one is."""

from ipaddress import ip_address, ip_network

import pytest
from tests.support.frames import CLIENT_IP, mac_of
from tests.support.ownership_world import Setup, World, add_service, time_to_move

from ferrolb.decisions.election import PROTOCOL, elect

PRINTER = mac_of(99)
V4, V6 = ip_address("10.20.200.1"), ip_address("fd00::1")


def cluster(**setup):
    return World(Setup(nodes=2, addresses=0, **setup)).start()


@pytest.fixture(params=[PROTOCOL, 0], ids=["records", "plain rule"])
def world(request):
    return cluster(protocol=request.param)


def create(world, *ips, taken=None):
    """Add a Service, and return its node."""
    if taken is not None:
        world.hosts[taken] = PRINTER
    add_service(world, *map(str, ips))
    return world.nodes[elect(ips[0], world.nodes, scores={})[0]]


def reported(world):
    """Return each foreign host's address, and whether the Service may get another."""
    every = (
        hosts for each in world.processes for hosts in each.machine.services.foreign_hosts.values()
    )
    return {ip: host.is_replaceable for hosts in every for ip, host in hosts.items()}


@pytest.mark.parametrize("ip", [V4, V6], ids=str)
def test_an_address_that_nobody_has_is_announced_after_three_probes(world, ip):
    create(world, ip)
    assert 0.09 <= time_to_move(world, ip, within_s=0.2) < 0.15


@pytest.mark.rule("C-74")
@pytest.mark.parametrize("ip", [V4, V6], ids=str)
def test_a_taken_address_is_replaceable_from_the_second_answer_and_announced_once_free(world, ip):
    owner = create(world, ip, taken=ip)
    world.run(0.5)
    assert True not in reported(world).values()
    world.run(3)
    assert reported(world) == {ip: True}
    assert [each.occupied for each in owner.process.decisions.values()] == [((ip, PRINTER),)]
    world.run(70)
    assert world.moves == []
    del world.hosts[ip]
    assert time_to_move(world, ip, within_s=4) <= 3.3
    assert reported(world) == {}


@pytest.mark.rule("C-74")
def test_an_address_that_routers_may_know_is_not_replaceable(world):
    world.routed_pools = frozenset({"pool"})
    create(world, V4, taken=V4)
    world.run(5)
    assert reported(world) == {V4: False}


@pytest.mark.rule("C-74")
def test_nor_is_one_that_a_speaker_without_records_may_have_announced():
    world = cluster(protocol=0)
    owner = create(world, V4, taken=V4)
    world.run(1)
    world.strike(owner, "maintenance")
    world.run(5)
    assert reported(world) == {V4: False}


def test_no_node_stands_in_for_an_address_that_its_speaker_withholds():
    world = cluster()
    owner = create(world, V4, V6, taken=V4)
    world.run(3)
    world.strike(owner, "stopped")
    world.run(0.1)
    requests = [world.request(ip, CLIENT_IP) for ip in (V4, V6)]
    world.run(0.1)
    assert [request.answers for request in requests] == [set(), {owner.name}]
    [other] = world.processes
    assert [other.machine.services.stand_in(key).addresses for key in other.decisions] == [(V6,)]


def test_a_successor_withholds_only_what_was_never_announced(world):
    owner = create(world, V4, V6, taken=V4)
    world.run(3)
    world.hosts[V6] = PRINTER
    world.strike(owner, "down")
    world.run(10)
    [other] = world.processes
    assert world.cache == {V6: other.node.name}
    del world.hosts[V4]
    world.run(10)
    assert world.cache[V4] == other.node.name


def test_an_arp_proxy_is_no_foreign_host(world):
    world.proxied = ip_network("0.0.0.0/0")
    create(world, V4)
    assert time_to_move(world, V4, within_s=0.3) < 0.2


@pytest.mark.parametrize(
    "subnet", ["10.20.200.32/27", "10.20.200.16/28", "10.20.200.8/29", "fd00::10/124"]
)
def test_nor_is_a_proxy_of_a_small_subnet_that_services_fill(subnet):
    world = cluster()
    world.proxied = ip_network(subnet)
    for ip in world.proxied:
        create(world, ip)
        time_to_move(world, ip, within_s=3.5)
        assert world.announcers(ip)


def test_nor_is_a_proxy_that_leaves_out_the_subnets_ends_and_has_other_hosts_beside_it(world):
    world.proxied = [*ip_network("10.20.200.0/28").hosts()]
    world.hosts |= dict.fromkeys(world.proxied[1:], PRINTER)
    create(world, V4)
    assert time_to_move(world, V4, within_s=0.3) < 0.2


@pytest.mark.parametrize("ip", [V4 + 16, V6 + 16], ids=str)
@pytest.mark.parametrize("before", [0, 1, 3, 5, 11])
def test_a_host_with_twelve_addresses_in_a_row_is_no_proxy(ip, before):
    world = cluster()
    world.hosts |= {ip - before + number: PRINTER for number in range(12)}
    create(world, ip)
    world.run(6)
    assert (world.moves, reported(world)) == ([], {ip: True})


@pytest.mark.parametrize("ip", [V4, V6], ids=str)
class TestASwitchThatAnswersFromItsTable:
    def test_withholds_no_address_that_the_host_has_given_up(self, world, ip):
        world.remembered[ip] = PRINTER
        owner = create(world, ip)
        for _ in range(15):
            world.run(0.1)
            assert not reported(world)
        assert world.announcers(ip) == [owner.name]

    def test_hides_no_live_host_whatever_its_mac_address(self, world, ip):
        world.remembered[ip] = PRINTER
        owner = create(world, ip)
        for mac in (PRINTER, mac_of(98), PRINTER):
            world.hosts[ip] = mac
            world.run(20)
            assert [each.occupied for each in owner.process.decisions.values()] == [((ip, mac),)]
        assert world.moves == []
        del world.hosts[ip]
        world.run(32)
        assert world.announcers(ip) == [owner.name]

    def test_cannot_prolong_the_search_with_ever_new_hosts(self, world, ip):
        owner = create(world, ip)
        for number in range(100, 200):
            world.remembered[ip] = mac_of(number)
            world.run(0.05)
        assert world.announcers(ip) == [owner.name]


def test_a_node_whose_service_proxy_has_the_address_is_no_foreign_host(world):
    owner = create(world, V4)
    world.hosts[V4] = next(node.mac for node in world.nodes.values() if node is not owner)
    assert time_to_move(world, V4, within_s=0.3) < 0.2


def test_what_was_there_at_the_start_is_never_withheld():
    world = World(Setup(nodes=2, addresses=0))
    owner = create(world, V4, taken=V4)
    assert world.start().announcers(V4) == [owner.name]


def test_an_announced_address_goes_to_another_service_although_a_host_answers(world):
    owner = create(world, V4)
    world.run(1)
    world.services.clear()
    world.on_api_changed()
    world.run(1)
    create(world, V4, taken=V4)
    world.run(0.06)
    assert world.announcers(V4) == [owner.name]


def test_probes_and_reports_end_with_the_service(world):
    owner = create(world, V4, taken=V4)
    world.run(3)
    world.services.clear()
    world.on_api_changed()
    world.run(0.1)
    owner.arp_times.clear()
    world.run(10)
    assert (reported(world), [*owner.arp_times]) == ({}, [])
