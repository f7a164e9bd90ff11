"""The simulation in which speakers share the entries of their member lists."""

from tests.support.large_world import CANDIDATES, LargeWorld


def test_all_suspect_a_crashed_node_and_its_addresses_move():
    count = CANDIDATES + 10
    world = LargeWorld(1, count, doomed=[1])
    world.run(0.5)
    owned, began = set(world.speakers["n1"].announcer.addresses), world.now
    world.crash(1)
    world.run(0.5)
    assert len(world.suspected["n1"]) == count - 1
    assert owned
    assert {ip for at, node, ip in world.claims if at > began and node != 1} == owned
    assert world.shared_changes() == []
