"""The dev server's `pods/log`, read by kubectl and by `--at`."""

from tests.support.api_server import Kind
from tests.support.cluster import running_cluster
from tests.support.past import FAILOVER, ask, line

POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "speaker-a", "namespace": "default", "labels": {"component": "speaker"}},
    "spec": {"nodeName": "n1", "containers": [{"name": "speaker", "image": "ferrolb"}]},
}


def test_files_are_served_as_logs(tmp_path):
    move = line("03:14:07", **FAILOVER)
    (tmp_path / "speaker-a.log").write_text(move)
    (tmp_path / "controller.log").write_text(line("03:00:00", kind="controller", state="standby"))
    with running_cluster(tmp_path, f"--pod-logs={tmp_path}", kind=Kind.DEV) as cluster:
        cluster.apply(POD)
        assert cluster.kubectl("logs", "-n=default", "speaker-a").strip() == move.strip()
        assert "no such log" in cluster.kubectl("logs", "-n=default", "speaker-a", "-p", ok=False)
        answer = ask("shop/web", "--kubeconfig", cluster.kubeconfig, "--at=2025-01-15T03:14Z")
    assert (answer["code"], answer["unknown"]) == ("speakerSilent", [])
