"""`ferrolb status --connect`, without traffic; `tests/lab/test_checks.py` has that."""

import asyncio
import json
import socket
from ipaddress import ip_address

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.support.checking import ask
from tests.unit.diagnostics.explain.saved_objects import OURS, served

from ferrolb.diagnostics.collect import SnapshotReader, read_everything
from ferrolb.diagnostics.collect.connecting import AT_ONCE, connect_to, connect_to_each
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import Connection, cluster_status
from ferrolb.model import Ingress, Port, Service, ServiceKey

pytestmark = pytest.mark.rule("ASK-30")

IP = "127.0.0.1"


@pytest.mark.parametrize(
    ("error", "ranges", "status", "verdict"),
    [
        ("", [], 0, "No fault found; 1 of 1 Service accepted a connection from here."),
        ("no answer", [], 1, "does not connect: no answer"),
        ("no answer", ["192.0.2.0/24"], 0, "this machine has 10.0.0.99"),
        (None, [], 0, "No fault found; traffic was not checked."),
    ],
)
def test_the_headline_is_what_was_seen(tmp_path, error, ranges, status, verdict):
    web = served("web", "10.0.0.8")[0]
    web["spec"]["loadBalancerSourceRanges"] = ranges
    (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": [*OURS, web]}))
    tried = Connection(ip_address("10.0.0.8"), 80, 0.0, error, ip_address("10.0.0.99"))
    answer = cluster_status(
        asyncio.run(read_everything(SnapshotReader(FileSource(tmp_path)))),
        connections={} if error is None else {ServiceKey("default", "web"): tried},
    )
    assert verdict in answer.verdict
    assert answer.exit_status() == status


def test_silent_services_are_tried_a_bounded_number_at_a_time(monkeypatch):
    monkeypatch.setattr("ferrolb.diagnostics.collect.connecting.source_for", lambda *_: None)
    count, progress = 2 * AT_ONCE + 1, []
    fields = {"ports": (Port("TCP", 80), Port("TCP", 81)), "ingress": (Ingress(ip=ip_address(IP)),)}
    services = [Service(key=ServiceKey("shop", str(n)), **fields) for n in range(count)]

    async def seconds():
        loop = asyncio.get_running_loop()
        loop.create_connection, began = lambda *_: asyncio.Event().wait(), loop.time()
        await connect_to_each(services, lambda *counts: progress.append(counts))
        return loop.time() - began

    assert run_virtual(seconds()) == pytest.approx(3 * 3)
    assert progress == [(done, count) for done in range(count + 1)]


@pytest.mark.parametrize("option", ["--watch", "--at=03:14", "--from=report.zip"])
def test_it_tests_only_the_present(option):
    output = ask("status", "--connect", option, "--kubeconfig=missing")
    assert (output.status, "--connect tests a running cluster" in output.text) == (2, True)


def test_an_idle_server_confirms_a_connection_and_gets_no_data():
    with socket.create_server((IP, 0)) as listener:
        service = Service(
            key=ServiceKey("shop", "web"),
            ports=(Port("TCP", listener.getsockname()[1]),),
            ingress=(Ingress(ip=ip_address(IP)),),
        )
        [connection] = asyncio.run(connect_to([service]))
        with listener.accept()[0] as accepted:
            assert (connection.is_proof, accepted.recv(1)) == (True, b"")
