"""`ferrolb gather`, and the commands that read its archive."""

import json
import zipfile

import pytest
from click.testing import CliRunner
from tests.integration.users import as_user
from tests.support.api_server import Kind
from tests.support.cluster import advertisement, node, pool, running_cluster, service
from tests.support.past import FAILOVER, line
from tests.unit.diagnostics.explain.saved_objects import DOWN, NOON, facts

from ferrolb.cli.root import root

OBJECTS = """
apiVersion: v1
kind: Secret
metadata: {name: memberlist, namespace: metallb-system}
stringData: {secretkey: hush-secret}
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata:
  name: router
  namespace: metallb-system
  annotations: {kapp.k14s.io/original: '{"spec":{"password":"hush-copy"}}'}
spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.254, password: hush-peer}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: bgpextras, namespace: metallb-system}
data: {extras: key-string hush-extras}
---
apiVersion: v1
kind: Pod
metadata: {name: speaker-a, namespace: metallb-system, labels: {component: speaker}}
spec:
  nodeName: n1
  containers:
  - name: speaker
    image: ferrolb
    args: [--ml-secret-key, hush-flag, --ml-bindaddr=192.0.2.200]
    env: [{name: METALLB_ML_SECRET_KEY, value: hush-variable}]
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: default, labels: {app: web}}
spec:
  containers:
  - {name: web, image: web, args: [-phush-short], env: [{name: DB, value: hush-backend}]}
---
apiVersion: v1
kind: Pod
metadata: {name: hush-unrelated, namespace: default}
spec: {containers: [{name: other, image: other}]}
"""

CRASHED = {
    "containerStatuses": [
        {"name": "speaker", "restartCount": 1, "state": {"waiting": {"reason": "Error"}}}
    ]
}


def run(*words):
    return CliRunner().invoke(root, [str(one) for one in words], catch_exceptions=False)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("gather")
    dump = '{"caller":"main.go:1","config":"{\\"Password\\":\\"hush-log\\"}"}\n'
    (folder / "speaker-a.log").write_text(line("03:14:07", **FAILOVER) + dump + "no socket\n")
    with running_cluster(folder, "--rbac", f"--pod-logs={folder}", kind=Kind.DEV) as up:
        up.apply(pool("lan", "192.0.2.1/32"), advertisement(), node("n1"))
        up.apply(service("web", selector={"app": "web"}))
        (folder / "objects.yaml").write_text(OBJECTS)
        up.kubectl("apply", "-f", str(folder / "objects.yaml"))
        state = facts(pod="", sessions=[{**DOWN, "failure": "wrongOwnAS"}])
        state["status"]["conditions"][0] |= {"reason": "Observed", "lastTransitionTime": NOON}
        up.apply(state)
        where = ("-n=metallb-system", "configurationstate/speaker-n1", "--subresource=status")
        up.kubectl("patch", *where, "--type=merge", "-p", json.dumps(state))
        up.apply(service("theirs"))
        foreign = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": "198.51.100.1"}]}}})
        where = ("service/theirs", "--subresource=status", "--field-manager=kube-vip")
        up.kubectl("patch", *where, "--type=merge", "-p", foreign)
        where = ("-n=metallb-system", "pod/speaker-a", "--subresource=status")
        up.kubectl("patch", *where, "--type=merge", "-p", json.dumps({"status": CRASHED}))
        yield up


@pytest.fixture(scope="module")
def archive(cluster, tmp_path_factory):
    folder = tmp_path_factory.mktemp("must-gather")
    done = run("gather", folder, "--kubeconfig", cluster.kubeconfig)
    assert done.exit_code == 0, done.output
    assert "missing" not in done.output
    [path] = folder.iterdir()
    return path


def contents(archive):
    with zipfile.ZipFile(archive) as packed:
        return {name: packed.read(name) for name in packed.namelist()}


def repacked(archive, target, changes):
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as packed:
        for name, data in (contents(archive) | changes).items():
            if data is not None:
                packed.writestr(name, data)
    return target


def test_archive_has_no_secret(archive):
    files = contents(archive)
    assert [name for name, data in files.items() if b"hush" in data] == []
    assert b"last-applied" in files["objects/bgppeers.json"]
    assert b"--ml-bindaddr=192.0.2.200" in files["objects/pods.json"]
    assert archive.stat().st_mode & 0o777 == 0o600


def test_sessions_can_be_read_without_this_program(archive):
    [session] = json.loads(contents(archive)["sessions.json"])["speaker-n1"]
    assert (session["peer"], session["failure"]) == ("router", "wrongOwnAS")


def test_objects_beyond_the_limit_are_not_loaded(archive, tmp_path, monkeypatch):
    monkeypatch.setattr("ferrolb.diagnostics.collect.archived.MAX_SAVED_JSON_BYTES", 1 << 20)
    many = {"objects/services.json": b'{"metadata":{"name":"a"}}\n' * 10_000}
    done = run("status", "--from", repacked(archive, tmp_path / "a.zip", many))
    assert (done.exit_code, "beyond the limit of 1 MiB" in done.output) == (2, True)


@pytest.mark.parametrize(
    "question",
    [
        "status",
        "preflight",
        "explain default/web",
        "explain default/theirs",
        "explain peer/router",
        "explain pool/lan",
        "explain node/n1",
        "plan --delete ipaddresspool/lan",
        "migrate check --back",
        "explain shop/web --at 2025-01-15T03:14Z",
    ],
)
def test_archive_gives_the_answer_of_the_cluster(cluster, archive, question):
    live, saved = (
        json.loads(run(*question.split(), "-ojson", source).output)
        for source in (f"--kubeconfig={cluster.kubeconfig}", f"--from={archive}")
    )
    for answer in (live, saved):
        answer["causes"] = [one["text"] for one in answer["causes"]]
        answer["unknown"] = [one for one in answer["unknown"] if "no Pod of" not in one]
    for field in ("code", "verdict", "causes", "unknown"):
        assert saved[field] == live[field]


def test_archive_has_the_last_error_and_the_other_writer(archive):
    assert "no socket" in run("explain", "node/n1", "--from", archive).output
    assert "kube-vip" in run("explain", "default/theirs", "--from", archive).output


def test_archive_is_found_in_a_folder_and_after_unpacking(archive, tmp_path):
    with zipfile.ZipFile(archive) as packed:
        packed.extractall(tmp_path / "report")
    answers = {
        run("explain", "peer/router", "--from", one).output
        for one in (archive, archive.parent, tmp_path)
    }
    assert len({one.partition("\n")[0] for one in answers}) == 1


def test_missing_rights_are_named_then_and_later(cluster, tmp_path):
    cluster.kubectl("create", "clusterrole", "few", "--verb=get,list", "--resource=services")
    cluster.kubectl("create", "clusterrolebinding", "few", "--clusterrole=few", "--user=few")
    done = run("gather", tmp_path / "a.zip", "--kubeconfig", as_user(cluster, "few").kubeconfig)
    assert (done.exit_code, "missing: you may not list nodes" in done.output) == (0, True)
    later = run("explain", "node/n1", "--from", tmp_path / "a.zip")
    assert (later.exit_code, "you may not list nodes" in later.output) == (2, True)


@pytest.mark.parametrize(
    ("words", "user", "message"),
    [
        (["kept.zip"], "", "kept.zip exists"),
        (["no/folder.zip"], "", "cannot be written: No such file or directory"),
        ([".", "--since=yesterday"], "", "such as 90s"),
        ([".", "--since=1h", "--since-time=2026-01-01"], "", "either"),
        (["."], "stranger", "Nothing can be gathered: you may not"),
    ],
)
def test_failure_leaves_nothing_behind(cluster, tmp_path, words, user, message):
    (tmp_path / "kept.zip").write_text("mine")
    config = (as_user(cluster, user) if user else cluster).kubeconfig
    done = run("gather", tmp_path / words[0], *words[1:], "--kubeconfig", config)
    assert (done.exit_code, message in done.output) == (2, True), done.output
    assert [one.read_text() for one in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(
    ("name", "data", "message"),
    [
        ("ferrolb-gather.json", None, "was not written by ferrolb gather"),
        ("ferrolb-gather.json", b'{"format": 2}', "newer FerroLB"),
        ("ferrolb-gather.json", b"{", "is damaged: copy it again"),
        ("objects/services.json", None, "is missing"),
        ("objects/services.json", b"[]\n", "has a line that is no object"),
        pytest.param("objects/services.json", b" " * (9 << 20), "is larger than", id="long"),
    ],
)
def test_damaged_file_is_named(archive, tmp_path, name, data, message):
    done = run("status", "--from", repacked(archive, tmp_path / "a.zip", {name: data}))
    assert (done.exit_code, message in done.output) == (2, True), done.output


@pytest.mark.parametrize("question", ["status", "status --at 03:14", "ui --no-browser"])
def test_truncated_archive_is_named(archive, tmp_path, question):
    (tmp_path / "a.zip").write_bytes(archive.read_bytes()[:-100])
    done = run(*question.split(), "--from", tmp_path / "a.zip")
    assert (done.exit_code, "is incomplete or damaged" in done.output) == (2, True), done.output


def test_no_changed_byte_ends_in_a_traceback(archive, tmp_path):
    data = archive.read_bytes()
    for at in range(0, len(data), len(data) // 60):
        (tmp_path / "a.zip").write_bytes(data[:at] + bytes([data[at] ^ 0xFF]) + data[at + 1 :])
        assert run("explain", "pool/lan", "--from", tmp_path / "a.zip").exit_code in {0, 1, 2}
