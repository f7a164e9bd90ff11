"""The client that makes requests while an owner leaves: what it counts as lost."""

import os
import signal
import socket
import threading
import time
from pathlib import Path

import pytest
from tests.support.lab_cluster import LabCluster

from ferrolb.sandbox.lab import Lab, LabOptions, Stage
from ferrolb.sandbox.lab.measuring.requesting import ANSWER_S, Requests, make_requests
from ferrolb.sandbox.lab.measuring.scenery import IPV4

SMALL_BUFFERS = """
import sys
if "supervise" in sys.orig_argv:
    from ferrolb.sandbox.lab.workloads import backend
    backend._RECEIVE_BUFFER_BYTES = 4096
"""


def test_a_request_without_an_answer_is_lost(tmp_path):
    def answer_every_other():
        for number in range(20):
            _, client = server.recvfrom(100)
            if number % 2:
                server.sendto(b"!", client)
        running.unlink()

    running = tmp_path / "running"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        thread = threading.Thread(target=answer_every_other)
        thread.start()
        made, lost, _ = make_requests("127.0.0.1", server.getsockname()[1], running, give_up_s=3)
        thread.join()
    assert made >= 20
    assert made - lost == 10


def requests_while_the_pods_pause(folder):
    """The Pods are sockets of the supervisor."""
    requests = Requests()
    with Lab.up(LabOptions(root=folder, nodes=1)) as lab:
        Stage.of(lab)
        LabCluster(folder=folder, kubeconfig=lab.kubeconfig, lab=lab).curl(str(IPV4))
        supervisor = lab.supervisor_pid
        with requests.go_on(lab):
            os.kill(supervisor, signal.SIGSTOP)
            time.sleep(2 * ANSWER_S)  # the pause under test
            os.kill(supervisor, signal.SIGCONT)
    return requests


@pytest.mark.long
def test_a_pause_of_the_pods_makes_requests_late_and_loses_none(tmp_path_factory):
    requests = requests_while_the_pods_pause(tmp_path_factory.mktemp("lab"))
    assert requests.lost == 0
    assert requests.late > 0
    if int(Path("/proc/sys/net/core/rmem_max").read_text()) >= 4 << 20:
        assert requests.unread == 0


@pytest.mark.long
def test_what_the_pods_have_no_room_for_is_counted_apart(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("lab")
    (folder / "sitecustomize.py").write_text(SMALL_BUFFERS)
    monkeypatch.setenv("PYTHONPATH", str(folder))
    requests = requests_while_the_pods_pause(folder)
    assert requests.lost == 0
    assert requests.unread > 0
