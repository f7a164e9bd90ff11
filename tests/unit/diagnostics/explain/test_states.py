"""What `explain` says about an address that is on its way to another node."""

from tests.unit.diagnostics.explain.saved_objects import OURS, facts


def test_it_names_the_state_of_this_address_alone(run):
    unsettled = [
        {"address": "10.0.0.8", "state": "asking", "reason": "n1 has not agreed"},
        {"address": "10.0.0.9", "state": "leaving"},
    ]
    text = run([*OURS, facts("n2", unsettled=unsettled)], "explain", "service", "default/web").text
    assert "asking: n1 has not agreed" in text
    assert "leaving" not in text
