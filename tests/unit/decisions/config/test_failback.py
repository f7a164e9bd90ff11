"""The annotation `ferrolb.io/failback`, as people type it."""

from math import inf

import pytest

from ferrolb.decisions.config import stray_annotations
from ferrolb.decisions.config.failback import read_failback


def read(value, key="ferrolb.io/failback"):
    return read_failback({"metadata": {"annotations": {key: value}}})


@pytest.mark.parametrize(
    ("value", "seconds"),
    [
        ("immediate", 0),
        (" Never\u00a0", inf),
        ("0", 0),
        ("90s", 90),
        ("1h 30m", 5400),
        ("10M", 600),
        ("10 min", 600),
        ("1d", 86400),
        ("1 week 2 Days", 777600),
        ("yes", 0),
        ("No", inf),
    ],
)
def test_a_value_is_read(value, seconds):
    assert read(value) == (seconds, [])


@pytest.mark.parametrize("value", ["", "soon", "1", "10", "-5m", "1 month", "9" * 5000 + "h"])
def test_a_wrong_value_is_reported_briefly_with_the_right_ones(value):
    seconds, [remark] = read(value)
    assert seconds is None
    assert "is not immediate, never, or a time such as 90s" in remark.message
    assert len(remark.message) < 300


@pytest.mark.parametrize(
    "key", ["metallb.io/failback", "ferrolb.io/fallback", "ferrolb.io/Failback"]
)
def test_a_misspelt_name_is_reported_and_has_no_effect(key):
    assert read("never", key) == (0, [])
    [remark] = stray_annotations("L2Advertisement", [key])
    assert 'did you mean "ferrolb.io/failback"?' in remark.message
