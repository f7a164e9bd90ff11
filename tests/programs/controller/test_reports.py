"""The texts and fields of the controller's log, events, metrics and conditions."""

import asyncio
from functools import partial

import pytest
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    REMARK_S,
    REPORT_S,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.controller.requests import outage
from tests.programs.objects import (
    BGP,
    CALLED,
    INVALID,
    IP,
    LAYER2,
    OWN,
    POOL,
    ROUTES,
    SECOND,
    SECOND_IP,
    TWO_ADDRESSES,
    WEB,
    WEBHOOKS,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    node,
    service,
    spec,
    status,
)

from ferrolb.model import EXCLUDE_LABEL

RECONCILER = {"controller": "ServiceReconciler"}


@in_virtual_time
async def test_the_log_has_metallbs_events_for_a_service(log):
    async with running(CONTROLLER, service("www")) as cluster:
        cluster.change({SECOND: None})
        sight = await cluster.after(REPORT_S)
    assert log("info", "updated service object") == [
        RECONCILER
        | {
            "_event": "serviceUpdated",
            "service": "default/web",
            "ips": [IP],
            "pool": "p",
            "reason": "chosen",
        }
    ]
    [refusal] = log("warning", "no address for service")
    assert refusal.pop("error").startswith("no available IPs")
    assert refusal == RECONCILER | {"_event": "allocationFailed", "service": "default/www"}
    assert log("debug", "service deleted") == [
        RECONCILER | {"_event": "serviceDeleted", "service": "default/www"}
    ]
    assert "count c1 ferrolb_api_writes_total(ok,services)=2" in sight
    assert "count c1 metallb_k8s_client_update_errors_total()=1" in sight


@in_virtual_time
async def test_events_and_the_state_name_the_controller_and_its_pod(monkeypatch):
    sources = {}
    async with running(CONTROLLER, for_s=0) as cluster:
        create = cluster.server.create

        async def note(path, body):
            if path.endswith("/events"):
                sources[body["reason"]] = body["source"]["component"], body["reportingInstance"]
            return await create(path, body)

        monkeypatch.setattr(cluster.server, "create", note)
        await asyncio.sleep(REPORT_S)
        [owner] = cluster.get("ConfigurationState controller")["metadata"]["ownerReferences"]
    assert owner["name"] == "c1"
    assert sources == dict.fromkeys(("LeaderElection", "IPAllocated"), ("metallb-controller", "c1"))


REMARKS = {
    "left webhooks": (
        {WEBHOOKS: {"webhooks": [CALLED]}},
        "ValidatingWebhookConfiguration metallb-webhook-configuration webhooks",
        "the API server refuses every new or changed pool and advertisement, as it calls these "
        f"webhooks at the Service {OWN}/metallb-webhook-service, which is gone; remove them: "
        "kubectl delete validatingwebhookconfiguration metallb-webhook-configuration",
    ),
    "misplaced": (
        spec("L2Advertisement default/lost"),
        "L2Advertisement default/lost metadata.namespace",
        f'it has no effect, because the configuration is only read from the namespace "{OWN}"',
    ),
    "misspelt": (
        annotated("Node n1", "maintainance"),
        "Node n1 metadata.annotations[ferrolb.io/maintainance]",
        'annotation * is unknown; did you mean "ferrolb.io/maintenance"?',
    ),
    "quota": (
        joined(
            TWO_ADDRESSES,
            annotated(POOL, "max-per-namespace", "1"),
            service("www"),
            assigned(WEB, IP),
            assigned(SECOND, SECOND_IP),
        ),
        f"IPAddressPool {OWN}/p metadata.annotations[ferrolb.io/max-per-namespace]",
        'annotation ferrolb.io/max-per-namespace: * "default/web", "default/www"',
    ),
}


@pytest.mark.parametrize(("given", "where", "text"), REMARKS.values(), ids=list(REMARKS))
@in_virtual_time
async def test_a_remark_names_object_field_and_remedy(given, where, text):
    async with running(CONTROLLER, given) as cluster:
        sight = await cluster.after(REMARK_S)
        assert f"state controller noRemarks=False {where}: {text}" in sight
        assert f"event {where.split()[0]} * Warning ConfigurationRemark: {text}" in sight


@in_virtual_time
async def test_objects_of_other_installations_get_no_remark():
    theirs = {
        "ValidatingWebhookConfiguration other": {"webhooks": [CALLED]},
        "ConfigMap default/config": {"data": {"config": "address-pools:\n- name: p"}},
        **spec("L2Advertisement outer/a", nodeSelectors=INVALID),
        **spec("Service outer/metallb-webhook-service", type="ClusterIP"),
    }
    async with running(CONTROLLER, theirs) as cluster:
        sight = await cluster.after(REMARK_S)
        assert "state controller noRemarks=True" in sight
        assert "event * Warning" not in sight


@in_virtual_time
async def test_a_routed_service_without_speakers_is_counted_but_gets_no_event():
    async with running(CONTROLLER, BGP, node("n1")) as cluster:
        assert "gauge c1 ferrolb_services_silent" not in await cluster.after(0)
        cluster.change(status("Pod n1", phase="Failed"))
        sight = await cluster.after(WARNING_S + REPORT_S)
        assert "gauge c1 ferrolb_services_silent*noSpeaker" in sight
        assert "event * Warning" not in sight


@in_virtual_time
async def test_an_advertisement_that_became_invalid_still_counts_also_after_a_restart():
    async with running(CONTROLLER) as cluster:
        cluster.change(spec(LAYER2, nodeSelectors=INVALID))
        assert "gauge c1 ferrolb_services_silent" not in await cluster.after(REPORT_S)
        await cluster.stop("c1")
        cluster.start("c1")
        assert "event * notAnnounced" not in await cluster.after(WARNING_S)


@pytest.mark.parametrize(
    ("given", "patch"),
    [
        (
            joined(
                {POOL: None, LAYER2: None},
                spec("AddressPool p", addresses=[f"{IP}/32"], protocol="bgp"),
                *(labelled(f"Node {name}", EXCLUDE_LABEL) for name in ("n1", "n2")),
            ),
            spec("AddressPool p", protocol="layer2"),
        ),
        (BGP, {ROUTES: None}),
    ],
    ids=["legacy pool", "BGPAdvertisement"],
)
@in_virtual_time
async def test_the_end_of_an_announcement_is_counted_while_the_review_lacks_a_list(
    given, patch, disturb
):
    async with running(CONTROLLER, given, for_s=0) as cluster:
        disturb(cluster, "list_page", "/bfdprofiles", delay_s=60)
        assert "gauge c1 ferrolb_services_silent" not in await cluster.after(REPORT_S)
        cluster.change(patch)
        assert "gauge c1 ferrolb_services_silent" in await cluster.after(1 + AT_ONCE_S)


OTHER_CLASS = joined(
    spec(WEB, loadBalancerClass="a/b"), annotated(WEB, "metallb.io/address-pool", "p")
)


@pytest.mark.parametrize("end", [{WEB: None}, spec(WEB, loadBalancerClass=None)])
@in_virtual_time
async def test_a_class_that_is_taken_back_within_ten_seconds_gets_no_warning(end):
    async with running(CONTROLLER, OTHER_CLASS) as cluster:
        cluster.change(end)
        assert "event * Warning" not in await cluster.after(WARNING_S)


@in_virtual_time
async def test_a_refusal_is_repeated_before_it_expires_unless_its_service_is_deleted():
    alone = flags("controller", leader_elect=False)
    async with running(CONTROLLER, alone, {POOL: None, LAYER2: None}, service("www")) as cluster:
        cluster.change({SECOND: None})
        cluster.server.events.clear()
        sight = await cluster.after(3600)
        assert "event Service web Warning AllocationFailed" in sight
        assert "event Service www" not in sight


@in_virtual_time
async def test_the_warning_of_a_service_names_three_of_the_invalid_advertisements():
    invalid = (spec(f"L2Advertisement {name}", nodeSelectors=INVALID) for name in "abcd")
    async with running(CONTROLLER, *invalid) as cluster:
        [event] = (await cluster.after(WARNING_S)).matching("event * notAnnounced")
    suspects = (f"(L2Advertisement {OWN}/{name} is invalid; its events say why)" for name in "abc")
    assert event.endswith(" ".join(suspects))


@in_virtual_time
async def test_changes_that_concern_no_pool_load_no_configuration():
    own = "Service metallb-webhook-service"
    async with running(CONTROLLER, spec(own, type="ClusterIP")) as cluster:
        passes = partial(
            cluster["c1"].registry.get_sample_value, "metallb_k8s_client_updates_total"
        )
        before = passes()
        cluster.change(
            labelled(own),
            service("www", type="ClusterIP"),
            annotated("Namespace default", "example.org/note"),
            status(POOL, assignedIPv4=9),
        )
        await asyncio.sleep(REPORT_S)
        assert passes() == before + 2, "one for each Service"


@pytest.mark.parametrize(
    ("plural", "queue"),
    [("services", "services"), ("ipaddresspools", "pool status"), ("configurationstates", "pools")],
)
@in_virtual_time
async def test_a_failed_write_is_counted_and_logged_with_its_queue(plural, queue, disturb, log):
    async with running(CONTROLLER, for_s=0) as cluster:
        disturb(cluster, "patch", f"/{plural}/", error=outage())
        assert "count c1 metallb_k8s_client_update_errors_total" in await cluster.after(AT_ONCE_S)
    assert {line["queue"] for line in log.lines if "queue" in line} == {queue}


@in_virtual_time
async def test_an_invalid_pool_is_logged_under_metallbs_name_for_its_reconciler(log):
    async with running(CONTROLLER, spec(POOL, addresses=["none"]), {WEB: None}):
        assert {line["controller"] for line in log.lines if "error" in line} == {"PoolReconciler"}
