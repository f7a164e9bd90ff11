"""What the commands learn from the election: who wins, and what speaks against the others."""

from dataclasses import replace

import pytest
from tests.support.announcing import B_WINS, A, B, ad, ends, make_node, make_view, match, prefer
from tests.support.builders import make_service
from tests.support.routing import bgp_ad, parse_routing, peer_object

from ferrolb.decisions.announce import (
    Advertise,
    Election,
    RouterLinks,
    Sharers,
    find_reason,
    unlisted_reasons,
)
from ferrolb.decisions.election import CURRENT_RULES, Rules

SERVICE, LOCAL = make_service(status=B_WINS), make_service(status=B_WINS, local=True)
EVERYWHERE, WELL = ends(A, B), make_node(B)
RESTING = make_node(B, resting=True)
ENDING = replace(EVERYWHERE, terminating=frozenset({B}), unready=frozenset({B}))


def election_with(node=WELL, endpoints=EVERYWHERE, **spec):
    view = make_view(ad(**spec), nodes=[make_node(A), node])
    return Election(view, Sharers(lambda _: endpoints)).under(CURRENT_RULES)


def winner(election, service=SERVICE, **more):
    [address_election] = election.layer2(service, **more)
    return address_election.verdict().leader


@pytest.mark.parametrize(
    ("node", "service", "endpoints", "word"),
    [
        (RESTING, SERVICE, EVERYWHERE, "maintenance"),
        (make_node(B, excluded=True), SERVICE, EVERYWHERE, "excludedByLabel"),
        (make_node(B, out=True), SERVICE, EVERYWHERE, "networkUnavailable"),
        (WELL, LOCAL, ends(A), "noEndpoint"),
        (WELL, LOCAL, ENDING, "terminating"),
        (WELL, make_service(status="192.0.2.1"), EVERYWHERE, "ipNotAllowed"),
    ],
)
def test_what_speaks_against_a_node(node, service, endpoints, word):
    [election] = election_with(node, endpoints).layer2(service)
    assert election.why_not(B) is find_reason(word) is not None


def test_nothing_speaks_against_the_winner_or_a_node_that_loses_by_weight():
    preference = prefer((1, match(node=A)))
    [election] = election_with(endpoints=ENDING, preferredNodeSelectors=preference).layer2(SERVICE)
    assert (election.key, election.why_not(A), election.why_not(B)) == (SERVICE.key, None, None)


def test_every_finding_has_words_for_users():
    assert unlisted_reasons() == []


def test_a_cluster_can_be_judged_as_if_it_ran_the_other_product():
    resting = election_with(RESTING)
    assert winner(resting.by_metallb()) == B
    assert winner(resting.by_metallb().under(CURRENT_RULES)) == A
    preferring = election_with(preferredNodeSelectors=prefer((1, match(node=A))))
    assert winner(preferring.by_metallb()) == B
    assert winner(preferring.by_metallb(Rules.SELECTORS)) == A


@pytest.mark.parametrize(("known", "node"), [(ends(), A), (ends(B), B)])
def test_assumed_endpoints_count_only_without_known_ones(known, node):
    election = election_with(endpoints=known)
    assert winner(election, LOCAL, assumed=ends(A)) == node
    assert election.bgp(LOCAL, None, assumed=ends(A)).endpoints.nodes == {node}


def test_a_node_whose_plugin_restarts_keeps_what_it_has_and_gets_nothing_new():
    election = election_with(replace(WELL, is_plugin_restarting=True))
    [address_election] = election.layer2(SERVICE)
    assert [address_election.verdict(owner=owner).leader for owner in (None, B)] == [A, B]
    assert [address_election.ranking(owner=owner).leader for owner in (None, B)] == [A, B]
    assert (address_election.why_not(B).word, address_election.why_not(B, owner=B)) == (
        "pluginRestarting",
        None,
    )
    bgp = parse_routing(peer_object(), bgp_ad())
    assert election.bgp(SERVICE, bgp).decide(B, bgp).reason == "networkPluginRestarting"
    announcing = replace(election, bgp_announcers={SERVICE.key: [B]})
    assert isinstance(announcing.bgp(SERVICE, bgp).decide(B, bgp), Advertise)


def test_a_node_in_maintenance_leaves_its_routes_only_to_one_with_a_session():
    bgp = parse_routing(peer_object(), bgp_ad())
    election = election_with(RESTING).bgp(SERVICE, bgp)
    assert (election.may_give_way(A), election.may_give_way(B)) == (False, True)
    assert election.decide(B, bgp).reason == "nodeInMaintenance"
    assert isinstance(election.decide(B, bgp, links=RouterLinks({A: frozenset()})), Advertise)
