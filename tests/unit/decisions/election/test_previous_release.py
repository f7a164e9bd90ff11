import re
from pathlib import Path

import pytest

from ferrolb.decisions.election import (
    MARK,
    PREVIOUS_RELEASE,
    PROTOCOL,
    Report,
    gossip_inputs,
    with_report,
)

ROOT = Path(__file__).parents[4]


def test_the_previous_release_rises_with_the_first_change_after_a_release():
    versions = re.findall(r"^## (\S+) \(\d", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    has_changes = any(ROOT.glob("changes/*.*.md"))
    assert PREVIOUS_RELEASE.version in versions[: 1 if has_changes else 2]


@pytest.mark.parametrize("protocol", [PROTOCOL, 0])
def test_its_speakers_get_the_flags_that_they_read_and_ours_need_none(protocol):
    flags = {b"+flows"}
    metadata = with_report(MARK, Report(protocol=protocol, is_starting=True), sessions=["a"])
    assert flags <= set(metadata.split())
    without = b" ".join(word for word in metadata.split() if word not in flags)
    assert gossip_inputs({"n1": without}) == gossip_inputs({"n1": metadata})
