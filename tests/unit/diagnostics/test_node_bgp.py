"""Each node's BGP configuration is its speaker's, although only its own BGPPeers are read."""

import random
from dataclasses import replace

import pytest
from tests.support.cluster import advertisement, pool

from ferrolb.decisions.config import AcceptedBgp, ConfigurationObjects
from ferrolb.diagnostics.snapshot import Snapshot
from ferrolb.diagnostics.snapshot.node_bgp import NodeBgp
from ferrolb.model import Node

NODES = {
    f"n{k}": Node(name=f"n{k}", labels={"host": f"n{k}", "rack": f"r{k // 2}"}) for k in range(4)
}
SELECTORS = [
    [{"matchLabels": {key: labels[key]}}]
    for one in NODES.values()
    for labels in [one.labels]
    for key in labels
]


def peer(name, address, selectors):
    spec = {"myASN": 1, "peerASN": 2, "peerAddress": address, "nodeSelectors": selectors}
    return advertisement(name, **spec) | {"apiVersion": "metallb.io/v1beta2", "kind": "BGPPeer"}


def routed(name, selectors, **spec):
    return advertisement(name, nodeSelectors=selectors, **spec) | {"kind": "BGPAdvertisement"}


def generated(rng):
    """Few names and routers, so that twins, conflicts, edits and invalid objects are common."""
    routers = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.300"]
    peers = [
        peer(name, rng.choice(routers), rng.choice([[], *SELECTORS]))
        for name in rng.sample("abcdef", 5)
    ]
    routes = [
        routed(
            name,
            rng.choice([[], *SELECTORS]),
            peers=rng.sample("abcdef", rng.choice([0, 2])),
            aggregationLength=rng.choice([32, 32, 32, 99]),
            localPref=rng.choice([0, 0, 100]),
        )
        for name in rng.sample("abcd", 3)
    ]
    return ConfigurationObjects(
        pools=[pool("lan", "192.0.2.0/24")],
        peers=peers,
        bgp_advertisements=routes,
    )


def resolver(objects, nodes=NODES, earlier=None, in_force=None):
    return NodeBgp(
        Snapshot(nodes=nodes),
        objects,
        facts={},
        pools=objects.load_pools(),
        accepted=in_force or AcceptedBgp(),
        reported={},
        earlier=earlier,
    )


def seen(config):
    """What a node announces to whom, and what its speaker complains about."""
    routes = [
        (
            replace(one, extent=None, peers=None),
            router.name,
            one.extent.by_exit.get(router.exit_name),
        )
        for one in config.advertisements_of("lan")
        for router in config.peers
        if one.allows(router.name)
    ]
    return config.peers, routes, config.errors


@pytest.mark.parametrize("seed", range(60))
def test_a_node_has_its_speakers_configuration_before_and_after_a_change(seed):
    rng = random.Random(seed)
    state, in_force, accepted = None, None, dict.fromkeys(NODES)
    for objects in (generated(rng), generated(rng)):
        state = resolver(objects, earlier=state, in_force=in_force)
        labels = {name: node.labels for name, node in NODES.items()}
        in_force, _ = objects.load_cluster_bgp(in_force, pools=objects.load_pools(), nodes=labels)
        for name, node in NODES.items():
            speakers = objects.load_bgp(
                accepted[name], pools=objects.load_pools(), node_labels=node.labels, is_frr=False
            )
            accepted[name] = speakers.accepted
            assert seen(state.of(name)) == seen(speakers)
            assert state.whole(name) == speakers


class Counted(dict):
    reads = 0

    def get(self, *arguments):
        Counted.reads += 1
        return super().get(*arguments)


def test_reading_grows_with_the_objects_and_not_with_objects_times_nodes():
    def reads(count):
        nodes = {f"n{k}": Node(name=f"n{k}", labels={"host": f"n{k}"}) for k in range(count)}
        peers = [
            Counted(peer(name, "10.0.0.1", [{"matchLabels": {"host": name}}])) for name in nodes
        ]
        routes = [Counted(routed(name, [{"matchLabels": {"host": name}}])) for name in nodes]
        pools = [pool("lan", "192.0.2.0/24")]
        objects = ConfigurationObjects(pools=pools, peers=peers, bgp_advertisements=routes)
        state = resolver(objects, nodes)
        Counted.reads = 0
        for name in nodes:
            assert [one.name for one in state.of(name).peers] == [name]
            assert len(state.of(name).other_peers) == count - 1
            assert [one.name for one in state.of(name).by_pool["lan"]] == [name]
            assert len(state.of(name).other_by_pool["lan"]) == count - 1
        return Counted.reads

    assert 0 < reads(50) <= 10 * reads(5)
