"""Collections that are deleted while others delete from them: each deletion waits for the disk."""

from pathlib import Path

from tests.fakes.devserver import run_devserver

from ferrolb.sandbox.devserver import DevServerOptions

PATH = "/api/v1/namespaces/default/configmaps"


def test_what_has_gone_meanwhile_is_no_failure(tmp_path: Path) -> None:
    options = DevServerOptions(data_dir=tmp_path / "data")
    with run_devserver(tmp_path, options) as server:
        owner = server.http.post(PATH, json={"metadata": {"name": "a"}}).json()
        reference = {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "name": "a",
            "uid": owner["metadata"]["uid"],
        }
        for number in range(20):
            metadata = {"name": f"b{number}", "ownerReferences": [reference]}
            assert server.http.post(PATH, json={"metadata": metadata}).status_code == 201
        server.http.post(PATH, json={"metadata": {"name": "c"}})
        answer = server.http.delete(PATH)
        assert (answer.status_code, len(answer.json()["items"])) == (200, 22)
        assert server.http.get(PATH).json()["items"] == []
