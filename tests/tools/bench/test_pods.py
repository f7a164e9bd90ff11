import json

from bench.__main__ import main
from click.testing import CliRunner


def test_pods_are_left_out_with_a_reason_where_no_real_nodes_can_run(monkeypatch):
    monkeypatch.setattr("bench.__main__.missing_nodes", lambda: "real nodes need root")
    done = CliRunner().invoke(main, ["--case=pods", "-o", "json"])
    assert done.exit_code == 0, done.output
    report = json.loads(done.stdout)
    assert "As Pods: real nodes need root" in report["left_out"]
    assert report["results"] == []
