"""What the labs of the benchmarks leave behind."""

import tempfile

import pytest
from bench.labs import running_lab
from bench.programs import BenchError

from ferrolb.sandbox.lab import LabOptions


def test_logs_outlast_the_lab_of_a_failed_step(tmp_path_factory, monkeypatch, capsys):
    root, temporary = tmp_path_factory.mktemp("lab"), tmp_path_factory.mktemp("tmp")
    monkeypatch.setattr(tempfile, "tempdir", str(temporary))
    options = LabOptions(root=root, nodes=1, has_speakers=False, has_controller=False)

    def step():
        with running_lab(options) as lab:
            raise BenchError(lab.log("devserver"))

    with pytest.raises(BenchError, match=r"\w") as failure:
        step()

    [kept] = temporary.glob("ferrolb-failed-*")
    assert str(kept) in capsys.readouterr().err
    assert (kept / "devserver.log").read_text() == str(failure.value)
