"""What rules of roles allow."""

import pytest

from ferrolb.sandbox.devserver.apimachinery import (
    Rule,
    User,
    is_subject,
    parse_rules,
)


def rule(verbs="", groups="core", resources="", names="", paths=""):
    return Rule(
        verbs=frozenset(verbs.split()),
        groups=frozenset("" if each == "core" else each for each in groups.split()),
        resources=frozenset(resources.split()),
        names=frozenset(names.split()),
        paths=frozenset(paths.split()),
    )


def test_rules_are_read_from_a_role_and_misspelled_ones_grant_nothing():
    found = parse_rules(
        [
            {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", 1], "resourceNames": ["a"]},
            {"nonResourceURLs": ["/x"], "verbs": "get"},
            "get",
        ]
    )
    assert found == (rule("get", resources="pods", names="a"), rule("", "", paths="/x"))
    assert parse_rules(None) == ()


@pytest.mark.parametrize(
    ("subject", "binding_namespace", "expected"),
    [
        ({"kind": "User", "name": "system:serviceaccount:y:x"}, "", True),
        ({"kind": "User", "name": "x"}, "", False),
        ({"kind": "Group", "name": "g"}, "", True),
        ({"kind": "Group", "name": "system:serviceaccount:y:x"}, "", False),
        ({"kind": "ServiceAccount", "name": "x", "namespace": "y"}, "other", True),
        ({"kind": "ServiceAccount", "name": "x", "namespace": "other"}, "y", False),
        ({"kind": "ServiceAccount", "name": "x"}, "y", True),
        ({"kind": "ServiceAccount", "name": "x"}, "", False),
        ({"kind": "Robot", "name": "g"}, "", False),
    ],
)
def test_subject_is_the_user_or_one_of_its_groups(subject, binding_namespace, expected):
    user = User(name="system:serviceaccount:y:x", groups=("g",))
    assert is_subject(subject, user, binding_namespace=binding_namespace) is expected
