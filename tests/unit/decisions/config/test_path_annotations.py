"""MED and prepending, from the annotations of a BGPAdvertisement to routes and messages."""

from typing import Any

import pytest
from tests.support.routing import POOL, bgp_ad, parse_routing, peer_object
from tests.unit.decisions.config.path_attributes import MED, PREPEND, annotated, sent

from ferrolb.decisions.admission import RULES
from ferrolb.decisions.config import (
    ConfigurationObjects,
    frr_k8s_condition,
    native_condition,
    review_configuration,
)

pytestmark = pytest.mark.rule("B-113")

WEBHOOK = RULES["/validate-metallb-io-v1beta1-bgpadvertisement"]


def remarks(advertisement: Any) -> list[str]:
    objects = ConfigurationObjects(
        pools=[POOL], peers=[peer_object()], bgp_advertisements=[advertisement]
    )
    return [one.message for one in review_configuration(objects, node_labels={}).remarks]


@pytest.mark.parametrize(
    ("annotations", "expected"),
    [
        ({"example.com/med": "1", "metallb.io/other": "x"}, (None, 0)),
        ({MED: "0", PREPEND: "0"}, (0, 0)),
        ({MED: "4294967295", PREPEND: "10"}, (2**32 - 1, 10)),
        ({MED: " 050\n", PREPEND: "\u00a03"}, (50, 3)),
    ],
)
def test_valid_values_are_sent(annotations, expected):
    assert sent(annotated(annotations)) == expected
    assert remarks(annotated(annotations)) == []


@pytest.mark.parametrize("key", [MED, PREPEND])
@pytest.mark.parametrize(
    "value",
    ["", "-1", "1.5", "4294967296", "64512 64512", "a\nb", pytest.param("9" * 9999, id="long")],
)
def test_an_invalid_value_is_reported_and_costs_no_route(key, value):
    wrong = annotated({key: value})
    assert sent(wrong) == (None, 0)
    (remark,) = remarks(wrong)
    assert remark.startswith(f'annotation {key} has no effect: "')
    assert "is not a whole number from 0 to" in remark
    assert remark.isprintable()
    assert len(WEBHOOK.check(wrong, {}).refusals) == 1


def test_an_as_number_is_no_count():
    assert remarks(annotated({PREPEND: "64512"}))[0].endswith(
        "from 0 to 10 (how often to repeat the own AS number)"
    )


@pytest.mark.parametrize(
    ("key", "meant"),
    [("ferrolb.io/MED", MED), ("metallb.io/med", MED), ("ferrolb.io/asPathPrepend", PREPEND)],
)
def test_a_misspelt_name_gets_a_warning(key, meant):
    expected = f'annotation "{key}" is unknown; did you mean "{meant}"?'
    assert remarks(annotated({key: "1"})) == [expected]


def test_of_several_advertisements_the_highest_values_apply():
    one, other = annotated({MED: "9", PREPEND: "1"}, "b"), annotated({MED: "5", PREPEND: "2"}, "c")
    assert sent(bgp_ad("a"), one, other, bgp_ad("d")) == (9, 2)


def test_prepending_is_reported_if_all_routers_are_internal():
    inside = peer_object("inside", "10.99.0.9", peerASN=64512)
    config = parse_routing(inside, peer_object(), annotated({PREPEND: "1"}))
    assert native_condition(config.peers, left=(), advertisements=config.defaults).is_true
    said = native_condition(config.peers[:1], left=(), advertisements=config.defaults)
    assert said.message.startswith(f"{PREPEND} has no effect within one AS")


def test_frr_k8s_cannot_send_them():
    config = parse_routing(peer_object(), *(annotated({MED: "1"}, name) for name in "abcdefg"))
    said = frr_k8s_condition(config.peers, is_installed=True, advertisements=config.defaults)
    assert not said.is_true
    assert said.message.endswith("sent without them: BGPAdvertisement a b c d e and 2 more")
