"""What a request names and asks for: paths, representations, parameters, discovery forms."""

import pytest

from ferrolb.sandbox.devserver.kinds.registry import version_rank
from ferrolb.sandbox.devserver.requests.calls import MAX_QUERY_FIELDS, parse_query
from ferrolb.sandbox.devserver.requests.negotiation import Form, Representation, negotiate
from ferrolb.sandbox.devserver.responses.errors import ApiError


@pytest.mark.parametrize(
    ("accept", "expected"),
    [
        ("", Representation()),
        ("*/*", Representation()),
        ("application/json", Representation()),
        ("application/json;as=Table;v=v1;g=meta.k8s.io,application/json",
         Representation(Form.TABLE)),
        ("application/json;as=Table;v=v1beta1;g=meta.k8s.io",
         Representation(Form.TABLE, "v1beta1")),
        ("application/json;as=Table;v=v9;g=meta.k8s.io, application/json", Representation()),
        ("application/vnd.kubernetes.protobuf, application/json;q=0.5", Representation()),
        ("application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io",
         Representation(Form.METADATA)),
        ("application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io",
         Representation(Form.METADATA_LIST)),
    ],
)  # fmt: skip
def test_first_representation_that_can_be_served(accept, expected):
    assert negotiate(accept) == expected


def test_versions_are_ranked_as_the_api_ranks_them():
    ranked = ["v10", "v2", "v1", "v11beta2", "v10beta3", "v3beta1", "v12alpha1", "foo1", "foo10"]
    shuffled = sorted(ranked)
    assert shuffled != ranked
    assert sorted(shuffled, key=version_rank) == ranked


def test_query_keeps_the_first_of_each_name_and_has_a_limit():
    assert parse_query(b"a=1&a=2&b=&c=%20x") == {"a": "1", "b": "", "c": " x"}
    with pytest.raises(ApiError):
        parse_query(b"&".join(b"a=1" for _ in range(MAX_QUERY_FIELDS + 1)))
