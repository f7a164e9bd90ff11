"""Which rules a ClusterRole gathers from others."""

import pytest

from ferrolb.sandbox.devserver.access.role_aggregation import aggregated_rules


def role(name, *rules, gathers=None, **labels):
    found = {"metadata": {"name": name, "labels": labels}, "rules": list(rules)}
    if gathers is not None:
        found["aggregationRule"] = {"clusterRoleSelectors": gathers}
    return found


def rule(verb):
    return {"verbs": [verb]}


@pytest.mark.parametrize(
    ("selector", "names"),
    [
        ({"matchExpressions": [{"key": "a", "operator": "Exists"}]}, ["one", "two"]),
        ({"matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}, ["three"]),
        ({"matchExpressions": [{"key": "a", "operator": "In", "values": ["1", "3"]}]}, ["one"]),
        (
            {"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["1"]}]},
            ["three", "two"],
        ),
        ({}, ["one", "three", "two"]),
    ],
)
def test_expressions_select_too(selector, names):
    others = [
        role("one", rule("one"), a="1"),
        role("two", rule("two"), a="2"),
        role("three", rule("three")),
    ]
    found = aggregated_rules(role("x", gathers=[selector]), others)
    assert found == [rule(name) for name in names]
