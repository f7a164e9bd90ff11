"""Services share an address, and their Pods come and go on different nodes."""

from dataclasses import replace
from random import Random

import pytest
from tests.support.announcing import ends
from tests.support.builders import make_service
from tests.support.ownership_world import Setup, World

from ferrolb.decisions.announce import Sharers


class SharingWorld(World):
    def __init__(self, setup):
        self.homes = {}
        super().__init__(setup)

    def on_api_changed(self):
        super().on_api_changed()
        homes = dict(self.homes)
        sharers = Sharers(lambda key: ends(*homes.get(key, ())))
        for service in self.services:
            sharers.on_service(service.key, service)
        self.api = replace(self.api, sharers=sharers)

    def suitable(self):
        """Return the living nodes that suit all Services with endpoints, or else the oldest."""
        alive = {name for name, node in self.nodes.items() if not node.down}
        each = [
            alive & self.homes[service.key] if service.is_local else alive
            for service in self.services
            if self.homes[service.key]
        ]
        return (set.intersection(*each) or each[0]) if each else set()


@pytest.mark.parametrize("seed", range(12))
def test_one_suitable_node_answers_and_each_event_moves_the_address_at_most_once(seed):
    rng, world = Random(seed), SharingWorld(Setup(seed=seed, nodes=4, addresses=1))
    ip, names = world.addresses[0], list(world.nodes)
    world.services = [
        make_service(f"team{n}/web", status=str(ip), sharing="k", local=rng.random() < 0.8, age=-n)
        for n in range(rng.randint(2, 3))
    ]
    world.homes = {service.key: set(rng.sample(names, 2)) for service in world.services}
    world.on_api_changed()
    world.start().run(3)
    for step in range(8):
        world.moves.clear()
        if step == 5:
            world.strike(world.nodes[world.cache[ip]], "down")
        elif rng.random() < 0.2:
            world.restart_speaker(world.nodes[rng.choice(names)], 1.5)
        else:
            world.homes[rng.choice(world.services).key] = set(rng.sample(names, rng.randint(0, 3)))
            world.on_api_changed()
        world.run(10)
        answers, suitable = world.answers(ip), world.suitable()
        assert answers <= suitable, (step, world.homes)
        assert len(answers) == bool(suitable), (step, world.homes)
        assert len(world.moves) <= 1, (step, world.moves)
