"""The commands on a person's machine: other systems, logins at a terminal, and the role for people.

macOS and Windows are imitated by `tests/fakes/other_system`.
"""

import base64
import json
import os
import re
import signal
import subprocess
import sys

import httpx2
import pytest
import yaml
from tests.integration.users import as_user
from tests.support.api_server import Kind, wait_served
from tests.support.checking import ask
from tests.support.cluster import DEADLINE_S, advertisement, node, pool, running_cluster, service
from tests.support.frr_k8s_cluster import DEFINITION, frr_definition
from tests.support.installers import ROOT
from tests.support.past import FAILOVER, line
from tests.support.serving import running_ui
from tests.support.terminal import in_terminal
from tests.support.tls import key_pem, pem, signed
from tests.unit.diagnostics.explain.saved_objects import pod

SYSTEMS = ["darwin", "win32"]
FERROLB = [sys.executable, "-m", "ferrolb"]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("workstation")
    (folder / "speaker-n1.log").write_text(line("03:14:07", **FAILOVER))
    with running_cluster(folder, f"--pod-logs={folder}", kind=Kind.DEV) as up:
        ours = (ROOT / "deploy/ferrolb.yaml").read_text()
        # with MetalLB's images, `migrate check` has the most to do
        theirs, count = re.subn(
            r"image: \S+(\s+command:\s+- /(\w+))", r"image: metallb/\2:v0.16.1\1", ours
        )
        assert count == 2
        up.apply(theirs)
        up.kubectl("delete", "validatingwebhookconfigurations", "--all")
        speaker = pod("speaker", "n1")
        speaker["metadata"]["name"] = "speaker-n1"
        up.apply(pool("lan", "192.0.2.0/28"), advertisement(), node("n1"), service("web"), speaker)
        changes = [pool("lan", "192.0.2.0/29"), service("new"), node("n1")]
        (folder / "change.yaml").write_text(yaml.safe_dump_all(changes))
        yield up


def questions(cluster):
    return [
        ["explain", "svc/web"],
        ["explain", "node", "n1"],
        ["explain", "shop/web", "--at=2025-01-15 03:14 Europe/London"],
        ["status"],
        ["preflight"],
        ["plan", f"-f{cluster.folder}/change.yaml"],
        ["migrate", "check"],
        ["migrate", "check", "--back"],
    ]


def with_user(cluster, path, change):
    config = yaml.safe_load(cluster.kubeconfig.read_text())
    config["users"][0]["user"] = change(config["users"][0]["user"]["token"])
    path.parent.mkdir(exist_ok=True)
    path.write_text(yaml.safe_dump(config))
    return path


def with_plugin(cluster, folder, source, **more):
    """Return a kubeconfig whose plugin runs `source`, and then prints the token."""

    def user(token):
        version = "client.authentication.k8s.io/v1"
        answer = json.dumps({"apiVersion": version, "status": {"token": token}})
        arguments = ["-c", f"{source}\nprint({answer!r})"]
        return {
            "exec": {"apiVersion": version, "command": sys.executable, "args": arguments} | more
        }

    return with_user(cluster, folder / "config", user)


def imitating(system, **more):
    usual = {name: value for name, value in os.environ.items() if name != "KUBECONFIG"}
    path = str(ROOT / "tests/fakes/other_system")
    return usual | {"PYTHONPATH": path, "IMITATED_SYSTEM": system, **more}


ASK_ALL = """
import json, sys
from click.testing import CliRunner
from ferrolb.cli.root import root
for words in json.load(sys.stdin):
    result = CliRunner().invoke(root, [*words, "-ojson"], catch_exceptions=False)
    print(result.exit_code, json.loads(result.output)["code"])
"""


@pytest.mark.parametrize("system", SYSTEMS)
def test_questions_get_the_same_answers_on_other_systems(cluster, tmp_path, system):
    certificate, key = signed("me")
    files = {"client-certificate-data": pem(certificate), "client-key-data": key_pem(key)}
    user = {name: base64.b64encode(data).decode() for name, data in files.items()}
    with_user(cluster, tmp_path / ".kube/config", lambda token: {"token": token, **user})
    (tmp_path / "temporary").mkdir()
    home = {"HOME": "", "USERPROFILE" if system == "win32" else "HOME": str(tmp_path)}
    env = imitating(system, TMPDIR=str(tmp_path / "temporary"), **home)
    asked = questions(cluster)
    done = subprocess.run(
        [sys.executable, "-c", ASK_ALL],
        env=env,
        input=json.dumps(asked),
        capture_output=True,
        text=True,
        check=False,
    )
    here = [ask(*words, "-ojson", f"--kubeconfig={cluster.kubeconfig}") for words in asked]
    assert done.stderr == ""
    assert done.stdout.splitlines() == [f"{n} {json.loads(text)['code']}" for n, text in here]
    assert not list((tmp_path / "temporary").iterdir())


@pytest.mark.parametrize("system", SYSTEMS)
@pytest.mark.parametrize("words", ["status --watch", "ui --no-browser"])
def test_lasting_commands_run_and_stop_on_other_systems(cluster, tmp_path, system, words):
    with subprocess.Popen(
        [*FERROLB, *words.split(), f"--kubeconfig={with_plugin(cluster, tmp_path, '')}"],
        env=imitating(system),
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        try:
            first = process.stdout.readline()
            if address := re.search(r"http://\S+", first):
                page = httpx2.get(f"{address[0]}pools", trust_env=False, timeout=DEADLINE_S)
                assert "192.0.2." in page.text
            process.send_signal(signal.SIGINT)
            errors = process.communicate(timeout=DEADLINE_S)[1]
        finally:
            process.kill()
    assert (errors, process.returncode) == ("", 0 if "ui" in words else 1)
    assert first.startswith("The page is at" if "ui" in words else "--- #")


PROMPTS = """
import getpass, json, os, sys
assert json.loads(os.environ["KUBERNETES_EXEC_INFO"])["spec"]["interactive"]
print("User: ", end="", file=sys.stderr, flush=True)
assert input() == "me"
assert getpass.getpass() == "secret"
"""


@pytest.mark.parametrize("mode", ["Always", "IfAvailable"])
def test_a_plugin_asks_for_a_password_at_the_terminal(cluster, tmp_path, mode):
    config = with_plugin(cluster, tmp_path, PROMPTS, interactiveMode=mode)
    with in_terminal("explain", "web", f"--kubeconfig={config}") as terminal:
        for prompt, keys in (("User: ", "me\n"), ("Password: ", "secret\n")):
            terminal.wait_for(prompt)
            terminal.type(keys)
        assert terminal.finish() == 1
    assert "default/web has no address" in terminal.text
    assert "secret" not in terminal.text


@pytest.mark.parametrize("handler", ["default_int_handler", "SIG_IGN"])
def test_ctrl_c_ends_a_login_and_leaves_the_terminal_usable(cluster, tmp_path, handler):
    plugin = f"import getpass, signal; signal.signal(2, signal.{handler}); getpass.getpass()"
    config = with_plugin(cluster, tmp_path, plugin)
    with in_terminal("status", f"--kubeconfig={config}") as terminal:
        terminal.wait_for("Password: ")
        terminal.type("\x03")
        assert (terminal.finish(), terminal.echoes) == (1, True)
    assert terminal.text.endswith("Aborted!\n")


def test_a_failed_login_is_not_blamed_on_the_api_server(cluster, tmp_path):
    config = with_plugin(cluster, tmp_path, "raise SystemExit(3)", interactiveMode="Never")
    status, text = ask("status", f"--kubeconfig={config}")
    assert status == 2
    assert re.fullmatch(r"The login to \S+ failed: plugin \S+ ended with status 3\.\n", text)


def test_the_documented_roles_suffice_for_all_commands(cluster, tmp_path):
    manual = (ROOT / "docs/rbac.md").read_text()
    bindings = re.findall(r"^\$ kubectl (create .*troubleshoot.*)", manual, re.MULTILINE)
    assert len(bindings) == 2
    for binding in bindings:
        cluster.kubectl(*binding.split(), "--user=ada")
    theirs = as_user(cluster, "ada").kubeconfig
    for words in questions(cluster):
        limited, full = (
            json.loads(ask(*words, "-ojson", f"--kubeconfig={one}").text)
            for one in (theirs, cluster.kubeconfig)
        )
        assert "you may not" not in json.dumps(limited), words
        assert (limited["code"], limited["unknown"]) == (full["code"], full["unknown"]), words
    with running_ui(tmp_path, f"--kubeconfig={theirs}") as ui:
        assert "may not" not in ui.wait_text("moves", "shop/web") + ui.text()
    cluster.apply(frr_definition())
    wait_served(cluster.kubeconfig, DEFINITION)
    gathered = ask("gather", str(tmp_path / "archive.zip"), f"--kubeconfig={theirs}")
    assert "you may not list frrconfigurations" in gathered.text


def test_the_roles_for_people_only_read_and_show_no_secrets():
    roles = yaml.safe_load_all((ROOT / "deploy/rbac/troubleshoot.yaml").read_text())
    for role in roles:
        assert not any("aggregate" in label for label in role["metadata"]["labels"])
        for rule in role["rules"]:
            assert set(rule["verbs"]) <= {"get", "list", "watch"}
            assert not {"secrets", "frrconfigurations", "*"} & set(rule["resources"])
            assert "configmaps" not in rule["resources"] or rule["resourceNames"]


def test_a_group_that_the_cluster_lacks_fails_the_plan(cluster, tmp_path):
    def plan(*objects):
        (tmp_path / "new.yaml").write_text(yaml.safe_dump_all(objects))
        return ask("plan", f"-f{tmp_path}/new.yaml", f"--kubeconfig={cluster.kubeconfig}")

    other = pool("lan", "192.0.2.0/30") | {"apiVersion": "example.com/v1"}
    status, text = plan(other)
    assert (status, 'no API group "example.com"' in text) == (2, True)
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "ipaddresspools.example.com"},
        "spec": {"group": "example.com"},
    }
    assert plan(definition, other).status == 0


def test_a_tenant_gets_suggestions_from_the_own_namespace(cluster):
    cluster.kubectl("create", "role", "tenant", "--verb=get,list", "--resource=services")
    cluster.kubectl("create", "rolebinding", "tenant", "--role=tenant", "--user=tenant")
    output = ask("explain", "svc/webb", f"--kubeconfig={as_user(cluster, 'tenant').kubeconfig}")
    assert output == (2, 'There is no Service "default/webb". Did you mean default/web?\n')
