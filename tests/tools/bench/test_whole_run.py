"""The cases that need no lab fill their rows; how fast anything is, no test judges."""

import subprocess
import sys

import pytest
from bench.programs import ROOT
from bench.rows import SECTIONS
from tests.support.repetitions import variants


@pytest.mark.parametrize("case", variants("controller", long=["takeover"]))
def test_a_case_fills_each_of_its_rows(case, tmp_path, monkeypatch):
    monkeypatch.delenv("FERROLB_METALLB_DIR", raising=False)
    words = ["--quick", "--dev-server", f"--case={case}", f"--results={tmp_path}"]
    argv = [sys.executable, "-m", "bench", *words]
    table = subprocess.check_output(argv, cwd=ROOT, text=True, timeout=120)
    labels = [line.split("|")[1].strip() for line in table.splitlines()[2:]]
    assert labels == [row.label for row in SECTIONS[case].rows]
    assert "not measured" not in table
