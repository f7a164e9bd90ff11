"""What is not named as missing may be handed on: it allows nothing that is not held."""

from itertools import product

from hypothesis import given
from hypothesis import strategies as st

from ferrolb.sandbox.devserver.apimachinery import (
    PathRequest,
    ResourceRequest,
    is_allowed,
    parse_rules,
    uncovered,
)


def some(*values, least=0):
    return st.lists(st.sampled_from(values), min_size=least, max_size=3)


ABOUT_RESOURCES = st.fixed_dictionaries(
    {
        "verbs": some("get", "list", "*", least=1),
        "apiGroups": some("", "apps", "*", least=1),
        "resources": some("pods", "pods/status", "*/status", "*", least=1),
    },
    optional={"resourceNames": some("a", "b", least=1)},
)
ABOUT_PATHS = st.fixed_dictionaries(
    {
        "verbs": some("get", "list", "*", least=1),
        "nonResourceURLs": some("/x", "/x/y", "/x*", "/x/*", "*", least=1),
    }
)
RULES = st.lists(st.one_of(ABOUT_RESOURCES, ABOUT_PATHS), max_size=4)

REQUESTS: list[ResourceRequest | PathRequest] = [
    *(
        ResourceRequest(
            verb=verb, group=group, resource=resource, subresource=subresource, name=name
        )
        for verb, group, resource, subresource, name in product(
            ["get", "list", "delete"], ["", "apps", "x"], ["pods", "z"], ["", "status"], ["", "a"]
        )
    ),
    *(
        PathRequest(verb=verb, path=path)
        for verb, path in product(["get", "put"], ["/x", "/x/", "/x/y", "/xy", "/z"])
    ),
]


@given(held=RULES, wanted=RULES)
def test_covered_rules_allow_nothing_more_than_held_ones(held, wanted):
    assert len(REQUESTS) == 82
    own, other = parse_rules(held), parse_rules(wanted)
    if not uncovered(own, wanted):
        for request in REQUESTS:
            assert is_allowed(own, request) or not is_allowed(other, request), request


@given(held=RULES, wanted=RULES)
def test_wanted_rules_are_covered_once_they_are_held(held, wanted):
    assert uncovered(parse_rules([*held, *wanted]), wanted) == []


@given(held=RULES, wanted=RULES, more=RULES)
def test_more_held_rules_never_uncover_any(held, wanted, more):
    if not uncovered(parse_rules(held), wanted):
        assert not uncovered(parse_rules([*held, *more]), wanted)


@given(wanted=RULES)
def test_without_held_rules_every_rule_is_uncovered(wanted):
    missing = uncovered((), wanted)
    assert bool(missing) == bool(wanted)
    assert missing == sorted(set(missing))
