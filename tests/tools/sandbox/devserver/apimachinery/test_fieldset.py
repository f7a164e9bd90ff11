import pytest

from ferrolb.sandbox.devserver.apimachinery import ManagedFieldsError
from ferrolb.sandbox.devserver.apimachinery.fieldset import (
    decode_fields,
    path_text,
)

PORT = 'k:{"port":80,"protocol":"TCP"}'


@pytest.mark.parametrize(
    "encoded",
    [
        None,
        [],
        {"f:a": "x"},
        {"a": {}},
        {"x:a": {}},
        {"k:[1]": {}},
        {"k:{": {}},
        {"v:": {}},
    ],
)
def test_bad_fields_are_refused(encoded):
    with pytest.raises(ManagedFieldsError):
        decode_fields(encoded)


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ((), ""),
        (("f:spec", "f:ports", PORT, "f:nodePort"), '.spec.ports[port=80,protocol="TCP"].nodePort'),
        (("f:metadata", "f:finalizers", 'v:"a"'), '.metadata.finalizers[="a"]'),
        (("f:a", "v:1", "i:2"), ".a[=1][2]"),
    ],
)
def test_path_as_messages_have_it(path, text):
    assert path_text(path) == text
