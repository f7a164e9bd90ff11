"""A line that MetalLB refuses: what is wrong with it, and what to write instead."""

import pytest
from tests.support.config_objects import parse, pool_object

from ferrolb.decisions.config import BadEntry, parse_entry
from ferrolb.decisions.config.diagnosis import explain_line

RANGE = "192.168.1.10-192.168.1.20"


@pytest.mark.parametrize(
    ("line", "wrong", "write"),
    [
        ("192.168.1.10", "no prefix length", "192.168.1.10/32"),
        ("2001:db8::1", "no prefix length", "2001:db8::1/128"),
        # dashes, blanks and digits that only look right
        ("192.168.1.10\u2013192.168.1.20", 'EN DASH (U+2013) instead of "-"', RANGE),
        ("192.168.1.10 \u2014 192.168.1.20", 'EM DASH (U+2014) instead of "-"', RANGE),
        ("192.168.1.10\u2212192.168.1.20", 'MINUS SIGN (U+2212) instead of "-"', RANGE),
        ("192.168.1.10\u2011192.168.1.20", "NON-BREAKING HYPHEN (U+2011)", RANGE),
        ("192.168.1.10/32\u00a0", "NO-BREAK SPACE (U+00A0)", "192.168.1.10/32"),
        ("192.168.1.10\u200b/32", "ZERO WIDTH SPACE (U+200B)", "192.168.1.10/32"),
        ("\ufeff192.168.1.10/32", "ZERO WIDTH NO-BREAK SPACE (U+FEFF)", "192.168.1.10/32"),
        ("\uff11\uff10.0.0.0/8", "FULLWIDTH DIGIT ONE (U+FF11)", "10.0.0.0/8"),
        ("\u0661\u0660.0.0.0/8", "ARABIC-INDIC DIGIT ONE (U+0661)", "10.0.0.0/8"),
        ("10\u30020\u30020\u30020/8", "IDEOGRAPHIC FULL STOP (U+3002)", "10.0.0.0/8"),
        ("\u201c10.0.0.0/8\u201d", "LEFT DOUBLE QUOTATION MARK (U+201C)", "10.0.0.0/8"),
        ("10.0.0.0/8\x00", "control character (U+0000)", "10.0.0.0/8"),
        ("192.168.1.O/24", "a letter that looks like a digit", "192.168.1.0/24"),
        # white space
        ("10.0.0.0/8 ", "white space at the end", "10.0.0.0/8"),
        ("10.0.0.0/8\t", "white space at the end", "10.0.0.0/8"),
        ("10.0.0.0/8\n", "white space at the end", "10.0.0.0/8"),
        (" 10.0.0.0/8", "white space at the start", "10.0.0.0/8"),
        ("10.0.0.0 / 8", "white space inside", "10.0.0.0/8"),
        # what other programs take
        ("192.168.1.0/255.255.255.0", "a netmask instead", "192.168.1.0/24"),
        ("192.168.1.0 255.255.255.0", "a netmask instead", "192.168.1.0/24"),
        ("192.168.1.0/0.0.0.255", "a netmask instead", "192.168.1.0/24"),
        ("192.168.001.010/32", "leading zeros", "192.168.1.10/32"),
        ("192.168.1.010-192.168.1.020", "leading zeros", RANGE),
        ("192.168.1/24", "fewer than four parts", "192.168.1.0/24"),
        ("192.168.1.*", "placeholder for any number", "192.168.1.0/24"),
        ("192.168.x.x", "placeholder for any number", "192.168.0.0/16"),
        ("10.0.0.0\\8", 'a "\\" instead of a "/"', "10.0.0.0/8"),
        # ranges
        ("192.168.1.10-20", "shortened end", RANGE),
        ("192.168.1.10-1.20", "shortened end", RANGE),
        ("2001:db8::10-20", "shortened end", "2001:db8::10-2001:db8::20"),
        ("192.168.1.20-192.168.1.10", "ends before it starts", RANGE),
        ("192.168.1.10/24 - 192.168.1.20/24", "a prefix length in a range", RANGE),
        ("192.168.1.10 to 192.168.1.20", 'no "-"', RANGE),
        ("192.168.1.10..192.168.1.20", 'no "-"', RANGE),
        ("192.168.1.10/192.168.1.20", 'a "/" between two addresses', RANGE),
        # what belongs elsewhere
        ('"10.0.0.0/8"', "quotes inside the text", "10.0.0.0/8"),
        ("'10.0.0.0/8'", "quotes inside the text", "10.0.0.0/8"),
        ("- 10.0.0.0/8", '"- " of a list', "10.0.0.0/8"),
        ("10.0.0.0/8 # web", "a comment", "10.0.0.0/8"),
        ("10.0.0.0/8,", "a comma or semicolon at the end", "10.0.0.0/8"),
        ("192.168.1.10:80", "a port and no prefix length", "192.168.1.10/32"),
        ("[2001:db8::1]/64", "brackets", "2001:db8::1/64"),
        ("[2001:db8::1]:80", "a port and brackets", "2001:db8::1/128"),
        ("http://192.168.1.10", "a scheme as of a URL", "192.168.1.10/32"),
        ("fe80::1%eth0/64", "a zone", "fe80::1/64"),
        ("fe80::1%eth0-fe80::2", "a zone", "fe80::1-fe80::2"),
    ],
)
def test_a_typo_is_named_and_corrected(line: str, wrong: str, write: str) -> None:
    assert isinstance(parse_entry(line), BadEntry)
    assert not isinstance(parse_entry(write), BadEntry)
    cause = explain_line(line)
    assert cause.startswith("it has ")
    assert wrong in cause
    assert cause.endswith(f"; write {write}")


@pytest.mark.parametrize(
    ("line", "entries"),
    [
        ("10.0.0.1/32,10.0.0.2/32", ["10.0.0.1/32", "10.0.0.2/32"]),
        ("10.0.0.1, 10.0.0.2", ["10.0.0.1/32", "10.0.0.2/32"]),
        ("10.0.0.1/32 10.0.0.2/32", ["10.0.0.1/32", "10.0.0.2/32"]),
        ("10.0.0.1/32\n10.0.0.2/32\n", ["10.0.0.1/32", "10.0.0.2/32"]),
        ("- 10.0.0.1/32\n- 10.0.0.2/32\n", ["10.0.0.1/32", "10.0.0.2/32"]),
        ("10.0.0.1 - 10.0.0.2; 10.0.0.4-10.0.0.5", ["10.0.0.1-10.0.0.2", "10.0.0.4-10.0.0.5"]),
    ],
)
def test_several_entries_in_one_text(line: str, entries: list[str]) -> None:
    expected = f"it has 2 entries in one; list each by itself: {', '.join(entries)}"
    assert explain_line(line) == expected


def test_many_entries_in_one_text_are_not_all_said_again() -> None:
    cause = explain_line(",".join(["10.0.0.0/8"] * 50))
    assert "50 entries" in cause
    assert len(cause) < 120


@pytest.mark.parametrize(
    "placeholder",
    ["{{ .Values.range }}", "${LB_RANGE}", "$LB_RANGE", "$(LB_RANGE)", "<ip>", "__IP__", "%IP%"],
)
@pytest.mark.parametrize("around", ["{}", "{}/32", "10.0.0.1-{}"])
def test_a_placeholder_that_nothing_has_filled_in(placeholder: str, around: str) -> None:
    cause = explain_line(around.format(placeholder))
    assert cause.startswith(f"{placeholder} is a placeholder that nothing has filled in")


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("lb.example.org", "it is a name, and a pool holds addresses"),
        ("my-host.example.org", "it is a name, and a pool holds addresses"),
        ("auto", "it is a name, and a pool holds addresses"),
        ("192.168.1", "192.168.1 has 3 parts, an IPv4 address has 4"),
        ("192.168.1.1.1/32", "192.168.1.1.1 has 5 parts, an IPv4 address has 4"),
        ("192.168.1.256/32", "192.168.1.256 has the part 256, the largest is 255"),
        ("192.168.1.9-192.168.1.300", "192.168.1.300 has the part 300, the largest is 255"),
        ("10.0.0.0/33", "its prefix length is 33, not a number from 0 to 32"),
        ("2001:db8::/129", "its prefix length is 129, not a number from 0 to 128"),
        ("10.0.0.0/", "its prefix length is missing, not a number from 0 to 32"),
        ("192.168.1.0/255.0.255.0", "its prefix length is 255.0.255.0, not a number"),
        ("1.2.3.4-2001::1", "one end is IPv4 and the other IPv6"),
        ("2001::1-1.2.3.4", "one end is IPv4 and the other IPv6"),
        ("10.0.0.1-", "a range has an address on both sides"),
        ("10.0.0.1-10.0.0.2-10.0.0.3", 'it has more than one "-"'),
        ("2001:db8::1::2/64", 'an IPv6 address has "::" once at most'),
        ("00:11:22:33:44:55", "it has 6 groups, an IPv6 address has 8"),
        ("", "it is empty; write a prefix like"),
        ("   ", "it is empty; write a prefix like"),
        ("2001:db8::g/64", "write a prefix like"),
        ("10.0.0.0/8," * 200, "it is too long for one entry"),
    ],
)
def test_what_nobody_can_mend_is_named(line: str, cause: str) -> None:
    assert isinstance(parse_entry(line), BadEntry)
    assert explain_line(line).startswith(cause)


def test_the_cause_follows_metallbs_sentence() -> None:
    (error,) = parse(pool_object("office", "10.0.0.0/8 ")).errors
    assert error.text == (
        'parsing address pool office: invalid CIDR "10.0.0.0/8 " in pool "office": invalid CIDR '
        '"10.0.0.0/8 ": it has white space at the end; write 10.0.0.0/8'
    )


def test_a_long_line_leaves_room_for_its_cause() -> None:
    line = ",".join(["192.168.1.10-192.168.1.20"] * 35)
    (error,) = parse(pool_object("office", line)).errors
    assert len(error.text) <= 1024
    assert error.text.startswith("parsing address pool office: invalid CIDR")
    assert "it has 35 entries in one" in error.text


@pytest.mark.parametrize(
    "line", ["192.168.1.240-192.68.1.250", "192.168.1.240-192.168.1.25", "10.9.0.10-10.0.0.20"]
)
def test_a_range_reversed_by_one_digit_is_not_simply_swapped(line):
    assert "look for a lost or wrong digit" in explain_line(line)
