"""`make run`: what it shows, and what it says to type."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from dataclasses import dataclass
from unittest.mock import ANY

import pytest
from tests.support.api_server import wanted_kind

CHAPTER = (
    '"4.3.2.1" is not allowed in config',
    "service/service-http created",
    "LoadBalancer Ingress:     192.168.100.5 (VIP)",
    "Every Service got what it must",
)
HUNG_S = 180
"""Ends a demo that hangs. Its speed is not judged here."""


def demo(*flags, expected=CHAPTER, **environment):
    done = subprocess.run(
        [sys.executable, "-m", "ferrolb", "demo", "--api", wanted_kind(), *flags],
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        timeout=HUNG_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert [text for text in expected if text not in done.stdout] == []
    assert "\x1b[" not in done.stdout
    return done.stdout


@dataclass(frozen=True)
class Kept:
    """A demo that stays up at its end, with all that it has printed."""

    shown: str

    @property
    def hints(self):
        """The commands that it says to type in another terminal."""
        _, _, told = self.shown.partition("In another terminal:")
        return [line.strip() for line in told.splitlines() if line.startswith("  ")]

    def type(self, command, stdin=""):
        """Run a command where nothing but the hints has prepared the shell; return its output."""
        prepared = [line for line in self.hints if line.startswith("export ")]
        done = subprocess.run(
            ["bash", "-ec", "\n".join([*prepared, command])],
            env={"HOME": os.environ["HOME"], "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout


@pytest.fixture(scope="module")
def kept():
    in_background = ("env", "--ignore-signal=INT")  # as a shell starts it there
    program = (sys.executable, "-m", "ferrolb", "demo", "--keep", "--api", wanted_kind())
    with subprocess.Popen(
        [*in_background, *program], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout is not None
        lines = []
        for line in process.stdout:
            lines.append(line)
            if "Press Ctrl-C" in line:
                break
        shown = "".join(lines)
        assert process.poll() is None, shown
        yield Kept(shown)
        process.send_signal(signal.SIGINT)
        assert process.wait(HUNG_S) == 0


def test_the_demo_shows_the_chapter_traffic_and_a_failover(kept):
    assert [text for text in CHAPTER if text not in kept.shown] == []
    assert "\x1b[" not in kept.shown
    described = r'Normal +nodeAssigned +\S+ +metallb-speaker +announcing from node "n\d"'
    assert re.search(described, kept.shown)
    listed = r"^default +named-pool +192\.168\.100\.5 .* n\d +announced$"
    assert re.search(listed, kept.shown.partition("$ ferrolb get services")[2], re.MULTILINE)
    for address, pods in (("192.168.100.5", "service"), ("172.31.249.7", "web")):
        answered = rf'curl http://{re.escape(address)}/ .*\n{{"pod": "{pods}-[ab]"'
        assert re.search(answered, kept.shown)
    assert re.search(r"== The speaker of (n\d) is killed[^=]+ stays with \1", kept.shown)
    restart = re.search(r"is started again[^=]+", kept.shown)[0]
    assert "\n0 of 50 open connections broke" in restart
    took = re.search(r"== n\d dies[^=]+ announced 192.168.100.5 after (\d+) ms", kept.shown)
    assert took
    assert 0 < int(took[1]) < 10_000


def test_the_demo_says_that_the_dead_node_comes_back(kept):
    [dead] = re.findall(r"^== (n\d) dies", kept.shown, re.MULTILINE)
    _, _, after = kept.shown.partition(f"== {dead} comes back")
    assert f"port-down {dead} --clear" in after
    assert f"{dead} answers for 192.168.100.5 again." in after


def test_the_demo_shows_the_yaml_that_it_applies(kept):
    typed = re.findall(
        r"^\$ (kubectl apply -f - <<EOF\n.*?^EOF$)", kept.shown, re.DOTALL | re.MULTILINE
    )
    assert len(typed) == 10
    for command in typed:
        results = [line.split()[1] for line in kept.type(command).splitlines()]
        assert set(results) == {"unchanged"}


def test_every_service_of_a_kept_demo_answers_at_its_address(kept):
    services = json.loads(kept.type("kubectl get services -o json"))["items"]
    [curl] = [line for line in kept.hints if "curl" in line]
    answered = {}
    for one in services:
        name, port = one["metadata"]["name"], one["spec"]["ports"][0]
        for given in one["status"]["loadBalancer"].get("ingress", ()):
            if port["protocol"] == "TCP":
                url = f"http://{given['ip']}:{port['port']}/"
                # the node that came back takes its addresses over at this moment
                patient = f"-sS --max-time 5 --retry 5 --retry-all-errors {url}"
                answer = kept.type(re.sub(r"http://\S+", patient, curl))
                answered[name] = json.loads(answer)["pod"]
    assert answered == {
        "any-address": "any-address",
        "dns-tcp": "dns",
        "missing-pool": "missing-pool",
        "named-pool": ANY,
        "service-http": ANY,
        "service-https": ANY,
        "specific-address": "specific-address",
    }


def test_what_a_kept_demo_says_to_type_works_in_another_terminal(kept):
    commands = [line for line in kept.hints if not line.startswith("export ")]
    assert len(commands) == 6
    for command in commands:
        if "--watch" not in command:
            kept.type(command)
    address = "{.status.loadBalancer.ingress[0].ip}"
    kept.type(f"kubectl wait service any-address --for=jsonpath='{address}'=203.0.113.0")


def test_the_demo_shows_connections_survive_maintenance(kept):
    _, _, after = kept.shown.partition("goes into maintenance")
    scene, _, _ = after.partition("\n== ")
    assert scene.count("has moved to") == 2
    assert "\n0 of 50 open connections broke" in scene


def test_the_demo_without_the_tools_of_a_lab_says_so_and_shows_the_chapter(tmp_path):
    for tool in ("kubectl", "python3"):
        (tmp_path / tool).symlink_to(shutil.which(tool) or "")
    shown = demo(PATH=str(tmp_path))
    assert "cannot run the network lab" in shown
    assert "apt-get install" in shown
    assert "Endpoints:                10.244.0.50:8080" in shown
    assert "explain service invalid-request\ndefault/invalid-request has no address" in shown
    assert "curl" not in shown


def test_the_short_form_has_each_result_on_two_screens(namespaces):
    results = ("named-pool has 192.168.100.5", "stays <pending>", "connections broke", "try next")
    assert len(demo("--short", expected=results).splitlines()) <= 80
