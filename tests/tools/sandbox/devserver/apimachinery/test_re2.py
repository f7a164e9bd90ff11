"""Patterns of schemas."""

import pytest

from ferrolb.sandbox.devserver.apimachinery.re2 import is_match, pattern_error


@pytest.mark.parametrize(
    ("pattern", "text", "is_found"),
    [
        ("^a$", "a", True),
        ("^a$", "a\n", False),
        ("^a$", "a\0", False),
        ("^a\0$", "a\0", True),
        ("^[^\\x00]$", "a", True),
        ("b", "abc", True),
        (r"^\pL$", "ä", True),
        ("^(a+)+$", "a" * 10_000 + "X", False),
        ("(", "a", True),
    ],
)
def test_match(pattern: str, text: str, is_found: bool) -> None:
    assert is_match(pattern, text) is is_found


def test_invalid_escape_is_named_in_the_error() -> None:
    assert pattern_error(r"\8") == r"error parsing regexp: invalid escape sequence: `\8`"
    assert pattern_error(r"\d") is None
