"""The field `asPathPrepend`, alone and beside FerroLB's annotation."""

import pytest
from tests.support.builders import make_service
from tests.support.routing import POOL, bgp_ad, parse_routing, peer_object, told
from tests.unit.decisions.config.path_attributes import PREPEND, annotated, sent
from tests.unit.platform.kube.frr_neighbors import IP, neighbor

from ferrolb.decisions.config import (
    ConfigurationObjects,
    native_condition,
    read_bgp_advertisement,
    review_configuration,
)
from ferrolb.decisions.last_valid.specs import bgp_spec


def with_both(field, annotation):
    return annotated({PREPEND: str(annotation)}) | {"spec": {"asPathPrepend": field}}


def on(node):
    return [{"matchLabels": {"name": node}}]


@pytest.mark.parametrize(("field", "annotation", "count"), [(3, 0, 3), (3, 2, 3), (3, 5, 5)])
def test_the_higher_of_field_and_annotation_is_sent(field, annotation, count):
    assert sent(with_both(field, annotation)) == (None, count)


def test_frr_k8s_gets_the_field_and_never_the_annotation():
    written = neighbor(peer_object(), with_both(3, 5))["toAdvertise"]
    assert written["withAsPathPrepend"] == [{"asPathPrepend": 3, "prefixes": [f"{IP}/32"]}]
    assert neighbor(peer_object(), annotated({PREPEND: "5"})) == neighbor(peer_object(), bgp_ad())


@pytest.mark.parametrize(
    ("spec", "is_refused"),
    [
        ({}, True),
        ({"asPathPrepend": 2}, True),
        ({"asPathPrepend": 11, "nodeSelectors": on("n2")}, True),
        ({"asPathPrepend": 3}, False),
        ({"nodeSelectors": on("n2")}, False),
    ],
)
def test_advertisements_of_one_route_must_agree(spec, is_refused):
    both = [bgp_ad("a", asPathPrepend=3, nodeSelectors=on("n1")), bgp_ad("b", **spec)]
    objects = ConfigurationObjects(pools=[POOL], peers=[peer_object()], bgp_advertisements=both)
    review = review_configuration(objects, node_labels={n: {"name": n} for n in ("n1", "n2")})
    refused = [(error.object.name, error.path) for error in review.errors]
    assert refused == [("b", "spec.asPathPrepend")] * is_refused


def test_a_service_that_selectors_give_two_counts_gets_no_route():
    every = [{"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}]
    selecting = bgp_ad("b", asPathPrepend=3, serviceSelectors=every)
    config = parse_routing(peer_object(), bgp_ad("a"), selecting)
    assert not told(config, make_service(status=IP)).get("router")


def test_it_is_reported_if_all_routers_are_internal():
    config = parse_routing(peer_object(peerASN=64512), bgp_ad(asPathPrepend=1))
    said = native_condition(config.peers, left=(), advertisements=config.defaults)
    assert said.message.startswith("asPathPrepend has no effect within one AS")


@pytest.mark.parametrize("spec", [{}, {"asPathPrepend": 3}])
def test_the_last_valid_version_has_it_only_if_it_is_set(spec):
    stored = bgp_spec(read_bgp_advertisement(bgp_ad(**spec), {})[0])
    assert stored.get("asPathPrepend") == spec.get("asPathPrepend")
