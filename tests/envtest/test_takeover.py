"""Several controllers on a real API server: no takeover assigns an address twice or changes one."""

import itertools
import json
import signal
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx2
import pytest
import yaml
from tests.fakes.delaying_proxy import DelayingProxy
from tests.roles.grants import our_manifests
from tests.roles.metallb import metallb_manifests
from tests.roles.recording import Upstream
from tests.support.api_server import ApiServer, Kind, running_api_server
from tests.support.cluster import Kubectl, Process, free_port, pool, service, start, wait_until
from tests.support.repetitions import IS_LONG, amount, variants
from tests.support.webhook_caller import ask, configuration, review

SERVICES = "/api/v1/namespaces/default/services"
POOLS = "/apis/metallb.io/v1beta1/namespaces/metallb-system/ipaddresspools"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/metallb-system/leases"
LEASE = f"{LEASES}/ferrolb-controller"
NEVER = 300
"""A lease duration that no test waits for."""


@dataclass
class Controller:
    process: Process
    proxy: DelayingProxy
    port: int

    def count(self, message: str) -> int:
        return self.process.text().count(f'"msg":"{message}"')

    def wait(self, message: str, count: int = 1) -> Controller:
        wait_until(f"{self.process.log} has {message!r}", lambda: self.count(message) >= count)
        return self

    def metric(self, name: str) -> float:
        lines = read(self.port, "/metrics").splitlines()
        return sum(float(line.split()[1]) for line in lines if line.startswith(f"{name} "))

    def kill(self) -> None:
        if self.process.popen.poll() is None:
            self.process.stop(signal.SIGKILL)


def read(port: int, path: str) -> str:
    return httpx2.get(f"http://127.0.0.1:{port}{path}", trust_env=False, timeout=30).text


def address_of(obj: dict[str, Any]) -> str:
    return ",".join(one["ip"] for one in obj["status"]["loadBalancer"].get("ingress", []))


class World:
    def __init__(self, api: ApiServer, folder: Path, stack: ExitStack) -> None:
        self.api = api
        self._folder = folder
        self._stack = stack
        self._numbers = itertools.count()

    def start(
        self, *flags: str, duration: int = 2, may_lead: bool = True, token: str = ""
    ) -> Controller:
        name = f"controller-{next(self._numbers)}"
        proxy = DelayingProxy(Upstream.of(self.api.kubeconfig))
        self._stack.callback(proxy.stop)
        proxy.may_lead = may_lead
        config = yaml.safe_load(self.api.kubeconfig.read_text())
        config["clusters"][0]["cluster"] = proxy.cluster_at(proxy.listen_tcp(name))
        if token:
            config["users"][0]["user"] = {"token": token}
        (self._folder / name).write_text(yaml.safe_dump(config))
        port = free_port() if "--port=0" not in flags else 0
        process = start(
            "controller",
            f"--kubeconfig={self._folder / name}",
            f"--pod-name={name}",
            f"--port={port}",
            "--health-probe-port=0",
            f"--leader-elect-lease-duration={duration}s",
            *flags,
            log=self._folder / f"{name}.log",
            own_group=True,
        )
        controller = Controller(process, proxy, port)
        self._stack.callback(controller.kill)
        return controller

    def post(self, path: str, body: dict[str, Any]) -> Any:
        return self.api.http.post(path, json=body).raise_for_status().json()

    def patch(self, path: str, body: dict[str, Any]) -> Any:
        headers = {"Content-Type": "application/merge-patch+json"}
        return self.api.http.patch(path, json=body, headers=headers).raise_for_status().json()

    def create(self, *names: str, **spec: Any) -> None:
        for name in names:
            self.post(SERVICES, service(name, **spec))

    def get(self, name: str) -> Any:
        return self.api.http.get(f"{SERVICES}/{name}").raise_for_status().json()

    def wait_addresses(self, *names: str) -> list[str]:
        def wait(name: str) -> str:
            return str(wait_until(f"{name} has an address", lambda: address_of(self.get(name))))

        return [wait(name) for name in names]

    def wait_refused(self, *names: str) -> None:
        wait_until("refused", lambda: all("conditions" in self.get(n)["status"] for n in names))

    def wait_readable(self, path: str, token: str) -> None:
        """Wait until a new role binding has taken effect."""
        headers = {"Authorization": f"Bearer {token}"}
        wait_until(
            f"{path} is readable", lambda: self.api.http.get(path, headers=headers).is_success
        )

    @contextmanager
    def checked_history(self) -> Iterator[None]:
        """Check every version of the Services that is written within the block."""
        listed = self.api.http.get(SERVICES).json()
        held = {one["metadata"]["name"]: address_of(one) for one in listed["items"]}
        yield
        mark = {"metadata": {"annotations": {"end": listed["metadata"]["resourceVersion"]}}}
        last = self.patch(f"{SERVICES}/kubernetes", mark)["metadata"]["resourceVersion"]
        params = {"watch": "true", "resourceVersion": listed["metadata"]["resourceVersion"]}
        with self.api.http.stream("GET", SERVICES, params=params) as watch:
            for event in map(json.loads, watch.iter_lines()):
                meta, address = event["object"]["metadata"], address_of(event["object"])
                assert held.pop(meta["name"], "") in ("", address), f"{meta['name']} has changed"
                assert not address or address not in held.values(), f"{address} is assigned twice"
                if event["type"] != "DELETED":
                    held[meta["name"]] = address
                if meta["resourceVersion"] == last:
                    return
        pytest.fail("the watch ended early")


@pytest.fixture(scope="module")
def server(tmp_path_factory) -> Iterator[ApiServer]:
    """Not the shared one: controllers would assign addresses to other tests' Services."""
    with running_api_server(tmp_path_factory.mktemp("takeover"), kind=Kind.REAL) as api:
        yield api


@pytest.fixture
def world(server, tmp_path) -> Iterator[World]:
    with ExitStack() as stack:
        made = World(server, tmp_path, stack)
        made.post(POOLS, pool("p", "192.0.2.1-192.0.2.3"))
        made.create("steady")
        yield made
    for path in (SERVICES, POOLS, LEASES):
        server.http.delete(path, params={"fieldSelector": "metadata.name!=kubernetes"})


FAULTS = {"sigterm": signal.SIGTERM, "kill": signal.SIGKILL, "freeze": signal.SIGSTOP, "network": 0}
EARLY, LATE = ("early-0", "early-1"), ("late-0", "late-1")
"""A new leader serves waiting Services in the order of their names."""


def take_over(world: World, old: Controller, new: Controller, fault: str) -> float:
    """Let both assign the last two addresses; return the seconds that the new leader needed."""
    old.proxy.holds_writes = True
    for name in EARLY:
        world.api.http.delete(f"{SERVICES}/{name}").raise_for_status()
    wait_until("the old leader has sent its writes", lambda: set(old.proxy.held) == set(LATE))
    world.create(*EARLY)
    world.wait_refused(*EARLY)
    deposed, began = old.count("no longer the leader"), time.monotonic()
    new.proxy.may_lead = True
    if FAULTS[fault]:
        old.process.popen.send_signal(FAULTS[fault])
    else:
        old.proxy.connected.clear()
    while not all(address_of(world.get(name)) for name in EARLY):
        assert time.monotonic() < began + 90, new.process.text()
        time.sleep(0.05)
    took_s = time.monotonic() - began
    old.proxy.may_lead = old.proxy.holds_writes = False
    if fault in ("freeze", "network"):
        old.proxy.forget_watches()  # as a standby it opens new ones
        old.process.popen.send_signal(signal.SIGCONT)
        old.proxy.connected.set()
        old.wait("no longer the leader", deposed + 1)
    return took_s


@pytest.mark.rule("HA-1")
@pytest.mark.parametrize(("count", "duration"), variants((amount(10, long=200), 2), long=[(4, 15)]))
def test_late_writes_of_the_old_leader_fail(world, count, duration):
    world.create(*EARLY)
    old, new = world.start("--port=0", duration=duration), None
    world.wait_addresses("steady", *EARLY)
    world.create(*LATE)
    world.wait_refused(*LATE)
    steady, times = world.get("steady"), defaultdict(list)
    for fault in itertools.islice(itertools.cycle(FAULTS), count):
        if new is None:
            new = world.start("--port=0", duration=duration, may_lead=False)
        wait_until("the standby follows", new.proxy.is_watching)
        with world.checked_history():
            times[fault].append(take_over(world, old, new, fault))
            codes = old.proxy.deliver()
        assert codes == [409, 409]
        old, new = new, old if fault in ("freeze", "network") else None
    assert world.get("steady") == steady
    for fault, all_s in times.items():
        sys.stdout.write(
            f"{fault}: median {statistics.median(all_s):.2f} s, max {max(all_s):.2f} s\n"
        )


@pytest.mark.rule("HA-1")
@pytest.mark.parametrize("is_lease_deleted", [False, True] if IS_LONG else [False])
def test_a_late_removal_decided_on_an_older_configuration_fails(world, is_lease_deleted):
    old = world.start().wait("started")
    new = world.start(may_lead=False).wait("standing by")
    world.wait_addresses("steady")
    with world.checked_history():
        old.proxy.holds_writes = True
        world.api.http.delete(f"{POOLS}/p").raise_for_status()
        wait_until("the address is being removed", lambda: old.proxy.held)
        old.kill()
        world.post(POOLS, pool("p", "192.0.2.1-192.0.2.3"))
        if is_lease_deleted:
            world.api.http.delete(LEASE).raise_for_status()
        new.proxy.may_lead = True
        new.wait("started")
        codes = old.proxy.deliver()
    assert codes == [409]


@pytest.mark.rule("HA-1", "HA-2")
def test_a_standby_with_stalled_watches_takes_over_at_sigterm(world):
    old = world.start(duration=NEVER).wait("started")
    new = world.start(duration=NEVER).wait("standing by")
    wait_until("the standby follows", new.proxy.is_watching)
    new.proxy.stall_watches()
    with world.checked_history():
        world.patch(f"{POOLS}/p", {"spec": {"addresses": ["192.0.2.1-192.0.2.5"]}})
        world.create("x", "y", "z")
        world.wait_addresses("steady", "x", "y", "z")
        assert old.process.stop() == 0
        world.create("a")
        assert world.wait_addresses("a") == ["192.0.2.5"]


@pytest.mark.rule("HA-2")
def test_neither_a_crash_in_the_same_pod_nor_another_class_makes_a_controller_wait(world):
    first = world.start("--pod-name=same", duration=NEVER)
    world.wait_addresses("steady")
    steady = world.get("steady")
    world.start("--lb-class=example.org/other", duration=NEVER).wait("started")
    first.process.popen.send_signal(signal.SIGSTOP)
    world.start("--pod-name=same", duration=NEVER).wait("standing by").kill()
    first.kill()
    world.start("--pod-name=same", duration=NEVER).wait("started")
    assert world.get("steady") == steady


@pytest.mark.rule("HA-3")
def test_a_deleted_lease_is_restored_and_a_taken_one_is_respected(world):
    leader = world.start(duration=NEVER).wait("started")
    standby = world.start(duration=NEVER).wait("standing by")
    holder = world.api.http.get(LEASE).json()["spec"]["holderIdentity"]
    assert holder.startswith("controller-0_")
    world.wait_addresses("steady")
    world.api.http.delete(LEASE).raise_for_status()
    spec = wait_until("it is back", lambda: world.api.http.get(LEASE).json().get("spec"))
    assert spec["holderIdentity"] == holder
    world.patch(LEASE, {"spec": {"holderIdentity": "another-program"}})
    leader.wait("no longer the leader")
    standby.wait("standing by", 2)
    assert leader.metric("ferrolb_leader") == standby.metric("ferrolb_leader") == 0


@pytest.mark.rule("C-28")
def test_a_standby_is_ready_and_serves_webhooks_with_the_same_certificate(world):
    path = "/validate-metallb-io-v1beta1-ipaddresspool"
    hooks = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    own = f"{hooks}/metallb-webhook-configuration"
    ports, probes = (free_port(), free_port()), free_port()
    leader = world.start(f"--webhook-port={ports[0]}", duration=NEVER).wait("started")
    flags = (f"--webhook-port={ports[1]}", f"--health-probe-port={probes}")
    standby = world.start(*flags, duration=NEVER).wait("standing by")
    wait_until(
        "it has read the pools", lambda: standby.metric("metallb_k8s_client_config_loaded_bool")
    )
    assert read(probes, "/readyz") == "ok"
    assert 'pool="p"' not in read(standby.port, "/metrics")
    world.post(hooks, configuration(path))  # both now create a certificate at the same time
    try:
        leader.wait("webhooks served")
        standby.wait("webhooks served")
        bundle = world.api.http.get(own).json()["webhooks"][0]["clientConfig"]["caBundle"]
        for port in ports:
            _, body = ask(port, path, review(pool("q", "192.0.2.1/32")), bundle=bundle)
            assert "overlaps" in body["response"]["status"]["message"]
    finally:
        world.api.http.delete(own)


@pytest.mark.rule("C-2")
def test_with_metallbs_roles_a_second_controller_waits_and_reports_the_right(world, tmp_path):
    cluster = Kubectl(folder=tmp_path, kubeconfig=world.api.kubeconfig)
    cluster.apply(*metallb_manifests())
    token = cluster.kubectl("create", "token", "controller", "-n", "metallb-system").strip()
    world.wait_readable(SERVICES, token)
    world.wait_readable("/api/v1/namespaces/metallb-system/secrets", token)
    # not NEVER: its release competes with the other's challenges, and is abandoned after 1 s
    first = world.start(token=token, duration=15).wait("started")
    probes = free_port()
    second = world.start(f"--health-probe-port={probes}", token=token, duration=1)
    second.wait("a right is missing")
    wait_until(
        "it is ready and names the right",
        lambda: (text := read(probes, "/readyz")).startswith("ok\n") and '["leases"]' in text,
    )
    assert second.count("started") == first.count("a right is missing") == 0
    assert first.metric("ferrolb_leader_election_enabled") == 0
    assert first.process.stop() == 0
    world.create("next")
    world.wait_addresses("next")
    assert read(probes, "/readyz") == "ok"
    cluster.apply(*our_manifests())
    world.create("last")
    wait_until("the Lease is used", lambda: second.metric("ferrolb_leader_election_enabled"))
    assert len(set(world.wait_addresses("steady", "next", "last"))) == 3
    assert "secrets" not in read(probes, "/readyz")


@pytest.mark.rule("C-19")
def test_a_duplicate_from_a_controller_without_election_is_resolved_and_counted(world):
    world.create(*EARLY)
    old = world.start("--leader-elect=false")
    world.wait_addresses("steady", *EARLY)
    world.create("late")
    world.wait_refused("late")
    old.kill()
    assert world.api.http.get(LEASE).status_code == 404
    new = world.start().wait("started")
    steady = world.get("steady")
    world.patch(f"{SERVICES}/late/status", {"status": steady["status"]})
    wait_until("it is resolved", lambda: not address_of(world.get("late")))
    assert world.get("steady") == steady
    assert new.metric("ferrolb_duplicate_addresses_resolved_total") == 1


@pytest.mark.rule("C-19")
def test_overlapping_controllers_that_chose_crosswise_come_to_agree(world):
    old = world.start("--leader-elect=false").wait("started")
    world.wait_addresses("steady")
    old.proxy.holds_writes = True
    world.create("b")
    wait_until("b gets the lower address", lambda: "b" in old.proxy.held)
    world.create("a")
    wait_until("a gets the higher one", lambda: "a" in old.proxy.held)
    new = world.start(duration=NEVER)
    published = world.wait_addresses("a", "b")
    old.proxy.holds_writes = False
    wait_until("the old one has listed again", lambda: old.count("updated service object") == 3)
    assert world.wait_addresses("a", "b") == published
    assert len(set(published)) == 2
    assert old.count("started") == new.count("started") == 1
