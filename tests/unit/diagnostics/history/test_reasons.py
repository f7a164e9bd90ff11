"""Whether the history calls a move a fault depends on its logged reason."""

import pytest
from tests.support.past import FAILOVER, ask, line


@pytest.mark.parametrize(
    ("words", "code", "severity", "seconds"),
    [
        ("notServing", "nodeNotServing", "error", None),
        ("stopped deserted", "nodeNotServing", "error", None),
        ("networkUnavailable", "networkUnavailable", "error", None),
        ("maintenance", "maintenance", "ok", 0),
        ("otherNodesAddress", "otherNodesAddress", "ok", 0),
        ("ofALaterRelease", "elected", "ok", 0),
    ],
)
def test_a_move_after_a_fault_has_an_outage_of_unknown_length(
    tmp_path, words, code, severity, seconds
):
    inputs = {"flags": "partial", "nodes": {"n1": "", "n2": words}}
    record = FAILOVER | {"for": 0, "inputs": inputs}
    (tmp_path / "speaker.log").write_text(line("03:14:07", **record))
    answer = ask("shop/web", "--from", tmp_path, "--at=2025-01-15T03:14Z")
    assert (answer["code"], answer["severity"]) == (code, severity)
    assert answer["change"]["secondsWithoutAnswer"] == seconds
