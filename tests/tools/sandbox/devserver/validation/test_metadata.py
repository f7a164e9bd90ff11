"""Names, labels, annotations, finalizers and owners that are accepted and refused."""

import pytest

from ferrolb.sandbox.devserver.validation.metadata import MAX_ANNOTATIONS_BYTES, validate_metadata
from ferrolb.sandbox.devserver.validation.names import NameRule


def errors(rule=NameRule.SUBDOMAIN, **metadata):
    found = validate_metadata({"name": "a", **metadata}, rule=rule)
    return [error.field for error in found]


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("labels", {"a/b/c": "x"}),
        ("labels", {"/a": "x"}),
        ("labels", {"A.b/": "x"}),
        ("labels", {"B@d": "x"}),
        ("labels", {"a" * 64: "x"}),
        ("labels", {"a": "-"}),
        ("labels", {"a": "b" * 64}),
        ("labels", "text"),
        ("annotations", {"a b": "x"}),
        ("annotations", {"a": "x" * MAX_ANNOTATIONS_BYTES}),
        ("annotations", []),
        ("finalizers", ["no space"]),
        ("finalizers", [1]),
        ("finalizers", "text"),
        ("ownerReferences", "text"),
    ],
)
def test_refused(field, value):
    assert set(errors(**{field: value})) == {f"metadata.{field}"}


def test_members_that_are_no_strings_are_named():
    assert errors(labels={"a": 1}) == ["metadata.labels.a"]
