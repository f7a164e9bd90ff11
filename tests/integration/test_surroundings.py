"""The programs in surroundings that do not behave."""

import fcntl
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from tests.support.cluster import DEADLINE_S, Cluster, pool, running_cluster, service
from tests.support.netns import new_world

RETURNING_API = str(Path(__file__).parent.parent / "fakes" / "returning_api.py")
LONG_OUTAGE = str(Path(__file__).parent.parent / "fakes" / "long_outage.py")
CUTTING_RELAY = str(Path(__file__).parent.parent / "fakes" / "cutting_relay.py")
SILENT_RESTORE = str(Path(__file__).parent.parent / "fakes" / "silent_restore.py")
UNREADY_SPEAKER = str(Path(__file__).parent.parent / "fakes" / "unready_speaker.py")
METALLB = "/apis/metallb.io/v1beta1/namespaces/metallb-system"
LEFT_BEHIND = {
    "apiVersion": "metallb.io/v1beta1",
    "kind": "ServiceL2Status",
    "metadata": {
        "name": "l2-old",
        "labels": {
            "metallb.io/node": "node-a",
            "metallb.io/service-name": "gone",
            "metallb.io/service-namespace": "default",
        },
    },
}
"""Of an earlier run of the speaker, which deletes it."""

WATCHES = 17
"""Of a controller."""

NAMES = [f"s{number}" for number in range(20)]


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        yield up


@pytest.mark.parametrize("has_reader", [True, False], ids=["unread", "broken"])
def test_a_log_pipe_that_stands_still_or_breaks_stops_nothing(cluster, has_reader):
    reader, writer = os.pipe()
    fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
    if not has_reader:
        os.close(reader)
    words = [f"--kubeconfig={cluster.kubeconfig}", "--port=0", "--health-probe-port=0"]
    controller = subprocess.Popen(
        [sys.executable, "-m", "ferrolb", "controller", *words, "--log-level=debug"],
        stdout=writer,
        stderr=writer,
    )
    os.close(writer)
    try:
        cluster.apply(pool("p", "192.0.2.0/24"), *map(service, NAMES))
        for name in NAMES:
            cluster.wait_address(name)
        controller.terminate()
        assert controller.wait(DEADLINE_S) == 0
    finally:
        controller.kill()
        controller.wait()
    if has_reader:
        assert b'"msg":"stopping"' not in os.read(reader, 8192)  # it was full by then
        os.close(reader)


@pytest.mark.parametrize(
    ("program", "group", "resource"),
    [
        ("controller", "", "services"),
        ("speaker", "metallb.io", "configurationstates"),
        ("speaker", "metallb.io", "servicel2statuses"),
    ],
)
def test_what_has_failed_is_tried_at_once_when_the_api_is_back(tmp_path, program, group, resource):
    objects = [
        (f"{METALLB}/ipaddresspools", pool("p", "192.0.2.0/24")),
        ("/api/v1/namespaces/default/services", service("s")),
        (f"{METALLB}/servicel2statuses", LEFT_BEHIND),
    ]
    (tmp_path / "objects.json").write_text(json.dumps(objects))
    with new_world() as world:
        took_s = world.run(sys.executable, RETURNING_API, program, str(tmp_path), group, resource)
    # of a clock that does not wait; without the hint it is a quarter of a minute
    assert float(took_s) < 10


def test_in_a_long_outage_one_write_asks_for_all_and_then_all_are_made(tmp_path):
    count = 100
    services = [service(f"s{number}") for number in range(count)]
    objects = [
        (f"{METALLB}/ipaddresspools", pool("p", "192.0.2.0/24")),
        *(("/api/v1/namespaces/default/services", body) for body in services),
    ]
    (tmp_path / "objects.json").write_text(json.dumps(objects))
    command = [sys.executable, LONG_OUTAGE, str(tmp_path), str(count)]
    done = subprocess.run(command, capture_output=True, check=True, timeout=DEADLINE_S)
    refused, took_s = json.loads(done.stdout)
    assert count <= refused < 2 * count  # each for itself would be nine times as many
    assert took_s < 5.0


@pytest.mark.rule("K2")
def test_a_restore_before_the_silent_server_is_given_up_assigns_no_address_twice(tmp_path):
    objects = [pool("p", "192.0.2.1/32"), service("restored"), service("waiting")]
    (tmp_path / "objects.json").write_text(json.dumps(objects))
    command = [sys.executable, SILENT_RESTORE, str(tmp_path)]
    done = subprocess.run(command, capture_output=True, check=True, timeout=DEADLINE_S)
    assert json.loads(done.stdout) == [["restored"]] * 30 + [["waiting"]]


def behind_cutting_balancer(folder: Path, version: str, *, silence_s: int, seconds: int) -> Any:
    """How many lists and watches a controller at rest asks for meanwhile."""
    command = [sys.executable, CUTTING_RELAY, str(folder), version, str(silence_s), str(seconds)]
    done = subprocess.run(command, capture_output=True, check=True, timeout=DEADLINE_S)
    return json.loads(done.stdout)


def test_a_balancer_that_cuts_silent_connections_costs_nothing_with_http2(tmp_path):
    counted = behind_cutting_balancer(tmp_path, "2", silence_s=10, seconds=180)
    assert counted["list"] == 0
    # client-go's reflector has a watch last 5 to 10 minutes, so it asks once at least for each
    assert counted["watch"] <= WATCHES


def test_a_balancer_that_cuts_silent_connections_costs_one_watch_each_time_without(tmp_path):
    """Only what assignments depend on is also listed each time; the rest ever more seldom."""
    silence_s, seconds = 10, 100
    counted = behind_cutting_balancer(tmp_path, "1.1", silence_s=silence_s, seconds=seconds)
    cuts = seconds / silence_s + 1
    assert 0 < counted["list"] <= WATCHES * cuts * 3 / 4
    assert 0 < counted["watch"] <= WATCHES * cuts + counted["list"]


@pytest.fixture(scope="module")
def speaker(tmp_path_factory: pytest.TempPathFactory) -> Any:
    """What a speaker says that misses a socket."""
    folder = tmp_path_factory.mktemp("speaker")
    excluded = r"announcedInterfacesToExclude: ['^other$', '\p{Greek}']"
    (folder / "excludel2.yaml").write_text(excluded)
    with new_world() as world:
        return json.loads(world.run(sys.executable, UNREADY_SPEAKER, str(folder)))


def test_a_speaker_that_misses_a_packet_socket_is_not_ready_and_says_which(speaker):
    assert [status for status, _ in speaker["answers"]] == [200, 503, 200]
    text = speaker["answers"][1][1]
    assert "packet sockets: late0 ARP: packet sockets need the capability CAP_NET_RAW" in text
    assert "other" not in text  # which is excluded


def test_any_expression_of_go_leaves_the_configuration_valid(speaker):
    assert speaker["state"]["result"] == "Valid"
