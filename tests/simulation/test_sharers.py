"""Services share an address, and their Pods come and go on different nodes."""

from random import Random

import pytest
from tests.support.announcing import ends
from tests.support.builders import make_service
from tests.support.ownership_world import Setup, World, time_to_move
from tests.support.repetitions import amount

from ferrolb.decisions.election import elect


class SharingWorld(World):
    def __init__(self, setup):
        self.homes = {}
        super().__init__(setup)

    def endpoints_by_service(self, _):
        homes = dict(self.homes)
        return lambda key: ends(*homes.get(key, ()))

    def suitable(self):
        """Return the living nodes that suit all Services that have any, or else the oldest."""
        alive = {name for name, node in self.nodes.items() if not node.down}
        each = [
            alive & self.homes[service.key] if service.is_local else alive
            for service in self.services
            if self.homes[service.key]
        ]
        each = [nodes for nodes in each if nodes]
        return (set.intersection(*each) or each[0]) if each else set()


@pytest.mark.parametrize("seed", range(amount(12, long=400)))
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


def mail_and_web(mail_age):
    """Return a cluster at rest, its address, and the mail server's node, the last by hash."""
    world = SharingWorld(Setup(nodes=3, addresses=1))
    ip = world.addresses[0]
    first, _, last = elect(ip, world.nodes, scores={})
    mail = make_service("mail", status=str(ip), sharing="k", local=True, age=mail_age)
    web = make_service("web", status=str(ip), sharing="k", age=0)
    world.services = [mail, web]
    world.homes = {mail.key: {last}, web.key: {first}}
    world.on_api_changed()
    world.start().run(3)
    assert world.answers(ip) == {last}
    world.moves.clear()
    return world, ip, world.nodes[last]


@pytest.mark.parametrize("mail_age", [1, -1])
def test_the_web_server_fails_over_as_fast_as_if_it_were_alone(mail_age):
    world, ip, node = mail_and_web(mail_age)
    world.strike(node, "down")
    assert time_to_move(world, ip, within_s=0.6) < 0.6
    for _ in range(50):
        world.run(0.2)
        assert len(world.answers(ip)) == 1
    assert len(world.moves) == 1


@pytest.mark.parametrize("mail_age", [1, -1])
def test_restarts_of_the_mail_server_and_its_speaker_move_nothing(mail_age):
    world, ip, node = mail_and_web(mail_age)
    for homes in (set(), {node.name}):
        world.homes[world.services[0].key] = homes
        world.on_api_changed()
        world.run(5)
    world.restart_speaker(node, 3)
    world.run(10)
    assert (world.moves, world.answers(ip)) == ([], {node.name})
