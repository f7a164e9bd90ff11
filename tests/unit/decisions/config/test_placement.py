"""The annotations `ferrolb.io/placement` and `ferrolb.io/nodes`, as people type them."""

from math import inf

import pytest
from tests.support.announcing import ad, make_view

from ferrolb.decisions.config import (
    FAILBACK,
    NODES,
    PLACEMENT,
    AcceptedAdvertisements,
    AdvertisementObjects,
    parse_advertisements,
    stray_annotations,
)
from ferrolb.decisions.config.placement import read_placement


def annotated(annotations):
    raw = ad()
    raw["metadata"]["annotations"] = annotations
    return raw


@pytest.mark.parametrize(
    ("placement", "nodes", "is_set"),
    [
        ("spread", "in-subnet", True),
        (" Spread\u00a0", "In Subnet", True),
        ("SPREAD", "in_subnet", True),
        ("spread", "inSubnet", True),
        ("hash", "All", False),
    ],
)
def test_spellings(placement, nodes, is_set):
    assert read_placement(annotated({PLACEMENT: placement, NODES: nodes})) == (is_set, is_set, [])


@pytest.mark.parametrize("value", ["", "true", "n1,n2", 1000 * "x"])
def test_a_wrong_value_is_reported_briefly_with_the_right_ones(value):
    is_spread, is_in_subnet, remarks = read_placement(annotated({PLACEMENT: value, NODES: value}))
    assert (is_spread, is_in_subnet) == (None, None)
    assert [one.message.partition("; ")[2] for one in remarks] == [
        "write spread, or hash for the default",
        "write in-subnet, or all for the default",
    ]
    assert all(len(one.message) < 300 for one in remarks)


@pytest.mark.parametrize(
    ("key", "meant"), [("metallb.io/placement", PLACEMENT), ("ferrolb.io/node", NODES)]
)
def test_a_misspelt_name_is_reported_and_has_no_effect(key, meant):
    is_spread, is_in_subnet, _ = read_placement(annotated({key: "spread"}))
    [remark] = stray_annotations("L2Advertisement", [key])
    assert (is_spread, is_in_subnet) == (False, False)
    assert f'did you mean "{meant}"?' in remark.message


@pytest.mark.parametrize("annotations", [{}, {FAILBACK: "immediate"}])
def test_a_written_failback_differs_from_the_default(annotations):
    view = make_view(annotated(annotations))
    assert view.eligibility(view.advertisements_of_pool("p")).asks_for_failback is bool(annotations)


def test_only_a_written_failback_evens_out_a_spread():
    accepted = AcceptedAdvertisements()
    for annotations, expected in (
        ({}, (False, 0)),
        ({FAILBACK: "?"}, (False, 0)),
        ({FAILBACK: "immediate"}, (True, 0)),
        ({FAILBACK: "never"}, (False, inf)),
        ({FAILBACK: "10m"}, (True, 600)),
        ({FAILBACK: "?"}, (True, 600)),
        ({FAILBACK: "10m", PLACEMENT: "hash"}, (False, 600)),
        ({}, (False, 0)),
    ):
        raw = annotated({PLACEMENT: "spread", **annotations})
        objects = AdvertisementObjects(l2_advertisements=[raw])
        config = parse_advertisements(objects, accepted=accepted)
        accepted, [found] = config.accepted, config.defaults
        assert (found.evens_out, found.failback_s) == expected, annotations
        assert not read_placement(raw)[2]


def test_the_last_valid_value_stays_in_force_until_the_annotation_is_removed():
    accepted, found = AcceptedAdvertisements(), []
    for annotations in (
        {PLACEMENT: "spread", NODES: "in-subnet"},
        {PLACEMENT: "?", NODES: "?"},
        {},
    ):
        objects = AdvertisementObjects(l2_advertisements=[annotated(annotations)])
        config = parse_advertisements(objects, accepted=accepted)
        accepted, [one] = config.accepted, config.defaults
        found.append((one.is_spread, one.is_in_subnet))
    assert found == [(True, True), (True, True), (False, False)]
