"""`--at` on what earlier releases logged in the night of `tests/programs/night.py`."""

import json
from pathlib import Path

import pytest
from tests.support.past import ask

RELEASED = Path(__file__).parents[3] / "vectors/released"


@pytest.mark.rule("PAST-2")
@pytest.mark.parametrize("release", ["0.4.0", "0.10.0"])
def test_each_fault_has_the_cause_that_its_own_release_named(release):
    folder = RELEASED / f"night-{release}"
    faults = json.loads(folder.with_name(f"{folder.name}.json").read_text())
    assert len(faults) == 20
    for name, at, code in faults:
        answer = ask(name, "--from", folder, "--at", at)
        assert (answer["code"], answer["repeated"], answer["unknown"]) == (code, None, []), answer
