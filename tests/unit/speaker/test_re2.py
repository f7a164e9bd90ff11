r"""Expressions for interface names, judged by RE2 itself, which the CEL library brings along."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ferrolb.sandbox.devserver.apimachinery.cel_engine import match_pattern
from ferrolb.speaker.matching import Search
from ferrolb.speaker.re2 import MAX_DEPTH, ExpressionError, UnsupportedError, parse

PIECES = [
    *("a", "b", "A", "é", "1", "_", "-", "eth", "lo", ".", "^", "$", "|", "(", ")", "/", ":"),
    *("(?i)", "(?-i)", "(?i:", "(?:", "(?s)", "(?im-s:", "(?P<n>", "(?<m>", "(?=", "(?"),
    *("*", "+", "?", "{2}", "{1,}", "{0,2}", "{,2}", "{2,1}", "{1001}", "{", "}"),
    *("[", "]", "[^", "[a-c]", "[]a]", "[a-]", "[^-a]", "[c-a]"),
    *("[[:digit:]]", "[[:^alpha:]]", "[[:lower:]-]", "[[:nope:]]"),
    *(r"\d", r"\D", r"\w", r"\W", r"\s", r"\b", r"\B", r"\A", r"\z", r"\Z", r"\k", "\\"),
    *(r"\Q", r"\E", r"\Qa+b\E", r"\pL", r"\PN", r"\p{Lu}", r"\p{^Lu}", r"\P{Ll}", r"\p"),
    *(r"\x41", r"\x{e9}", r"\101", r"\1", r"\07", r"\.", r"\-", r"\_", r"\n"),
]
NAMES = ["", "eth0", "a", "A", "aab", "é", "É", "LO1", "a+b", "docker0", "br-1_2", "1", "a" * 15]


@given(st.lists(st.sampled_from(PIECES), min_size=1, max_size=6).map("".join))
@example("(?i)WLAN")
@example("a(?i)b|c")
@example("[[:digit:]]{2,}$")
@example("(a*)*b|(a{2}){3}")
@example("(?P<n>a)|(?P<n>b)")
def test_what_re2_finds_is_found_and_what_it_refuses_is_refused(expression):
    assert_like_re2(expression)


@pytest.mark.parametrize("form", ["{}", "a{}", "^a{}b", "^{}+$", "[{}]", "(?i)[^{}]", "{}a)"])
def test_each_piece_works_as_in_re2(form):
    for piece in (*PIECES, "**", "*?", r"\x{110000}", r"\p{Any}", r"a-\d", "X", r"\X"):
        assert_like_re2(form.format(piece))


def assert_like_re2(expression):
    _, problem = match_pattern(expression, "")
    if problem:
        with pytest.raises((ExpressionError, UnsupportedError)):
            parse(expression)
        return
    part = parse(expression)
    expected = {name: match_pattern(expression, name)[0] for name in NAMES}
    assert {name: Search(name).finds(part) for name in NAMES} == expected, expression


@pytest.mark.parametrize(
    "expression",
    ["(a|a|a|a|a|a|a|a)*b", "((((a*)*)*)*)*b", "(((a{1000}){1000}){1000}){1000}", "(a?){999}b"],
)
def test_no_expression_takes_for_ever(expression):
    # Python's engine would need hours
    assert not Search("a" * 15).finds(parse(expression))


def test_what_re2_knows_and_we_do_not_is_told_apart():
    with pytest.raises(UnsupportedError, match="'Greek' is not known here"):
        parse(r"\p{Greek}")
    with pytest.raises(UnsupportedError, match="nested"):
        parse("(" * (MAX_DEPTH + 1) + ")" * (MAX_DEPTH + 1))
    assert Search("a").finds(parse("(" * MAX_DEPTH + "a" + ")+" * MAX_DEPTH))


@pytest.mark.parametrize(
    ("expression", "message"),
    [
        ("a)", "unexpected )"),
        ("(a", "missing closing )"),
        ("[a", "missing closing ]"),
        ("*", "missing argument to repetition operator"),
        ("a**", "invalid nested repetition operator"),
        ("a{2,1}", "invalid repeat count: {2,1}"),
        (r"a\kb", r"invalid escape sequence: \k"),
        ("[c-a]", "invalid character class range: c-a"),
        ("[[:nope:]]", "invalid character class range: [:nope:]"),
    ],
)
def test_a_mistake_is_named(expression, message):
    with pytest.raises(ExpressionError) as refused:
        parse(expression)
    assert str(refused.value) == message
