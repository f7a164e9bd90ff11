"""`ferrolb vip` before three real API servers. Only the long profile judges durations."""

import signal
import sys
import time
from datetime import UTC, datetime
from itertools import permutations

import pytest
from tests.support.repetitions import IS_LONG
from tests.support.tls import key_pem, pem, signed
from tests.support.vip_lab import FERROLB, NODES, PATIENT, VIP, VIP6, longest_gap, vip_lab

from ferrolb.vip.readiness import SERVER_NAME


@pytest.fixture
def lab(tmp_path):
    with vip_lab(tmp_path) as up:
        yield up


def assert_served(lab):
    for ip in (VIP, VIP6):
        assert "default" in lab.world.run(*lab.kubectl(ip), "get", "namespaces", at="client")


def wait_successor(lab, *former):
    (node,) = lab.wait("another node has it", lambda: {*lab.holders(VIP6)}.difference(former))
    return node


@pytest.mark.alone  # three API servers start, and each gives up if that takes too long
def test_kubectl_reaches_the_address_from_the_first_node_to_the_last(lab):
    lab.start_vip("n1", *PATIENT)
    assert wait_successor(lab) == "n1"
    lab.start_etcd()
    for node in NODES:
        lab.start_server(node)
        if node != "n1":
            lab.start_vip(node, *PATIENT)
        lab.wait_ready("n1", node)
    lab.wait_ready(*NODES)
    assert_served(lab)

    (first,) = lab.holders()
    path = "/api/v1/namespaces/default/configmaps?watch=1"
    watch = lab.world.start(*lab.kubectl(), "get", "--raw", path, at="client")
    for name, number in {"open": None, "ended": signal.SIGTERM, "killed": signal.SIGKILL}.items():
        if number:
            lab.kill("vip", first, number)
            lab.start_vip(first, *PATIENT)
            lab.wait_ready(*NODES)
        assert lab.holders() == [first]
        lab.world.run(*lab.kubectl(), "create", "configmap", name, at="client")
        assert f'"name":"{name}"' in watch.stdout.readline()

    lab.kill("server", first)
    second = wait_successor(lab, first)
    assert lab.holders() == [second]
    assert_served(lab)
    assert "no API server answers" in lab.world.run(*FERROLB, "vip", "status", at=first)

    lab.plug(second, is_in=False)
    third = wait_successor(lab, first, second)
    assert_served(lab)
    lab.plug(second, is_in=True)
    lab.wait("the former owner lets go", lambda: lab.holders() == [third])


def start_all(lab):
    lab.start_etcd()
    for node in NODES:
        lab.start_server(node)
        lab.start_vip(node)
        lab.wait_ready(node)


def assert_stays(lab, owner, seconds):
    def changes():
        return (lab.folder / f"vip-{owner}.log").read_text().count("addresses of this node")

    before = changes()
    time.sleep(seconds)
    assert (lab.holders(), changes()) == ([owner], before)


def issue(lab, authority, node, lasts_s):
    """Give a server a certificate, which it loads by itself; return the Unix time of its end."""
    certificate, key = signed(SERVER_NAME, authority=authority, lasts_s=lasts_s)
    (lab.folder / "new.pem").write_bytes(pem(certificate) + key_pem(key))
    (lab.folder / "new.pem").rename(lab.folder / f"{node}.pem")
    return certificate.not_valid_after_utc.timestamp()


if IS_LONG:

    @pytest.mark.alone
    def test_what_each_fault_costs_with_the_default_settings(lab):
        start_all(lab)
        limits = {"death": 0.6, "killed": 1.5, "hung": 5.0, "shutdown": 0.1, "restart": 0.1}
        gaps = {name: [] for name in limits}
        for _ in range(3):
            with longest_gap(lab, gaps["death"]) as owner:
                lab.plug(owner, is_in=False)
            lab.plug(owner, is_in=True)
            with longest_gap(lab, gaps["hung"]) as owner:
                lab.kill("server", owner, signal.SIGSTOP)
            lab.kill("server", owner, signal.SIGCONT)
            for name, number in {"killed": signal.SIGKILL, "shutdown": signal.SIGTERM}.items():
                with longest_gap(lab, gaps[name]) as owner:
                    lab.kill("server", owner, number)
                lab.start_server(owner)
            with longest_gap(lab, gaps["restart"]) as owner:
                lab.kill("vip", owner)
                lab.start_vip(owner)
        sys.stdout.write(f"longest gaps in seconds: {gaps}\n")
        assert {name: some for name, some in gaps.items() if max(some) > limits[name]} == {}

    @pytest.mark.alone
    def test_the_address_stays_at_rest(lab):
        """Also prints what `vip` uses meanwhile, for the manual."""
        start_all(lab)
        lab.wait_ready(*NODES)
        (owner,), rest_s = lab.holders(), 30
        before_s = {node: lab.world.usage(lab.programs["vip", node])[0] for node in NODES}
        time.sleep(rest_s)
        for node in NODES:
            cpu_s, rss_mib = lab.world.usage(lab.programs["vip", node])
            share = (cpu_s - before_s[node]) / rest_s
            sys.stdout.write(f"{node} at rest: {share:.2%} of a core, {rss_mib:.0f} MiB\n")
        assert lab.holders() == [owner]

    @pytest.mark.alone
    def test_the_address_stays_while_etcd_is_stopped_for_a_minute(lab):
        start_all(lab)
        lab.wait_ready(*NODES)
        (owner,) = lab.holders()
        lab.kill("etcd", "client", signal.SIGSTOP)
        until = time.monotonic() + 60
        while time.monotonic() < until:
            assert lab.holders() == [owner]
            time.sleep(0.2)
        lab.kill("etcd", "client", signal.SIGCONT)
        lab.wait_ready(*NODES)
        assert_served(lab)

    @pytest.mark.alone
    def test_the_address_leaves_an_expired_certificate_unless_all_have_expired(lab):
        authority, year_s = signed("cluster", is_authority=True), 365 * 86400
        (lab.folder / "ca.crt").write_bytes(pem(authority[0]))
        lab.start_etcd()
        for node in NODES:
            issue(lab, authority, node, year_s)
            lab.start_server(
                node, f"--tls-cert-file={node}.pem", f"--tls-private-key-file={node}.pem"
            )
            lab.start_vip(node)
            lab.wait_ready(node)
        lab.wait_ready(*NODES)
        (first,) = lab.holders()
        end = issue(lab, authority, first, 15)
        lab.wait(
            "it warns", lambda: "expires on" in lab.world.run(*FERROLB, "vip", "status", at=first)
        )
        second = wait_successor(lab, first)
        took_s = datetime.now(UTC).timestamp() - end
        sys.stdout.write(f"moved {took_s:.1f} s after the certificate's end\n")
        assert 0 < took_s < 10

        issue(lab, authority, first, year_s)
        lab.wait_ready(*NODES)
        end = int(datetime.now(UTC).timestamp()) + 5.5
        for node in NODES:
            issue(lab, authority, node, end - datetime.now(UTC).timestamp())
        assert_stays(lab, second, 25)
        for node in NODES:
            assert "has expired" in lab.world.run(*FERROLB, "vip", "status", at=node)

    @pytest.mark.alone
    def test_four_busy_loops_for_five_minutes_move_nothing(lab):
        start_all(lab)
        lab.wait_ready(*NODES)
        (owner,) = lab.holders()
        for _ in range(4):
            lab.world.start("timeout", "300", "sh", "-c", "while :; do :; done")
        assert_stays(lab, owner, 300)

    @pytest.mark.parametrize(("number", "order"), [*enumerate(permutations(NODES))])
    def test_one_node_has_the_address_after_a_cold_start(lab, number, order):
        for node in order:
            lab.start_vip(node)
            time.sleep(number / 2)
        lab.wait("all have met", lambda: lab.page("n1", "/status").count('"unready"') == 3)
        assert len(lab.wait("a node has it", lab.holders)) == 1
