"""How an answer is cut to fit on a screen."""

import pytest

from ferrolb.diagnostics.report import MAX_LINES, Answer, Cause, Severity, render_text


@pytest.mark.parametrize(
    ("commands", "shown"),
    [
        (6, ["  a   broken", "  and 2 more: -o wide shows all"]),
        (7, ["  details are left out: -o wide shows all"]),
    ],
)
def test_omitted_causes_are_called_more_only_below_a_shown_one(commands, shown):
    causes = tuple(Cause(name, "broken") for name in "abc")
    answer = Answer(
        severity=Severity.ERROR, code="", verdict="Broken.", causes=causes, do=commands * ("true",)
    )
    lines = render_text(answer)
    assert lines[1 : lines.index("Do:")] == shown
    assert len(lines) == MAX_LINES


def test_findings_displace_details_and_are_never_omitted():
    findings = [Cause("problem", f"fault {n}", is_finding=True) for n in range(12)]
    answer = Answer(
        severity=Severity.ERROR,
        code="",
        verdict="Broken.",
        causes=(Cause("pool", "fine"), *findings),
    )
    _, *lines, last = render_text(answer)
    assert lines == [f"  problem   fault {n}" for n in range(12)]
    assert last == "  details are left out: -o wide shows all"
