"""OpenShift's `oc adm must-gather` with FerroLB's image, as the manual describes it."""

import json

import pytest
from tests.nodes.conftest import TAG
from tests.support.checking import ask, printed
from tests.support.installers import ROOT, run

pytestmark = [pytest.mark.alone, pytest.mark.long]


def test_status_reads_what_oc_has_gathered(cluster, web, tmp_path):
    oc = run(ROOT / "scripts/fetch_tool.sh", "oc").strip()
    flags = (f"--image=localhost/ferrolb:{TAG}", f"--dest-dir={tmp_path}", "--node-name=n1")
    run(oc, "adm", "must-gather", *flags, **cluster.environment)
    saved = json.loads(ask("status", f"--from={tmp_path}", "-ojson").text)
    live = json.loads(printed(cluster, "status", "-ojson"))
    assert saved["speakers"]["ready"] == 3
    assert saved["services"]["served"] == live["services"]["served"] > 0
    assert web in ask("explain", "default/web", f"--from={tmp_path}").first
