"""The forwarding check tells a broken lane from one Service's trouble."""

import pytest
from tests.support.forwarding_world import FAULTS, World, settled
from tests.support.repetitions import amount

from ferrolb.model import FaultCause, ProbeOutcome

pytestmark = pytest.mark.parametrize("seed", range(amount(1, long=20)))

ALL = ("n1", "n2", "n3")


def on_n1(world, *homes, **fields):
    """Add a Service whose address is on n1."""
    while world.owners[(app := world.add(*homes, **fields)).ip] != "n1":
        app.homes, app.port = ("n2",), 0  # it remains as one more bystander
    return app


def settle(world):
    world.run(12 + 4 * world.random.random())
    world.moves.clear()


def outcomes(world, name):
    probers = (node for node in world.nodes.values() if node.name != name)
    return {node.check.by_pool()[name, "p"] for node in probers}


class TestAHealthyCluster:
    @pytest.mark.parametrize(("rest_s", "is_loss"), [(0, False), (15, True)])
    def test_reports_no_loss_before_the_first_pass_of_a_service(self, seed, rest_s, is_loss):
        world = World(3, seed=seed)
        settle(world)
        app = world.add("n2")
        world.run(rest_s)
        app.hung = {"n2"}
        world.run(3)
        app.hung = set()
        seen = set()
        for _ in range(40):
            world.run(0.25)
            seen.update(
                each for node in world.nodes.values() for each in node.check.by_pool().values()
            )
        assert (ProbeOutcome.LOSSY in seen) is is_loss

    @pytest.mark.parametrize("lag_s", [3, 15])
    def test_gets_and_loses_source_ranges_node_by_node(self, seed, lag_s):
        world = World(3, seed=seed)
        app = on_n1(world, *ALL)
        settle(world)
        for app.has_ranges, order in ((True, ALL), (False, ALL[::-1])):
            world.update()
            for name in order:
                app.filtered_by ^= {name}
                world.run(lag_s)
        assert (world.moves, world.ever_named) == ({}, set())

    def test_has_no_node_accused_once_a_filter_has_reached_all(self, seed):
        world = World(3, seed=seed)
        app = on_n1(world, *ALL)
        settle(world)
        app.filtered_by = {"n1"}
        world.run(15)
        assert world.named().keys() == {"n1"}
        app.filtered_by = set(ALL)
        world.run(4)
        assert not world.named()

    def test_keeps_other_addresses_when_one_team_closes_its_pods(self, seed):
        world = World(3, seed=seed)
        closed = on_n1(world, "n2", "n3")
        on_n1(world, "n2", port=0)
        on_n1(world, *ALL, is_local=True)
        on_n1(world, *ALL, namespace="shop")
        settle(world)
        closed.isolated_on = set(ALL)
        world.run(40)
        assert world.moves.keys() <= {closed.ip}

    @pytest.mark.parametrize("version", [4, 6])
    def test_keeps_an_address_whose_policy_drops_probes_on_the_pods_own_node(self, seed, version):
        world = World(3, seed=seed)
        app = on_n1(world, "n1", version=version)
        settle(world)
        app.admits_only_pods = True
        world.run(40)
        assert (world.moves, world.ever_named) == ({}, set())
        assert not any(node.check.findings.results for node in world.nodes.values())

    def test_keeps_what_does_not_count_while_two_teams_have_stale_rules(self, seed):
        world = World(3, seed=seed)
        teams = {world.add("n2", namespace=name).ip for name in ("shop", "wiki")}
        on_n1(world, "n1", has_ranges=True, filtered_by=set(ALL))
        on_n1(world, "n1", admits_only_pods=True)
        on_n1(world, "n2", port=0)
        settle(world)
        world.nodes["n1"].faults |= teams
        world.run(20)
        assert world.named().keys() == {"n1"}
        assert world.moves.keys() <= teams

    def test_samples_another_namespace_beside_many_services_of_one(self, seed):
        world = World(3, seed=seed)
        world.add("n2", "n3", count=20)
        closed = [*world.apps.values()]
        world.run(5)
        world.add("n2", "n3", namespace="shop")
        settle(world)
        for app in closed:
            app.isolated_on = set(ALL)
        world.run(40)
        assert (world.moves, world.ever_named) == ({}, set())

    def test_sends_few_probes_after_a_pod_has_crashed(self, seed):
        world = World(3, seed=seed)
        app = on_n1(world, *ALL, is_local=True)
        world.add("n2", count=100)
        settle(world)
        world.queries.clear()
        app.hung = {"n1"}
        world.run(60)
        assert max(world.queries.values()) <= 100
        assert (world.moves, world.ever_named) == ({}, set())

    def test_with_direct_server_return_keeps_a_node_that_has_few_pods(self, seed):
        world = World(3, seed=seed)
        world.has_direct_return = True
        app = on_n1(world, *ALL)
        settle(world)
        app.homes += 50 * ("n2", "n3")
        world.run(200)
        assert (world.moves, world.ever_named) == ({}, set())

    @pytest.mark.parametrize("loss", [0, 0.05])
    @pytest.mark.parametrize("sign", ["no-forwarding", "no-overlay"])
    def test_refutes_a_false_sign_for_services_without_probes_too(self, seed, sign, loss):
        world = World(3, seed=seed)
        world.add("n2")
        on_n1(world, *ALL, port=0)
        settle(world)
        for node in world.nodes.values():
            node.loss = loss
        world.nodes["n1"].faults.add(f"seemingly {sign}")
        world.run(120)
        assert (world.moves, world.ever_named) == ({}, set())

    def test_moves_no_bystander_while_one_teams_troubles_overlap(self, seed):
        world = World(3 + seed % 3, seed=seed)
        random = world.random

        def some_nodes(least):
            return random.sample([*world.nodes], random.randint(least, len(world.nodes)))

        def add(namespace, count):
            kinds = ({}, {}, {"is_local": True}, {"port": 0}, {"is_sticky": True})
            return [
                world.add(*some_nodes(1), namespace=namespace, **kind)
                for kind in random.choices(kinds, k=count)
            ]

        team = add("team", random.randint(1, 6))
        add("others", random.randint(1, 4))
        settle(world)
        for _ in range(30):
            app = random.choice(team)
            trouble = random.choice(("hung", "filtered_by", "isolated_on", "refused", "homes"))
            setattr(app, trouble, some_nodes(1) if trouble == "homes" else {*some_nodes(0)})
            world.update()
            world.run(random.choice((0.5, 3, 10)))
        for app in team:
            app.filtered_by = app.isolated_on = set()
        world.run(15)
        assert world.moves.keys() <= {app.ip for app in team}
        assert not world.named()


class TestABrokenNode:
    def test_is_found_although_other_nodes_answer_its_probes(self, seed):
        world, app, owner = settled(seed, 3)
        world.has_bgp = True
        for moves in (1, 3):
            owner.faults.add("no-rules")
            world.run(9)
            assert world.moves == {app.ip: moves}
            owner.faults.clear()
            world.run(70)

    def test_with_a_stopped_proxy_keeps_only_the_unchanged_service(self, seed):
        world = World(2, seed=seed)
        changed, unchanged = on_n1(world, "n2"), on_n1(world, "n2")
        settle(world)
        world.nodes["n1"].faults |= {"no-proxy", changed.ip}
        world.run(9)
        assert (world.owners[changed.ip], world.owners[unchanged.ip]) == ("n2", "n1")
        assert world.named() == {"n1": {FaultCause.PROXY}}

    def test_loses_a_local_ingress_beside_cluster_services_but_no_udp_service(self, seed):
        world = World(3, seed=seed)
        ingress, web = on_n1(world, *ALL, is_local=True), on_n1(world, "n2")
        on_n1(world, "n2", port=0)
        settle(world)
        world.nodes["n1"].faults.add("no-rules")
        world.run(9)
        assert world.moves == {ingress.ip: 1, web.ip: 1}

    def test_with_only_local_services_is_not_known(self, seed):
        world, _, owner = settled(seed, 3, pods=3, is_local=True)
        owner.faults.add("no-rules")
        world.run(30)
        assert (world.moves, outcomes(world, owner.name)) == ({}, {ProbeOutcome.SILENT})

    @pytest.mark.parametrize("fault", FAULTS)
    def test_with_every_kind_of_lane_is_left_in_time(self, seed, fault):
        world = World(3, seed=seed)
        for version in (4, 6):
            for homes in (["n1"], ["n2"], ["n3"], ALL):
                for namespace in "abc":
                    world.add(*homes, version=version, namespace=namespace)
        world.run(30)
        settle(world)
        world.nodes["n1"].faults.add(fault)
        world.run(10)
        remote = [ip for ip, app in world.apps.items() if "n1" not in app.homes]
        assert "n1" not in map(world.owners.get, remote)
        assert world.ever_named == {"n1"}

    @pytest.mark.parametrize("nodes", [3, 4, 5])
    def test_is_left_in_time_two_seconds_after_services_have_added_lanes(self, seed, nodes):
        world, _, owner = settled(seed, nodes)
        for version in (4, 6):
            for home in world.nodes:
                world.add(home, version=version, count=2)
        world.run(2)
        owner.faults.add("no-rules")
        world.run(8)
        assert owner.name not in world.owners.values()

    def test_is_found_after_the_sampled_services_have_failed_everywhere(self, seed):
        world = World(3, seed=seed)
        sampled = [world.add("n2") for _ in range(3)]
        world.run(5)
        app = on_n1(world, "n2")
        for each in sampled:
            each.hung = {"n2"}
        world.run(30)
        world.nodes["n1"].faults.add("no-rules")
        world.run(10)
        assert world.owners[app.ip] != "n1"

    def test_that_reaches_only_its_own_pods_is_not_called_serving(self, seed):
        world = World(3, seed=seed)
        world.add(*ALL)
        settle(world)
        assert outcomes(world, "n3") == {ProbeOutcome.PASSING}
        world.nodes["n3"].faults.add("no-tunnel")
        world.run(20)
        assert ProbeOutcome.PASSING not in outcomes(world, "n3")

    def test_that_has_all_the_pods_is_no_control_for_the_others(self, seed):
        world = World(3, seed=seed)
        world.add("n3")
        world.add("n1", port=0)
        settle(world)
        world.nodes["n3"].faults.add("no-tunnel")
        world.run(30)
        assert (world.ever_named, outcomes(world, "n3")) == (set(), {ProbeOutcome.INCOMPLETE})


class TestAnOwnerWithoutASpeaker:
    @pytest.mark.parametrize(("nodes", "pods", "after_s"), [(2, 1, 0), (3, 3, 20)])
    @pytest.mark.parametrize("fault", FAULTS)
    def test_loses_its_grace_when_it_stops_serving(self, seed, fault, nodes, pods, after_s):
        world, _, owner = settled(seed, nodes, pods=pods, is_round_robin=True)
        world.stop(owner.name)
        world.run(after_s)
        owner.faults.add(fault)
        world.run(2.5)
        assert not world.deserted
        world.run(3)
        assert world.deserted == {owner.name}

    def test_with_some_hanging_pods_keeps_it_until_nothing_passes(self, seed):
        world, _, owner = settled(seed, 3, pods=3, hung={"n1", "n3"}, is_round_robin=True)
        world.run(30)
        world.stop(owner.name)
        world.run(20)
        assert not world.deserted
        owner.faults.add("no-rules")
        world.run(5.5)
        assert world.deserted == {owner.name}

    @pytest.mark.parametrize(("nodes", "pods"), [(2, 1), (2, 2), (3, 3)])
    @pytest.mark.parametrize("cut_s", [1, 3, 12])
    def test_keeps_it_if_its_probers_are_cut_off(self, seed, nodes, pods, cut_s):
        world, _, owner = settled(seed, nodes, pods=pods)
        probers = [node for node in world.nodes.values() if node is not owner]
        world.stop(owner.name)
        world.run(2)
        for prober in probers:
            prober.faults.add("no-vlan")
        world.run(cut_s)
        for prober in probers:
            prober.faults.clear()
        world.run(10)
        assert not world.deserted

    def test_keeps_it_while_one_prober_gets_through(self, seed):
        world, app, owner = settled(seed, 3)
        app.refused = {app.homes[0]}
        world.stop(owner.name)
        world.run(60)
        assert not world.deserted

    def test_keeps_it_beside_an_application_that_failed_long_before(self, seed):
        world, app, owner = settled(seed, 3)
        app.hung = set(app.homes)
        world.run(20)
        world.stop(owner.name)
        world.run(60)
        assert not world.deserted

    def test_keeps_it_while_the_check_only_reports(self, seed):
        world, _, owner = settled(seed, 3, may_move=False)
        world.stop(owner.name)
        owner.faults.add("no-rules")
        world.run(10)
        assert not world.deserted
