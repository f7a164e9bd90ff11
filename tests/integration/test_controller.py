"""The controller as a process on an API server: what it writes, and what it never does."""

import signal
import socket
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest
from tests.support.cluster import (
    Cluster,
    free_port,
    pool,
    running_cluster,
    service,
    start,
    wait_until,
)

LEGACY = "metallb.universe.tf/address-pool"
SHARE = "metallb.io/allow-shared-ip"


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        yield up


def state(cluster):
    items = cluster.get("configurationstates", "-n", "metallb-system")["items"]
    found = [item for item in items if item["metadata"]["name"] == "controller"]
    # the object and its status are two writes, and neither need have been made yet
    return found[0].get("status", {}) if found else {}


def conditions(cluster):
    return {one["type"]: one for one in state(cluster).get("conditions", [])}


def read(port, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
        return answer.read().decode()


@pytest.mark.rule("S-50", "S-111")
def test_nothing_is_cleared_or_reported_before_the_configuration_is_known(cluster):
    held = service("held")
    cluster.apply(held)
    status = '{"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.7"}]}}}'
    patch = ("patch", "service", "held", "--subresource=status", "--type=merge", "-p", status)
    cluster.kubectl(*patch)
    cluster.apply(pool("p", "192.0.2.0/24"))
    cluster.start_controller()
    cluster.quiet_writes()
    assert cluster.address("held") == "192.0.2.7"
    # that no advertisement selects the pool is reported after two seconds
    assert {event["reason"] for event in cluster.events("held")} <= {"notAnnounced"}


@pytest.mark.rule("C-33", "S-51")
def test_service_without_any_pool_gets_an_event(cluster):
    cluster.apply(service("early"))
    cluster.start_controller()
    cluster.wait_event(
        "early",
        "AllocationFailed",
        'Failed to allocate IP for "default/early": no address pools are configured',
    )
    cluster.apply(pool("p", "192.0.2.0/24"))
    cluster.wait_address("early", "192.0.2.0")


@pytest.mark.rule("S-110")
def test_a_conflicting_write_is_tried_again_on_the_new_state(cluster):
    """Another client writes the object all the time; the address still gets there, once."""
    cluster.apply(pool("p", "192.0.2.0/24"))
    cluster.start_controller()
    cluster.apply(service("busy"))
    for number in range(10):
        cluster.kubectl("label", "service", "busy", f"n={number}", "--overwrite")
    cluster.wait_address("busy", "192.0.2.0")
    assert cluster.get("service", "busy")["metadata"]["labels"] == {"n": "9"}


@pytest.mark.rule("S-112", "S-113", "C-17")
def test_a_bad_pool_is_reported_and_the_others_apply(cluster):
    cluster.start_controller()
    wait_until("the state is valid", lambda: state(cluster).get("result") == "Valid")
    cluster.apply(pool("pool1"), pool("pool2", "192.0.2.0/24"), service("web"))
    cluster.wait_address("web", "192.0.2.0")
    wait_until("the state is invalid", lambda: state(cluster)["result"] == "Invalid")
    text = "configuration error: parsing address pool pool1: pool has no prefixes defined"
    assert state(cluster)["errorSummary"] == text
    found = conditions(cluster)["poolReconcilerValid"]
    assert (found["status"], found["reason"], found["message"]) == (
        "False",
        "ConfigurationError",
        text,
    )
    paths = conditions(cluster)["ferrolb.io/fieldsValid"]["message"]
    assert paths.startswith("IPAddressPool metallb-system/pool1 spec.addresses: ")
    cluster.apply(pool("pool1", "192.0.2.128/25"))
    wait_until("two pools overlap", lambda: "overlaps" in state(cluster)["errorSummary"])
    cluster.apply(pool("pool1", "198.51.100.0/24"))
    wait_until("the state is valid again", lambda: state(cluster)["result"] == "Valid")
    assert state(cluster)["errorSummary"] == ""
    assert conditions(cluster)["poolReconcilerValid"]["reason"] == "Reconciled"


def test_a_prefix_with_host_bits_stays_valid_and_is_remarked(cluster):
    cluster.start_controller()
    cluster.apply(pool("p", "192.0.2.10/24"), service("web"))
    cluster.wait_address("web", "192.0.2.0")
    wait_until("it is remarked", lambda: "ferrolb.io/noRemarks" in conditions(cluster))
    remarked = conditions(cluster)["ferrolb.io/noRemarks"]
    assert remarked["status"] == "False"
    assert "192.0.2.10/24" in remarked["message"]
    assert (state(cluster)["result"], state(cluster)["errorSummary"]) == ("Valid", "")


def described(cluster, name: str, kind: str = "ipaddresspool") -> str:
    text: str = cluster.kubectl("describe", kind, name, "-n", "metallb-system")
    return text.partition("Events:")[2]


def test_kubectl_describe_of_a_pool_says_what_is_wrong_with_it(cluster):
    cluster.start_controller()
    cluster.apply(pool("bad", "192.0.2.10\u2013192.0.2.20"), pool("odd", "198.51.100.10/24"))
    wait_until("the error is told", lambda: "EN DASH" in described(cluster, "bad"))
    assert "write 192.0.2.10-192.0.2.20" in described(cluster, "bad")
    assert "ConfigurationError" in described(cluster, "bad")
    wait_until("the remark is told", lambda: "198.51.100.0/24" in described(cluster, "odd"))
    before = cluster.quiet_writes()
    cluster.apply(pool("other", "203.0.113.0/24"))
    written = cluster.quiet_writes() - before
    assert written["ipaddresspools/status"] == 1
    assert written["events"] == 0
    cluster.apply(pool("bad", "192.0.2.10\u2013192.0.2.20", autoAssign=False))
    wait_until("an edit in vain is counted", lambda: "(x2 over" in described(cluster, "bad"))


def test_the_configuration_of_metallb_before_013_is_named(cluster):
    cluster.start_controller()
    text = "address-pools:\n- name: default\n  protocol: layer2\n  addresses: [192.0.2.0/24]\n"
    cluster.apply(
        {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": "config", "namespace": "metallb-system"},
            "data": {"config": text},
        }
    )
    wait_until("it is remarked", lambda: "ferrolb.io/noRemarks" in conditions(cluster))

    def remark():
        return conditions(cluster)["ferrolb.io/noRemarks"]["message"]

    wait_until("it is remarked", remark)
    assert remark().startswith("ConfigMap metallb-system/config data.config: this is the config")
    assert "migration_to_crds" in remark()
    wait_until(
        "it is told there", lambda: "before 0.13" in described(cluster, "config", "configmap")
    )
    cluster.kubectl("delete", "configmap", "config", "-n", "metallb-system")
    wait_until("it is gone", lambda: remark() == "")


def webhooks(name, namespace):
    service = {"name": "metallb-webhook-service", "namespace": namespace, "path": "/validate"}
    rule = {
        "apiGroups": ["example.org"],  # none that this cluster has: nothing is to be refused here
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": ["things"],
    }
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": name},
        "webhooks": [
            {
                "name": "pools.metallb.io",
                "clientConfig": {"service": service},
                "rules": [rule],
                "failurePolicy": "Fail",
                "sideEffects": "None",
                "admissionReviewVersions": ["v1"],
            }
        ],
    }


def test_webhooks_that_nobody_can_answer_are_named_until_they_are_removed(cluster):
    name, called = "metallb-webhook-configuration", "metallb-webhook-service"
    cluster.apply(webhooks(name, "metallb-system"))
    process = cluster.start_controller("--webhook-mode=disabled")

    def remark():
        return conditions(cluster).get("ferrolb.io/noRemarks", {}).get("message")

    wait_until("it is remarked", remark)
    command = f"kubectl delete validatingwebhookconfiguration {name}"
    assert remark().endswith(command)
    assert state(cluster)["result"] == "Valid"
    wait_until(
        "it is told there",
        lambda: command in described(cluster, name, "validatingwebhookconfiguration"),
    )
    assert process.text().count(command) == 1
    cluster.kubectl("create", "service", "clusterip", called, "--tcp=443", "-n", "metallb-system")
    wait_until("whoever is behind the Service may answer", lambda: remark() == "")
    cluster.kubectl("delete", "service", called, "-n", "metallb-system")
    wait_until("it is remarked again", remark)
    cluster.kubectl(*command.split()[1:])
    wait_until("it is gone", lambda: remark() == "")


@pytest.mark.rule("S-107")
def test_every_error_is_listed_in_order(cluster):
    cluster.start_controller()
    cluster.apply(pool("a", "1.2.3.4"), pool("b", "192.0.2.9-192.0.2.1"))

    def listed():
        found = conditions(cluster).get("ferrolb.io/fieldsValid", {}).get("message", "")
        return [line.partition(" spec.")[0] for line in found.splitlines()]

    both = ["IPAddressPool metallb-system/a", "IPAddressPool metallb-system/b"]
    wait_until("both errors are listed", lambda: listed() == both)
    text = 'configuration error: parsing address pool {0}: invalid CIDR "{1}" in pool "{0}": {2}'
    first = text.format("a", "1.2.3.4", 'invalid CIDR "1.2.3.4"')
    wait_until("the first is summed up", lambda: state(cluster)["errorSummary"] == first)
    cluster.kubectl("delete", "ipaddresspool", "a", "-n", "metallb-system")
    addresses = "192.0.2.9-192.0.2.1"
    cause = 'invalid IP range "{}": start IP "192.0.2.9" is after the end IP "192.0.2.1"'
    second = text.format("b", addresses, cause.format(addresses))
    wait_until("the second is summed up", lambda: state(cluster)["errorSummary"] == second)
    assert listed() == both[1:]


@pytest.mark.rule("S-60", "C-17")
def test_typing_error_in_a_pool_costs_no_address(cluster):
    cluster.apply(pool("p", "192.0.2.0/24"), service("web"))
    cluster.start_controller()
    cluster.wait_address("web", "192.0.2.0")
    cluster.apply(pool("p", "192.0.2.0/240"))
    wait_until("the error is reported", lambda: state(cluster).get("result") == "Invalid")
    cluster.apply(service("next"))
    cluster.wait_address("next", "192.0.2.1")
    assert cluster.address("web") == "192.0.2.0"


@pytest.mark.rule("C-17")
def test_an_address_is_frozen_over_a_restart_while_its_pool_is_invalid(cluster):
    cluster.apply(pool("p", "192.0.2.0/24"), pool("q", "198.51.100.0/24", autoAssign=False))
    cluster.apply(service("web"))
    first = cluster.start_controller()
    cluster.wait_address("web", "192.0.2.0")
    assert first.stop() == 0
    cluster.apply(pool("p", "192.0.2.0/240"))
    saved = ("secret", "ferrolb-last-valid", "-n=metallb-system")
    cluster.kubectl("delete", *saved, "--ignore-not-found")  # so no valid version is known
    cluster.start_controller()
    cluster.wait_event("web", "AddressFrozen")
    assert cluster.address("web") == "192.0.2.0"
    cluster.apply(pool("p", "192.0.2.0/24"))
    wait_until("the state is valid again", lambda: state(cluster)["result"] == "Valid")
    cluster.quiet_writes()
    assert cluster.address("web") == "192.0.2.0"


@pytest.mark.rule("S-113", "S-114")
def test_configuration_state_is_recreated_only_when_deleted(cluster):
    cluster.start_controller()
    wait_until("the state is valid", lambda: state(cluster).get("result") == "Valid")
    before = cluster.quiet_writes()
    cluster.kubectl("label", "configurationstates", "controller", "-n", "metallb-system", "a=b")
    after = cluster.quiet_writes()
    assert after["configurationstates/status"] == before["configurationstates/status"]
    cluster.kubectl("delete", "configurationstates", "controller", "-n", "metallb-system")

    def is_back():
        items = cluster.get("configurationstates", "-n", "metallb-system")["items"]
        return items and items[0].get("status", {}).get("result") == "Valid"

    wait_until("the object is back", is_back)
    labels = cluster.get("configurationstates", "controller", "-n", "metallb-system")
    assert labels["metadata"]["labels"] == {"metallb.io/component-type": "controller"}


def test_a_users_edit_of_a_pools_status_is_reverted(cluster):
    cluster.apply(pool("p", "192.0.2.0/28"))
    cluster.start_controller()
    expected = {"assignedIPv4": 0, "assignedIPv6": 0, "availableIPv4": 16, "availableIPv6": 0}

    def status():
        return cluster.get("ipaddresspools", "p", "-n", "metallb-system").get("status")

    wait_until("the status is written", lambda: status() == expected)
    patch = '{"status":{"assignedIPv4":99}}'
    where = ("ipaddresspools", "p", "-n", "metallb-system", "--subresource=status")
    cluster.kubectl("patch", *where, "--type=merge", "-p", patch)
    wait_until("the edit is reverted", lambda: status() == expected)


@pytest.mark.rule("C-14", "C-27")
def test_the_annotation_goes_with_the_address_and_foreign_fields_stay(cluster):
    cluster.apply(pool("p", "192.0.2.0/28"))
    cluster.start_controller()
    cluster.apply(service("web", annotations={"example.org/note": "mine"}))
    cluster.wait_address("web", "192.0.2.0")
    annotations = cluster.get("service", "web")["metadata"]["annotations"]
    assert annotations["metallb.io/ip-allocated-from-pool"] == "p"
    assert annotations["example.org/note"] == "mine"
    assert annotations["ferrolb.io/last-addresses"] == "192.0.2.0"
    assert len([name for name in annotations if name.startswith("ferrolb")]) == 1
    cluster.kubectl("patch", "service", "web", "-p", '{"spec":{"type":"ClusterIP"}}')

    def is_clean():
        found = cluster.get("service", "web")
        marks = found["metadata"]["annotations"]
        return "metallb.io/ip-allocated-from-pool" not in marks and found["status"] == {
            "loadBalancer": {}
        }

    wait_until("address and annotation are gone", is_clean)
    assert cluster.get("service", "web")["metadata"]["annotations"]["example.org/note"] == "mine"


def test_hostile_objects_do_not_stop_the_others(cluster):
    cluster.apply(pool("p", "192.0.2.0/24"), pool("huge", "::/0", autoAssign=False))
    cluster.apply(
        service("nonsense", annotations={"metallb.io/loadBalancerIPs": "x" * 100_000}),
        service("odd", annotations={"metallb.io/address-pool": "\u2028 \u0000-".replace("\0", "")}),
        service("many", annotations={"metallb.io/loadBalancerIPs": "1.1.1.1," * 10_000}),
    )
    cluster.kubectl(
        "patch", "service", "odd", "--subresource=status", "--type=merge", "-p",
        '{"status":{"loadBalancer":{"ingress":[{"hostname":"a.example"},{"ip":"203.0.113.77"}]}}}',
    )  # fmt: skip
    cluster.start_controller()
    cluster.apply(service("fine"))
    cluster.wait_address("fine")
    cluster.wait_address("odd")
    for name in ("nonsense", "many"):
        event = cluster.wait_event(name, "AllocationFailed")
        assert len(event["message"].encode()) <= 1024
    wanted = service("six", annotations={LEGACY: "huge"}, ipFamilies=["IPv6"])
    cluster.apply(wanted)
    cluster.wait_address("six", "::2")  # neither the unspecified address nor loopback


@pytest.mark.rule("C-34")
def test_the_default_namespace_is_metallb_system(cluster):
    process = cluster.start_controller(env={"METALLB_NAMESPACE": ""})
    assert '"namespace":"metallb-system"' in process.text()


@pytest.mark.rule("C-29", "C-30")
def test_metallbs_flags_and_log_keys_work(cluster):
    process = cluster.start_controller("-log-level=debug", "-enable-pprof", "--webhook-http2=false")
    first = process.text().splitlines()[0]
    assert first.startswith('{"caller":"')
    assert '"flag":"--enable-pprof","level":"warn","msg":"flag has no effect"' in process.text()
    assert "webhook-http2" not in process.text()


def test_only_webhooks_means_no_second_allocator(cluster):
    """As MetalLB's operator runs the image: one Deployment that decides, one for webhooks."""
    cluster.apply(pool("p", "192.0.2.0/24"), service("web"))
    before = cluster.writes()
    metrics, probes = free_port(), free_port()
    beside = start(
        "controller",
        "--webhook-mode=onlywebhook",
        f"--port={metrics}",
        f"--health-probe-port={probes}",
        f"--kubeconfig={cluster.kubeconfig}",
        log=cluster.folder / "webhooks.log",
        env={"METALLB_ML_SECRET_NAME": "memberlist", "METALLB_DEPLOYMENT": "controller"},
    )
    cluster.controllers.append(beside)
    wait_until("it has started", lambda: '"msg":"started' in beside.text())
    assert read(probes, "/healthz") == read(probes, "/readyz") == "ok"
    assert "python_info" in read(metrics, "/metrics")
    assert cluster.quiet_writes() == before
    assert beside.text().count("gives no addresses") == 1

    cluster.start_controller("--webhook-mode=disabled")
    cluster.wait_address("web", "192.0.2.0")
    assert beside.stop() == 0


def test_memberlist_secret_is_created_once_with_its_owner(cluster):
    cluster.apply(
        """
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: controller, namespace: metallb-system}
        spec:
          selector: {matchLabels: {a: b}}
          template:
            metadata: {labels: {a: b}}
            spec: {containers: [{name: c, image: i}]}
        """
    )
    environment = {"METALLB_ML_SECRET_NAME": "memberlist", "METALLB_DEPLOYMENT": "controller"}
    cluster.start_controller(env=environment).stop()
    secret = cluster.get("secret", "memberlist", "-n", "metallb-system")
    assert len(secret["data"]["secretkey"]) == 32
    [owner] = secret["metadata"]["ownerReferences"]
    assert (owner["kind"], owner["name"]) == ("Deployment", "controller")
    assert secret["data"]["secretkey"] not in cluster.controllers[0].text()
    cluster.start_controller(env=environment)
    again = cluster.get("secret", "memberlist", "-n", "metallb-system")
    assert again["data"] == secret["data"]


def test_own_pod_owns_the_state_if_there_is_one(cluster):
    cluster.apply(
        """
        apiVersion: v1
        kind: Pod
        metadata: {name: controller-abc, namespace: metallb-system}
        spec: {containers: [{name: c, image: i}]}
        """
    )
    uid = cluster.get("pod", "controller-abc", "-n", "metallb-system")["metadata"]["uid"]
    cluster.start_controller("--pod-name=controller-abc")
    where = ("configurationstates", "controller", "-n", "metallb-system")

    def owners():
        items = cluster.get("configurationstates", "-n", "metallb-system")["items"]
        return items and items[0]["metadata"].get("ownerReferences")

    [owner] = wait_until("the state has an owner", owners)
    assert owner == {"apiVersion": "v1", "kind": "Pod", "name": "controller-abc", "uid": uid}
    cluster.kubectl("delete", *where)
    cluster.controllers[0].stop()
    cluster.start_controller("--pod-name=gone")
    wait_until("the state is there", lambda: state(cluster).get("result") == "Valid")


@pytest.mark.rule("C-26", "C-28")
def test_metrics_and_probes_are_right_also_during_an_api_outage(cluster):
    metrics, probes = free_port(), free_port()
    cluster.apply(pool("p", "192.0.2.0/28"), service("a"), service("b", loadBalancerIP="4.3.2.1"))
    cluster.start_controller(
        f"--port={metrics}", f"--health-probe-port={probes}", "--health-probe-host=127.0.0.1"
    )
    cluster.wait_address("a")
    cluster.wait_event("b", "AllocationFailed")

    assert read(probes, "/healthz") == read(probes, "/readyz") == "ok"
    text = read(metrics, "/metrics")
    for line in (
        'metallb_allocator_addresses_total{pool="p"} 16.0',
        'metallb_allocator_ipv4_addresses_in_use_total{pool="p"} 1.0',
        'metallb_allocator_services_allocated_total{pool="p"} 1.0',
        "metallb_k8s_client_config_loaded_bool 1.0",
        "metallb_k8s_client_config_stale_bool 0.0",
        "ferrolb_leader_election_enabled 1.0",
        "ferrolb_leader 1.0",
        "ferrolb_services_pending 1.0",
    ):
        assert line in text.splitlines()
    # an API that is gone changes nothing about readiness
    cluster.kill_server()
    wait_until(
        "the controller has noticed",
        lambda: '"msg":"cannot follow"' in cluster.controllers[0].text(),
    )
    assert read(probes, "/healthz") == read(probes, "/readyz") == "ok"


def test_a_taken_port_ends_it_with_a_clear_error(cluster, tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(AssertionError, match=f"cannot listen on 127.0.0.1:{port}"):
            cluster.start_controller(f"--port={port}")
    assert cluster.controllers[0].popen.wait(10) == 1


def test_lb_class_leaves_other_services_alone(cluster):
    cluster.apply(
        pool("p", "192.0.2.0/28"),
        service("ours", loadBalancerClass="example.org/ferro"),
        service("theirs", loadBalancerClass="example.org/other"),
        service("nobodys"),
    )
    cluster.start_controller("--lb-class=example.org/ferro")
    cluster.wait_address("ours")
    cluster.quiet_writes()
    assert cluster.address("theirs") == cluster.address("nobodys") == ""
    assert cluster.events("theirs") == cluster.events("nobodys") == []


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_it_cleanly(cluster, number):
    process = cluster.start_controller()
    assert process.stop(number) == 0
    assert '"level":"error"' not in process.text()


def test_an_api_outage_is_survived_and_made_up_for(tmp_path):
    data = tmp_path / "data"
    with running_cluster(
        tmp_path, "--data", str(data), "--listen", f"127.0.0.1:{free_port()}"
    ) as up:
        up.apply(pool("p", "192.0.2.0/28"), service("before"))
        up.start_controller()
        up.wait_address("before", "192.0.2.0")
        url = up.get("service", "before")["metadata"]["uid"]
        up.kill_server()
        up.restart_server()
        up.apply(service("after"))
        up.wait_address("after", "192.0.2.1")
        assert up.address("before") == "192.0.2.0"
        assert up.get("service", "before")["metadata"]["uid"] == url


@pytest.mark.rule("REQ-26")
def test_pending_service_edited_in_vain_counts_the_event_up(cluster):
    cluster.apply(pool("p", "192.0.2.0/24"), service("odd", loadBalancerIP="4.3.2.1"))
    cluster.start_controller()
    cluster.wait_event("odd", "AllocationFailed")
    cluster.kubectl("annotate", "service", "odd", "note=tried-again")
    wait_until(
        "the refusal is counted twice",
        lambda: cluster.wait_event("odd", "AllocationFailed")["count"] == 2,
    )
    cluster.apply(pool("q", "198.51.100.0/24"))
    cluster.quiet_writes()
    assert cluster.wait_event("odd", "AllocationFailed")["count"] == 2
