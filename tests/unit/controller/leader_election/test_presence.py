"""A standby waits less than the lease duration only with proof that the holder has ended."""

import re
import socket
from types import SimpleNamespace

import pytest
from tests.unit.controller.leader_election.cluster import (
    Replica,
    Server,
    about,
    in_virtual_time,
    leader_of,
)

from ferrolb.controller.leader_election import hold_identity, presence
from ferrolb.controller.leader_election.presence import has_ended
from ferrolb.platform.clock import now


def ended_identity(pod_name):
    with hold_identity(pod_name) as identity:
        return identity


def pretend_host(monkeypatch, *, boot_id="1", inode=1):
    """Replace the two files that tell network namespaces apart."""
    files = {
        "/proc/sys/kernel/random/boot_id": SimpleNamespace(read_text=lambda encoding: boot_id),
        "/proc/self/ns/net": SimpleNamespace(stat=lambda: SimpleNamespace(st_ino=inode)),
    }
    monkeypatch.setattr(presence, "Path", files.__getitem__)


@pytest.mark.parametrize(("pod_name", "name"), [("pod-1", "pod-1"), ("", socket.gethostname())])
def test_an_identity_names_the_pod_or_else_the_host(pod_name, name):
    assert re.fullmatch(re.escape(name) + "_[0-9a-f]{12}-[0-9a-f]{8}", ended_identity(pod_name))


def test_an_earlier_process_of_the_same_pod_has_ended_only_when_it_has():
    with hold_identity("pod-1") as own:
        with hold_identity("pod-1") as earlier:
            assert not has_ended(earlier, own=own)
        assert has_ended(earlier, own=own)
        assert has_ended(earlier, own=own), "the first question must leave nothing behind"
        assert not has_ended(own, own=own)


@pytest.mark.parametrize("pod_name", ["pod-2", "other"])
def test_nothing_is_known_of_a_process_in_another_pod(pod_name):
    with hold_identity("pod-1") as own:
        assert not has_ended(ended_identity(pod_name), own=own)
        assert not has_ended("", own=own)


@pytest.mark.parametrize("place", [{"boot_id": "2"}, {"inode": 2}])
def test_nothing_is_known_of_a_pod_of_the_same_name_in_another_place(monkeypatch, place):
    pretend_host(monkeypatch, **place)
    elsewhere = ended_identity("pod-1")
    pretend_host(monkeypatch)
    with hold_identity("pod-1") as own:
        assert has_ended(ended_identity("pod-1"), own=own)
        assert not has_ended(elsewhere, own=own)


def test_a_process_that_cannot_show_its_presence_is_never_taken_for_ended(monkeypatch, tmp_path):
    monkeypatch.setattr(presence, "Path", lambda _: tmp_path / "absent")
    with hold_identity("pod-1") as own, hold_identity("pod-1") as other:
        assert re.fullmatch("pod-1_[0-9a-f]{12}-[0-9a-f]{8}", own)
        assert not has_ended(other, own=own)


@pytest.mark.parametrize(("is_frozen", "wait_s"), [(False, 0), (True, 15)])
@in_virtual_time
async def test_a_restarted_controller_takes_over_at_once_unless_the_old_lives(is_frozen, wait_s):
    api = Server()
    with hold_identity("pod-1") as own, hold_identity("pod-1") as frozen:
        earlier = frozen if is_frozen else ended_identity("pod-1")
        (await leader_of(api, identity=earlier)).crash()
        began = now()
        assert await Replica(api, "b", identity=own).elected() == about(began + wait_s)
