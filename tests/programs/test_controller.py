"""The controller's timers and options, and its answers to other writers and to the API server."""

import asyncio
from ipaddress import ip_address

import pytest
import structlog
from tests.fakes.memory_hosts import DELAY_S
from tests.programs.cluster import (
    ALL,
    AT_ONCE_S,
    CONTROLLER,
    REPORT_S,
    RETURN_S,
    TAKEAWAY_S,
    WARNING_S,
    in_virtual_time,
    prepared,
    running,
)
from tests.programs.objects import (
    BGP,
    INVALID,
    IP,
    LAYER2,
    POOL,
    SECOND,
    SECOND_IP,
    SECRET_PASSWORD,
    SHARING,
    STRANGER,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    node,
    node_addresses,
    service,
    spec,
    status,
)

from ferrolb.model import EXCLUDE_LABEL

SAVED = "Secret ferrolb-last-valid"


@in_virtual_time
async def test_a_service_keeps_its_address_for_five_seconds_after_its_pool_has_lost_it():
    async with running(CONTROLLER) as cluster:
        cluster.change(spec(POOL, addresses=[f"{SECOND_IP}/32"]))
        assert f"address web {IP}" in await cluster.after(TAKEAWAY_S - AT_ONCE_S)
        assert f"address web {SECOND_IP}" in await cluster.after(2 * AT_ONCE_S)


@in_virtual_time
async def test_a_pools_counts_are_written_once_a_second_and_repaired():
    async with running(CONTROLLER, TWO_ADDRESSES) as cluster:
        cluster.change(service("www"))
        assert "pool p assignedIPv4=2" in await cluster.after(AT_ONCE_S)
        cluster.change({SECOND: None})
        assert "pool p assignedIPv4=2" in await cluster.after(1 - 2 * AT_ONCE_S)
        assert "pool p assignedIPv4=1" in await cluster.after(2 * AT_ONCE_S)
        cluster.change(status(POOL, assignedIPv4=9))
        assert "pool p assignedIPv4=1" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_each_count_of_a_pool_has_its_own_field_and_metric():
    dual = spec(WEB, ipFamilyPolicy="RequireDualStack", clusterIPs=["10.96.0.1", "fd96::1"])
    sharers = [
        joined(
            service(f"s{port}", port=port, loadBalancerIP="10.5.0.7"),
            annotated(f"Service default/s{port}", SHARING),
        )
        for port in (1, 2, 3)
    ]
    pool = spec(POOL, addresses=["10.5.0.0/29", "fd00::/124"])
    async with running(CONTROLLER, pool, dual, *sharers) as cluster:
        sight = await cluster.after(0)
        counts = {"assignedIPv4": 2, "assignedIPv6": 1, "availableIPv4": 6, "availableIPv6": 15}
        assert cluster.get(POOL)["status"] == counts
    for name, value in {
        "addresses": 24,
        "ipv4_addresses": 8,
        "ipv6_addresses": 16,
        "addresses_in_use": 3,
        "ipv4_addresses_in_use": 2,
        "ipv6_addresses_in_use": 1,
        "services_allocated": 4,
    }.items():
        assert f"gauge c1 metallb_allocator_{name}_total(p)={value}" in sight.lines


@pytest.mark.parametrize(
    "at_start",
    [node_addresses("n2", IP), {}, {"Node n2": None}],
    ids=["known", "renumbered", "new"],
)
@in_virtual_time
async def test_a_nodes_address_is_avoided_while_the_node_has_it(at_start):
    async with running(CONTROLLER, TWO_ADDRESSES, {WEB: None}, at_start) as cluster:
        cluster.change(node_addresses("n2", IP))
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(service("web"))
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)
        cluster.change(service("www"))
        await asyncio.sleep(AT_ONCE_S)
        cluster.change({"Node n2": None})
        assert f"address www {IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_new_service_gets_another_address_if_a_speaker_finds_a_host_with_it():
    async with running(ALL, TWO_ADDRESSES, {WEB: None}) as cluster:
        cluster.network.strangers[ip_address(IP)] = STRANGER
        cluster.change(service("web"))
        assert f"answer {SECOND_IP} by n1" in await cluster.after(2 * REPORT_S)


@pytest.mark.parametrize(
    "wish",
    [spec(SECOND, loadBalancerIP=IP), annotated(SECOND, "metallb.io/address-pool", "p")],
    ids=["address", "pool"],
)
@in_virtual_time
async def test_a_service_with_a_request_comes_before_one_without(wish):
    async with running(CONTROLLER, service("www"), wish) as cluster:
        assert f"address www {IP}" in await cluster.after(0)


@in_virtual_time
async def test_several_addresses_wait_for_the_last_older_speaker():
    older = labelled("ConfigurationState speaker-n1", "metallb.io/component-type", "speaker")
    wish = annotated(WEB, "address-count", "2")
    async with running(CONTROLLER, TWO_ADDRESSES, older, wish, node("n1")) as cluster:
        assert f"address web {SECOND_IP}" not in await cluster.after(0)
        cluster.start("n1")
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_service_is_warned_ten_seconds_after_the_last_speaker_has_ended():
    async with running(CONTROLLER, node("n1")) as cluster:
        cluster.change(status("Pod n1", phase="Failed"))
        assert "event * notAnnounced" not in await cluster.after(10)
        assert "event Service web Warning notAnnounced" in await cluster.after(2 * REPORT_S)
        cluster.change(status("Pod n1", phase="Running"))
        assert "gauge c1 ferrolb_services_silent" not in await cluster.after(3 * REPORT_S)


@in_virtual_time
async def test_class_and_ignored_label_reach_both_programs():
    options = {"lb_class": "example.org/ours", "ignores_exclude_label": True}
    async with running(
        ("c1", "n1"),
        flags("controller", **options) | flags("speaker", **options),
        labelled("Node n1", EXCLUDE_LABEL) | labelled("Node n2", EXCLUDE_LABEL),
        service("www", loadBalancerClass="example.org/ours"),
    ) as cluster:
        sight = await cluster.after(WARNING_S)
        assert "status layer2 www n1" in sight
        assert "fact n1 lbClass=example.org/ours" in sight
        assert "fact n1 ignoresExcludeLabel=True" in sight
        assert "event * Warning" not in sight
        cluster.change({LAYER2: None})
        assert "event Service www Warning notAnnounced" in await cluster.after(WARNING_S)


@in_virtual_time
async def test_the_gossips_secret_is_retried_every_ten_seconds_and_holds_up_no_address():
    options = flags("controller", ml_secret_name="memberlist", deployment="controller")  # noqa: S106
    async with prepared(options, {"Deployment controller": {}}) as cluster:
        cluster["c1"].api.forbidden = {"create secrets"}
        cluster.start("c1")
        sight = await cluster.after(AT_ONCE_S)
        assert "unready c1 memberlist secret" in sight
        assert "address web" in sight
        cluster["c1"].api.forbidden = set()
        assert "ready c1" in await cluster.after(10)
        [owner] = cluster.get("Secret memberlist")["metadata"]["ownerReferences"]
        assert owner["name"] == "controller"
        assert cluster.get(SAVED)


@in_virtual_time
async def test_the_last_valid_edit_outlasts_the_programs_and_the_loss_of_its_secret():
    async with running(CONTROLLER, node("n1")) as cluster:
        for patch in (TWO_ADDRESSES, spec(POOL, addresses=["none"]), {SAVED: None}):
            cluster.change(patch)
            await asyncio.sleep(1 + AT_ONCE_S)  # between two writes of the Secret
        await cluster.stop("c1")
        cluster.start("c1", "n1")
        sight = await cluster.after(REPORT_S)
        assert "gauge c1 metallb_allocator_addresses_total(p)=2" in sight
        assert sight.owners == ["n1"]


@in_virtual_time
async def test_a_speaker_says_when_a_restart_would_lose_its_last_valid_version():
    async with running(("c1", "n1")) as cluster:
        cluster.change(spec(LAYER2, nodeSelectors=INVALID))
        assert "gauge n1 ferrolb_config_unsaved_objects" not in await cluster.after(REPORT_S)
        await cluster.stop("c1")
        cluster.change({SAVED: None})
        assert "gauge n1 ferrolb_config_unsaved_objects()=1" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_version_that_only_speakers_reject_does_not_replace_the_saved_one():
    async with running(("c1", "n1"), BGP) as cluster:
        cluster.change(SECRET_PASSWORD)
        await asyncio.sleep(2 * REPORT_S)
        await cluster.stop("n1")
        cluster.start("n1")
        assert (await cluster.after(REPORT_S)).next_hops == ["n1"]


@in_virtual_time
async def test_addresses_in_a_restored_backup_are_adopted_before_any_is_assigned():
    async with running(CONTROLLER, TWO_ADDRESSES) as cluster:
        cluster["c1"].api.cut()
        cluster.change(
            service("early", loadBalancerIP=SECOND_IP), service("www"), assigned(SECOND, SECOND_IP)
        )
        await asyncio.sleep(REPORT_S)
        cluster["c1"].api.mend()
        sight = await cluster.after(RETURN_S)
        assert sight.matching(f"address * {SECOND_IP}") == {f"address www {SECOND_IP} from p"}
        assert "pool p assignedIPv4=2" in sight


@in_virtual_time
async def test_a_new_controller_adopts_addresses_before_it_assigns_any():
    async with running(
        CONTROLLER, assigned(WEB, IP), service("early", loadBalancerIP=IP)
    ) as cluster:
        assert (await cluster.after(0)).matching("address") == {f"address web {IP} from p"}


@in_virtual_time
async def test_pools_that_went_with_their_definition_take_no_address_away_after_a_restart():
    async with prepared(assigned(WEB, IP), {POOL: None}) as cluster:
        cluster.change({"CustomResourceDefinition ipaddresspools.metallb.io": {}})
        cluster.start("c1")
        sight = await cluster.after(2 * TAKEAWAY_S)
        assert "address web" in sight
        assert "state controller definitionsInstalled=False" in sight


@in_virtual_time
async def test_an_edit_right_after_the_write_of_a_status_is_not_lost(monkeypatch):
    async with running(CONTROLLER, TWO_ADDRESSES, {WEB: None}) as cluster:
        write = cluster.server.patch

        async def edit_before_the_answer(path, *arguments, **options):
            answer = await write(path, *arguments, **options)
            if "/services/" in path and "loadBalancerIP" not in cluster.get(WEB)["spec"]:
                cluster.change(spec(WEB, loadBalancerIP=SECOND_IP))
                await asyncio.sleep(DELAY_S)
            return answer

        monkeypatch.setattr(cluster.server, "patch", edit_before_the_answer)
        cluster.change(service("web"))
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_an_external_ip_is_avoided_even_before_its_service_has_had_its_turn():
    async with running(CONTROLLER, TWO_ADDRESSES, {WEB: None}) as cluster:
        cluster.change(service("web"), service("www", type="ClusterIP", externalIPs=[IP]))
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_the_log_for_the_history_has_a_services_assignment_and_its_deletion():
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("info"))
    with structlog.testing.capture_logs() as lines:
        async with running(("c1", "n1"), {WEB: None}) as cluster:
            for patch in (service("web"), {WEB: None}):
                lines.clear()
                cluster.change(patch)
                await asyncio.sleep(REPORT_S)
                records = [line["record"] for line in lines if "record" in line]
                assert {one["by"] for one in records if "default/web" in str(one)} == {"", "n1"}
