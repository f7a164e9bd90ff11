import pytest

from ferrolb.diagnostics.ui.remedies import steps_of


@pytest.mark.parametrize(
    ("lines", "steps"),
    [
        (
            ["kubectl a", "kubectl b", "# or wait"],
            [("", ["kubectl a", "kubectl b"]), ("or wait", [])],
        ),
        (["# on a client:", "ferrolb a"], [("on a client:", ["ferrolb a"])]),
        (["# wait", "kubectl a"], [("wait", []), ("", ["kubectl a"])]),
        (["# for x: y: kubectl edit a"], [("for x: y:", ["kubectl edit a"])]),
        (["# ip forwarding is off"], [("ip forwarding is off", [])]),
        (
            ["kubectl a", "# this cuts:", "# kubectl b", "# printf c | kubectl d", "kubectl e"],
            [
                ("", ["kubectl a"]),
                ("this cuts:", ["kubectl b", "printf c | kubectl d"]),
                ("", ["kubectl e"]),
            ],
        ),
        (
            ["# this cuts:", "# first, tell them", "# kubectl b"],
            [("this cuts: first, tell them", ["kubectl b"])],
        ),
    ],
)
def test_a_command_is_copied_only_with_those_of_the_same_side_effect(lines, steps):
    assert steps_of(lines) == steps
