"""`ferrolb ui` as a process, without a browser."""

import re
import signal
from contextlib import suppress
from pathlib import Path

import httpx2
import pytest
from tests.integration.users import as_user
from tests.support.api_server import Kind
from tests.support.cluster import (
    DEADLINE_S,
    free_port,
    pool,
    running_cluster,
    service,
    start,
    wait_until,
)
from tests.support.serving import running_ui, save
from tests.unit.diagnostics.explain.saved_objects import OURS

from ferrolb.diagnostics.ui.views import VIEWS

TENANT = """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: NAME}
rules: [{apiGroups: [""], resources: [services], verbs: [VERBS]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: NAME}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: NAME}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: NAME}]
"""


@pytest.fixture(scope="module")
def ui(tmp_path_factory):
    folder = tmp_path_factory.mktemp("ui")
    browser = f"sh -c 'echo $0 > {folder}/new; mv {folder}/new {folder}/opened' %s"
    with running_ui(folder, f"--from={save(folder, OURS)}", browser=browser) as running:
        yield running


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("cluster")
    arguments = (f"--listen=127.0.0.1:{free_port()}", f"--data={folder / 'data'}", "--rbac")
    with running_cluster(folder, *arguments, kind=Kind.DEV) as up:
        up.apply(pool("lan", "192.0.2.0/30"), service("web"))
        yield up


@pytest.mark.rule("UI-2")
@pytest.mark.parametrize("path", ["", "events", "static/page.js"])
def test_only_get_with_the_token_and_a_loopback_name_is_answered(ui, path):
    def status(url, method="GET", **headers):
        with ui.http.stream(method, url, headers=headers) as response:  # events have no end
            return response.status_code

    root = ui.http.base_url.join("/")
    assert status(f"{root}{path}") == 403
    for wrong in ("0" * 32, "é"):
        assert status(f"{root}{wrong}/{path}") == 403
    for host in ("example.test", "127.0.0.1.example.test", "localhost:1@example.test"):
        assert status(path, Host=host) == 421
    for method in ("POST", "HEAD", "DELETE", "OPTIONS"):
        assert status(path, method) == 405
    with ui.http.stream("GET", path, headers={"Host": "localhost:8421"}) as response:
        policy = response.raise_for_status().headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy
    assert "unsafe" not in policy


@pytest.mark.rule("UI-2")
def test_it_listens_only_on_loopback(ui):
    listener = f"0100007F:{ui.http.base_url.port:04X} 00000000:0000 0A"
    wait_until("the kernel lists it", lambda: listener in Path("/proc/net/tcp").read_text())


@pytest.mark.rule("UI-2")
def test_the_address_on_the_browsers_command_line_works_once(ui):
    opened = ui.process.log.with_name("opened")
    wait_until("the browser is started", opened.exists)
    address = opened.read_text().strip()
    assert ui.http.get(address, follow_redirects=True).url == ui.address
    assert ui.http.get(address).status_code == 403


def test_bad_parameters_give_a_page(ui):
    for view in VIEWS:
        for query in ("", "name=%ff%00/&page=x", f"name={'a' * 5000}&page={'9' * 5000}", "q=%00"):
            text = ui.text(f"{view}?{query}")
            assert "Saved files, not live" in text
            assert "defect" not in text
    assert ui.http.get("parts").status_code == 404


def test_a_failed_start_names_the_cause(ui, tmp_path):
    for number, (argument, cause) in enumerate(
        (
            (f"--port={ui.http.base_url.port}", "choose another port"),
            ("--no-browser", "cannot be read"),
        )
    ):
        process = start("ui", f"--from={tmp_path}/absent", argument, log=tmp_path / str(number))
        assert process.popen.wait(DEADLINE_S) == 2
        [line] = process.text().splitlines()
        assert cause in line


@pytest.mark.rule("UI-3")
def test_the_server_ends_with_a_killed_command(tmp_path):
    def has_ended():
        with suppress(httpx2.TransportError):
            ui.http.get("?q=web")
            return False
        return True

    with running_ui(tmp_path, f"--from={save(tmp_path, OURS)}", f"--port={free_port()}") as ui:
        ui.process.stop(signal.SIGKILL)
        wait_until("nothing answers", has_ended)


@pytest.mark.rule("UI-3")
@pytest.mark.parametrize(
    ("user", "verbs", "cause"),
    [
        ("watcher", "list, watch", "you may not list ipaddresspools"),
        ("lister", "list", "You may not watch services"),
    ],
)
def test_missing_rights_are_shown(cluster, tmp_path, user, verbs, cause):
    cluster.apply(TENANT.replace("NAME", user).replace("VERBS", verbs))
    with running_ui(tmp_path, f"--kubeconfig={as_user(cluster, user).kubeconfig}") as ui:
        assert "There is no pool" not in ui.wait_text("pools", cause)
        for view in ("status", "nodes", "moves", "address?name=192.0.2.1"):
            assert "you may not" in ui.text(view).lower()


@pytest.mark.rule("UI-3")
def test_changes_need_no_list_and_an_outage_keeps_the_last_state(cluster, tmp_path):
    def lists():
        metrics = cluster.kubectl("get", "--raw=/metrics")
        lines = re.findall(r"^apiserver_request_total.*", metrics, re.MULTILINE)
        return [one for one in lines if '"LIST"' in one and '"services"' in one]

    with running_ui(tmp_path, f"--kubeconfig={cluster.kubeconfig}") as ui:
        before = lists()
        cluster.apply(service("new"))
        ui.wait_text("?q=new", "default/new")
        assert f"--kubeconfig={cluster.kubeconfig}" in ui.text("service?name=default/new")
        assert lists() == before != []
        cluster.kill_server()
        for path in ("services", "?q=new"):
            text = ui.wait_text(path, "No API server answers")
            assert re.search(r"Not current: this is the state of .+ UTC\..+default/new", text)
        cluster.restart_server()
        wait_until("the page is current", lambda: "Not current" not in ui.text("services"))


@pytest.mark.rule("UI-3")
def test_a_hung_api_server_is_reported(cluster, tmp_path):
    with running_ui(tmp_path, f"--kubeconfig={cluster.kubeconfig}") as ui:
        cluster.apply(service("last"))  # without a change, the next reading may be a minute away
        cluster.server.popen.send_signal(signal.SIGSTOP)
        try:
            wait_until("it is reported", lambda: re.search("Not current|No API server", ui.text()))
        finally:
            cluster.server.popen.send_signal(signal.SIGCONT)
