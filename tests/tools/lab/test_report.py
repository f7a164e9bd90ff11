"""What pytest prints when a test with a lab fails."""

import re
import subprocess
import sys
from pathlib import Path

FAILING = """
from ferrolb.sandbox.lab import Lab, LabOptions

def test_fails(tmp_path):
    options = LabOptions(root=tmp_path, nodes=1, has_speakers=False, has_controller=False)
    with Lab.up(options) as lab:
        lab.exec("n1", "ip address add 192.168.100.5/32 dev eth0".split())
        lab.exec("n1", "arping -U -c 1 -I eth0 192.168.100.5".split())
        assert False
"""


def test_frames_and_logs_are_shown_although_the_lab_has_ended(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("r")
    monkeypatch.setenv("TMPDIR", str(folder))
    (folder / "test_it.py").write_text(FAILING)
    words = [
        "-p",
        "tests.support.lab_report",
        f"--basetemp={folder / 't'}",
        str(folder / "test_it.py"),
    ]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *words],
        cwd=Path(__file__).parents[3],
        capture_output=True,
        text=True,
        check=False,
    )
    assert re.search(r"\d\d:\d\d:\d\d\.\d+ \S+ n1 gratuitous-request 192\.168\.100\.5", done.stdout)
    assert re.search(r"end of devserver\.log -+\n.*serving on", done.stdout, re.DOTALL)
    [kept] = folder.glob("ferrolb-failed-*")
    assert str(kept) in done.stdout
    assert "serving on" in (kept / "devserver.log").read_text()
