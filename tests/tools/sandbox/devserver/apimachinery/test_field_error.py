import pytest

from ferrolb.sandbox.devserver.apimachinery import (
    format_value,
)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("a\n", '"a\\n"'),
        (True, "true"),
        (None, "null"),
        (1.0, "1"),
        (1.5, "1.5"),
        (1e300, "1e+300"),
        (float("inf"), "+Inf"),
        (float("-inf"), "-Inf"),
        (float("nan"), "NaN"),
        ({"b": [1, "<"], "a": None}, '{"a":null,"b":[1,"\\u003c"]}'),
    ],
)
def test_value_in_a_message(value, text):
    assert format_value(value) == text
