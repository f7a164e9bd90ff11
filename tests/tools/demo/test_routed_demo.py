"""`make run MODE=bgp`, with whatever router the machine has."""

import re
import shutil
import subprocess
import sys

import pytest
from tests.support.api_server import wanted_kind

DEADLINE_S = 300
"""It takes ten on an idle machine."""


@pytest.mark.long
def test_a_node_leaves_a_router_s_table_and_no_request_is_lost() -> None:
    if shutil.which("bird", path="/usr/sbin") is None and shutil.which("vtysh") is None:
        pytest.skip("needs frr or bird2")
    done = subprocess.run(
        [sys.executable, "-m", "ferrolb", "demo", "--mode=bgp", "--api", wanted_kind()],
        capture_output=True,
        text=True,
        timeout=DEADLINE_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    shown = r"ip route show 192\.168\.100\.1\n(.*(?:\n\s+nexthop .*)*)"
    before, after = re.findall(shown, done.stdout)
    hops = [f"10.99.0.{number}" for number in (11, 12, 13)]
    assert sorted(re.findall(r"via (\S+)", before)) == hops
    assert sorted(re.findall(r"via (\S+)", after)) == hops[1:]
    assert re.search(r"^router +10\.99\.0\.2 +64513 +Established ", done.stdout, re.MULTILINE)
    assert re.search(r"^n3 +router +10\.99\.0\.2 +64512 +64513 +up$", done.stdout, re.MULTILINE)
    assert "every one was answered" in done.stdout
    assert "\n0 of 50 open connections broke" in done.stdout
