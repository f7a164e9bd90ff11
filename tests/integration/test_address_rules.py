"""The controller on an API server: several addresses, rules of pools, and Gateways' Services."""

import json
import signal
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest
from tests.support.cluster import Cluster, free_port, running_cluster, service, start, wait_until
from tests.support.pool_rules import pool_object

RANGE = "192.0.2.1-192.0.2.9"
NGINX = "gateway.nginx.org/nginx-gateway-controller"
OWN = ("-n", "metallb-system")


@pytest.fixture
def cluster(tmp_path) -> Iterator[Cluster]:
    with running_cluster(tmp_path) as up:
        yield up


def ends(cluster, name):
    """Return the last number of each address of a Service."""
    entries = cluster.get("service", name)["status"]["loadBalancer"].get("ingress", [])
    return [int(one["ip"].rpartition(".")[2]) for one in entries]


def wait_ends(cluster, name, *expected):
    wait_until(f"{name} has {expected}", lambda: ends(cluster, name) == list(expected))


def condition(cluster, name):
    states = cluster.get("configurationstates", *OWN)["items"]
    found = [one for state in states for one in state.get("status", {}).get("conditions", [])]
    return next(
        (one.get("message", "") for one in found if one["type"] == f"ferrolb.io/{name}"), ""
    )


def wait_counters(cluster, assigned, available):
    def counters():
        status = cluster.get("ipaddresspool", "p", *OWN).get("status", {})
        return status.get("assignedIPv4"), status.get("availableIPv4")

    wait_until("the counters follow", lambda: counters() == (assigned, available))


def is_ready(port):
    try:
        urllib.request.urlopen(f"http://127.0.0.1:{port}/readyz", timeout=5).close()
    except urllib.error.HTTPError as refusal:
        refusal.close()
        return False
    except OSError:
        return False
    return True


def patch_status(cluster, *what, status):
    patch = json.dumps({"status": status})
    cluster.kubectl("patch", *what, "--subresource=status", "--type=merge", "-p", patch)


def report_features(cluster, *features):
    time = "2026-01-01T00:00:00Z"
    facts = {"node": "n1", "version": "1", "started": time, "written": time, "features": features}
    entry = {"type": "ferrolb.io/nodeFacts", "status": "True", "reason": "Observed"}
    entry |= {"message": json.dumps(facts), "lastTransitionTime": time}
    patch_status(cluster, "configurationstate", "speaker-n1", *OWN, status={"conditions": [entry]})


def test_several_addresses_wait_for_the_last_older_speaker(cluster):
    labels = {"metallb.io/component-type": "speaker"}
    state = {
        "apiVersion": "metallb.io/v1beta1",
        "kind": "ConfigurationState",
        "metadata": {"name": "speaker-n1", "namespace": "metallb-system", "labels": labels},
    }
    web = service("web", annotations={"ferrolb.io/address-count": "3"})
    cluster.apply(pool_object("p", RANGE), state, web)
    report_features(cluster)
    cluster.start_controller()
    assert 'speakers on "n1"' in cluster.wait_event("web", "AddressesMissing")["message"]
    assert ends(cluster, "web") == [1]
    report_features(cluster, "severalAddresses")
    wait_ends(cluster, "web", 1, 2, 3)
    cluster.kubectl("annotate", "service", "web", "ferrolb.io/address-count=2", "--overwrite")
    wait_ends(cluster, "web", 1, 2)


@pytest.mark.parametrize(
    ("marks", "rules"),
    [({"ferrolb.io/address-count": "2"}, {}), ({}, {"reserve": "default/web=192.0.2.1,192.0.2.2"})],
)
def test_a_speaker_without_any_report_counts_as_older(cluster, marks, rules):
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "s",
            "namespace": "metallb-system",
            "labels": {"component": "speaker"},
        },
        "spec": {"nodeName": "n2", "containers": [{"name": "speaker", "image": "metallb"}]},
    }
    web = service("web", annotations=marks)
    cluster.apply(pool_object("p", RANGE, **rules), pod, web)
    patch_status(cluster, "pod", "s", *OWN, status={"phase": "Running"})
    cluster.start_controller()
    assert 'speakers on "n2"' in cluster.wait_event("web", "AddressesMissing")["message"]
    assert ends(cluster, "web") == [1]


def test_a_new_annotation_applies_and_a_remark_lists_who_breaks_it(cluster):
    cluster.apply(pool_object("p", RANGE), service("old"))
    cluster.start_controller()
    wait_ends(cluster, "old", 1)
    cluster.apply(pool_object("p", RANGE, exclude="192.0.2.1-192.0.2.3"))
    wait_until("the remark is there", lambda: '"default/old"' in condition(cluster, "noRemarks"))
    wait_counters(cluster, 1, 6)
    cluster.apply(pool_object("p", RANGE, exclude="192.0.2.1-3"))
    wait_until("it is reported", lambda: "write 192.0.2.1-192" in condition(cluster, "fieldsValid"))
    cluster.apply(service("new"))
    wait_ends(cluster, "new", 4)
    assert ends(cluster, "old") == [1]
    cluster.kubectl("delete", "service", "old")
    wait_until("the remark is gone", lambda: "default/old" not in condition(cluster, "noRemarks"))


def test_a_freed_address_is_still_avoided_after_a_restart(cluster):
    cluster.apply(pool_object("p", RANGE, reuse_after="1h"), service("old"))
    controller = cluster.start_controller()
    wait_ends(cluster, "old", 1)
    cluster.kubectl("delete", "service", "old")
    wait_until("it is noted", lambda: "192.0.2.1 " in condition(cluster, "freedAddresses"))
    controller.stop()
    cluster.apply(service("new"))
    cluster.start_controller()
    wait_ends(cluster, "new", 2)
    cluster.apply(service("a-third"), service("old"))
    wait_ends(cluster, "old", 1)


def test_a_standby_avoids_an_address_that_was_freed_while_nobody_led(cluster):
    cluster.apply(pool_object("p", RANGE, reuse_after="1h"), service("old"))
    leader = cluster.start_controller("--leader-elect-lease-duration=5s")
    wait_ends(cluster, "old", 1)
    port = free_port()
    flags = (f"--kubeconfig={cluster.kubeconfig}", "--port=0", f"--health-probe-port={port}")
    cluster.controllers.append(start("controller", *flags, log=cluster.folder / "standby.log"))
    wait_until("the standby has read everything", lambda: is_ready(port))
    leader.stop(signal.SIGKILL)
    cluster.kubectl("delete", "service", "old")
    cluster.apply(service("new"))
    wait_ends(cluster, "new", 2)


def test_gateways_keep_their_addresses_while_their_controllers_rewrite_them(cluster):
    """Envoy Gateway applies `externalIPs`; NGINX Gateway Fabric sets a class, and the status."""
    envoy = service("envoy", externalIPs=["192.0.2.7"], externalTrafficPolicy="Local")
    nginx = service("nginx", loadBalancerClass=NGINX, ipFamilyPolicy="PreferDualStack")
    theirs = {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}
    cluster.apply(pool_object("p", RANGE, external_ips="request", announce_classes=NGINX))
    cluster.start_controller("--lb-class=none,internal")
    versions = set()
    for turn in range(3):
        envoy["metadata"]["labels"] = {"turn": str(turn)}
        apply = ("apply", "--server-side", "--force-conflicts", "--field-manager=gateway", "-f-")
        cluster.kubectl(
            *apply, stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [envoy, nginx]})
        )
        patch_status(cluster, "service", "nginx", status=theirs)
        versions.add(cluster.get("service", "nginx")["metadata"]["resourceVersion"])
        wait_ends(cluster, "envoy", 7)
    cluster.apply(service("inside", loadBalancerClass="internal"))
    wait_ends(cluster, "inside", 2)
    wait_counters(cluster, 3, 6)
    found = cluster.get("service", "nginx")
    assert versions == {found["metadata"]["resourceVersion"]}
    assert not found["status"].get("conditions")
    told = [(one["reason"], one.get("count", 1)) for one in cluster.events("envoy")]
    assert [one for one in told if one[0] != "notAnnounced"] == [("IPAllocated", 1)]
