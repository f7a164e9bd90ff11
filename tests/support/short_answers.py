"""Judges the length of a command's default output."""

import re

_DETAIL = re.compile(
    r"^  (controller|speakers|Services|ports|pool|endpoints|next|announced|steps|usage|speaker)  "
    r"|^  and \d+ more: -o wide",
    re.MULTILINE,
)


def assert_short(text):
    """Only findings may take an answer beyond ten lines."""
    assert len(text.splitlines()) <= 10 or not _DETAIL.search(text), text
