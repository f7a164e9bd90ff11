"""How the controller paces and repeats its writes, beside other writers and through failures."""

import asyncio
from ipaddress import ip_address
from itertools import count
from types import SimpleNamespace

import pytest
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    REPORT_S,
    RETURN_S,
    TAKEAWAY_S,
    in_virtual_time,
    running,
)
from tests.programs.controller.requests import OUTAGE, outage, pauses_between, times_of
from tests.programs.objects import (
    BGP,
    CALLED,
    IP,
    PEER,
    POOL,
    SECOND,
    SECOND_IP,
    SECRET_PASSWORD,
    SELECTED,
    SHARING,
    TWO_ADDRESSES,
    WEB,
    WEBHOOKS,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    node,
    password,
    service,
    spec,
    status,
)

from ferrolb.controller.webhook import WebhookOptions
from ferrolb.decisions.last_valid import unpack

SAVED = "Secret ferrolb-last-valid"
GIVING_WAY = "another controller is active, adopting its assignments"
FOREIGN_IP = "192.0.2.1"


def written_by(manager, key, ip):
    fields = {"f:status": {"f:loadBalancer": {"f:ingress": {}}}}
    entry = {"manager": manager, "subresource": "status", "fieldsV1": fields}
    return joined(assigned(key, ip), {key: {"metadata": {"managedFields": [entry]}}})


async def overwrite(cluster, *, times):
    for _ in range(times):
        await asyncio.sleep(REPORT_S)
        cluster.change(written_by("k3s", WEB, FOREIGN_IP))


@pytest.mark.parametrize(("manager", "gives_way"), [("controller", True), ("kubectl", False)])
@in_virtual_time
async def test_only_another_controllers_swap_of_two_addresses_is_adopted(manager, gives_way, log):
    async with running(CONTROLLER, TWO_ADDRESSES, service("www")) as cluster:
        cluster.change(written_by(manager, WEB, SECOND_IP), written_by(manager, SECOND, IP))
        await asyncio.sleep(0.5 - AT_ONCE_S)  # the other may finish its writes for 0.5 s
        assert len(log("info", "started")) == 1
        sight = await cluster.after(2 * AT_ONCE_S)
        assert len(log("info", "started")) == 1 + gives_way
        assert len(log("warning", GIVING_WAY)) == gives_way
        assert f"address web {SECOND_IP if gives_way else IP}" in sight


@in_virtual_time
async def test_the_search_for_a_rivals_name_delays_the_repair_by_two_seconds(disturb, log):
    async with running(CONTROLLER) as cluster:
        disturb(cluster, "list_page", "/services", delay_s=60)
        await overwrite(cluster, times=3)
        assert f"address web {FOREIGN_IP}" in await cluster.after(2 - AT_ONCE_S)
        sight = await cluster.after(2 * AT_ONCE_S)
        assert f"address web {IP}" in sight
        assert "event Service web Warning StatusOverwritten: another program writes" in sight
    assert log("debug", "other writer unknown") == [{"service": "web", "error": ""}]


@pytest.mark.parametrize(
    ("edit", "ip"),
    [
        (annotated(WEB, SHARING), IP),
        (annotated(WEB, "metallb.io/ip-allocated-from-pool", "q"), FOREIGN_IP),
        (annotated(WEB, "fence"), FOREIGN_IP),
    ],
)
@in_virtual_time
async def test_only_a_users_annotation_ends_the_pause_before_a_repair(edit, ip):
    async with running(CONTROLLER) as cluster:
        await overwrite(cluster, times=3)
        await asyncio.sleep(AT_ONCE_S)
        cluster.change(written_by("k3s", WEB, FOREIGN_IP), edit)
        assert f"address web {ip}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_failed_save_is_logged_once_and_repeated_ever_later(disturb, log):
    async with running(CONTROLLER, for_s=0) as cluster:
        cure = disturb(cluster, "create", "/secrets", error=outage())
        await asyncio.sleep(2 + 4 + AT_ONCE_S)
        cure()
        await asyncio.sleep(8)
        assert (cluster.get(SAVED)["apiVersion"], cluster.get(SAVED)["kind"]) == ("v1", "Secret")
        cluster.change({SAVED: None})
        await asyncio.sleep(REPORT_S)
        assert pauses_between("create secrets", cluster) == [2, 4, 8, 1]
    assert log("warning", "cannot save the last valid configuration") == [{"error": OUTAGE}]


@in_virtual_time
async def test_the_configuration_is_saved_within_five_seconds_after_its_secret_could_be_read():
    async with running(CONTROLLER, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"list secrets"}
        await asyncio.sleep(REPORT_S)
        cluster["c1"].api.forbidden = set()
        await asyncio.sleep(60 + RETURN_S)  # refused lists are repeated each minute
        [saved_at] = times_of("create secrets", cluster)
        assert 0 <= saved_at - times_of("list secrets", cluster)[-1] <= 5


@in_virtual_time
async def test_what_another_controller_has_saved_stays_until_the_next_change():
    async with running(CONTROLLER) as cluster:
        theirs = cluster.get(SAVED)["data"]
        for patch, is_theirs in (
            (TWO_ADDRESSES, False),
            ({SAVED: {"data": theirs}}, True),
            (spec(POOL, autoAssign=False), False),
        ):
            cluster.change(patch)
            await asyncio.sleep(REPORT_S)
            assert (cluster.get(SAVED)["data"] == theirs) == is_theirs


@in_virtual_time
async def test_a_configuration_that_is_slow_to_read_is_read_again_after_two_seconds(monkeypatch):
    each_read_takes_a_second = SimpleNamespace(now=count().__next__)
    monkeypatch.setattr("ferrolb.controller.last_valid.clock", each_read_takes_a_second)
    async with running(CONTROLLER, for_s=AT_ONCE_S) as cluster:
        cluster.change(TWO_ADDRESSES)
        await asyncio.sleep(REPORT_S)
        [first], [second] = times_of("create secrets", cluster), times_of("patch secrets", cluster)
        assert second - first == pytest.approx(2)


@in_virtual_time
async def test_a_list_of_the_speakers_pods_is_used_for_five_seconds():
    wish = annotated(WEB, "address-count", "2")
    async with running(
        CONTROLLER, TWO_ADDRESSES, wish, node("n1"), for_s=5 - 2 * AT_ONCE_S
    ) as cluster:
        cluster.change({"Pod n1": None}, labelled(WEB))
        assert f"address web {SECOND_IP}" not in await cluster.after(AT_ONCE_S)
        await asyncio.sleep(2 * AT_ONCE_S)
        cluster.change(labelled(WEB, value="again"))
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@pytest.mark.parametrize(("reservations", "pause_s"), [(1, 1), (300, 3)])
@in_virtual_time
async def test_unmet_reservations_are_checked_at_a_hundred_a_second(reservations, pause_s):
    others = (f"default/s{n} = {ip_address('10.0.1.0') + n}" for n in range(1, reservations))
    reserved = annotated(POOL, "reserve", "\n".join([f"default/dns = {IP}", *others]))
    pool = spec(POOL, addresses=["10.0.0.0/22"])
    async with running(CONTROLLER, pool, reserved, assigned(WEB, IP), for_s=AT_ONCE_S) as cluster:
        cluster.change({WEB: None})
        assert "state controller noRemarks=False" in await cluster.after(pause_s - 2 * AT_ONCE_S)
        assert "state controller noRemarks=True" in await cluster.after(2 * AT_ONCE_S)


@in_virtual_time
async def test_an_assignment_whose_answer_is_lost_still_gets_its_event(monkeypatch):
    async with running(CONTROLLER, {WEB: None}) as cluster:
        patch = cluster.server.patch

        async def lose_the_answer(*arguments, **options):
            await patch(*arguments, **options)
            raise outage()

        monkeypatch.setattr(cluster.server, "patch", lose_the_answer)
        cluster.change(service("web"))
        await asyncio.sleep(REPORT_S)
        assert sum("IPAllocated" in event for event in cluster.server.events) == 1


@in_virtual_time
async def test_the_controllers_own_moves_of_a_service_are_not_taken_for_a_rivals():
    async with running(CONTROLLER) as cluster:
        for ip in (SECOND_IP, IP, SECOND_IP, IP):
            cluster.change(spec(POOL, addresses=[f"{ip}/32"]))
            sight = await cluster.after(TAKEAWAY_S + AT_ONCE_S)
            assert f"address web {ip}" in sight
        assert "event * StatusOverwritten" not in sight


@in_virtual_time
async def test_without_the_right_to_list_pods_an_older_speaker_counts_until_its_state_is_deleted():
    state = "ConfigurationState speaker-n1"
    older = labelled(state, "metallb.io/component-type", "speaker")
    unrelated = {"ConfigurationState outer/speaker-n2": older[state]}
    wish = annotated(WEB, "address-count", "2")
    async with running(CONTROLLER, TWO_ADDRESSES, older, unrelated, wish, for_s=0) as cluster:
        cluster["c1"].api.forbidden = {"list pods"}
        assert f"address web {SECOND_IP}" not in await cluster.after(REPORT_S)
        cluster.change({state: None})
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_a_pool_that_was_never_valid_has_no_addresses_in_its_status():
    async with running(
        CONTROLLER, spec(POOL, addresses=["none"]), status(POOL, availableIPv4=9)
    ) as cluster:
        assert "pool p availableIPv4=0" in await cluster.after(0)


@in_virtual_time
async def test_the_election_and_its_event_go_on_as_soon_as_an_outage_ends(disturb):
    seldom = flags("controller", lease_duration_s=300)  # a renewal every 40 s
    async with running(CONTROLLER, seldom, for_s=0) as cluster:
        cure = disturb(cluster, "create", "/events", error=outage())
        await asyncio.sleep(AT_ONCE_S)
        cluster["c1"].api.cut()
        await asyncio.sleep(2 * 40 + AT_ONCE_S)
        cure()
        cluster["c1"].api.mend()
        cluster.server.writes.clear()
        assert "event Lease * became leader" in await cluster.after(RETURN_S)
        assert cluster.server.writes["leases"]


@in_virtual_time
async def test_a_peers_earlier_version_is_saved_only_until_a_selected_speaker_accepts_the_new():
    selected = spec(PEER, nodeSelectors=SELECTED) | labelled("Node n1")
    async with running(("c1", "n1"), BGP, selected) as cluster:
        for patch, held in ((SECRET_PASSWORD, 1), (password("word"), 0)):
            cluster.change(patch)
            await asyncio.sleep(2 * REPORT_S)
            assert len(unpack(cluster.get(SAVED)).held) == held


@in_virtual_time
async def test_after_a_lost_connection_services_are_listed_before_they_are_watched():
    async with running(CONTROLLER) as cluster:
        cluster["c1"].api.cut()
        await asyncio.sleep(REPORT_S)
        cluster["c1"].api.mend()
        cluster["c1"].api.requests.clear()
        await asyncio.sleep(RETURN_S)
        made = [request for _, request in cluster["c1"].api.requests if "services" in request]
        assert made == ["list services", "watch services"]


@in_virtual_time
async def test_a_condition_that_a_tool_keeps_removing_comes_back_after_a_pause():
    async with running(CONTROLLER, {POOL: None}) as cluster:
        for _ in range(2):
            cluster.change(status(WEB, conditions=[]))
            await asyncio.sleep(AT_ONCE_S)
        assert not cluster.get(WEB)["status"]["conditions"]
        await asyncio.sleep(REPORT_S)
        assert cluster.get(WEB)["status"]["conditions"]


@in_virtual_time
async def test_each_duplicate_address_is_counted_once():
    async with running(CONTROLLER, TWO_ADDRESSES, service("www")) as cluster:
        for duplicates in (1, 2, 3):
            cluster.change(assigned(SECOND, IP))
            assert f"count c1 *duplicate*={duplicates}" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_several_reserved_addresses_wait_for_an_older_speaker_too():
    reserved = annotated(POOL, "reserve", f"default/web = {IP}, {SECOND_IP}")
    async with running(CONTROLLER, TWO_ADDRESSES, reserved, node("n1")) as cluster:
        assert f"address web {SECOND_IP}" not in await cluster.after(0)
        cluster.start("n1")
        assert f"address web {SECOND_IP}" in await cluster.after(AT_ONCE_S)


@in_virtual_time
async def test_shared_objects_are_written_under_the_released_field_managers(monkeypatch):
    served = flags("controller", webhooks=WebhookOptions()) | {WEBHOOKS: {"webhooks": [CALLED]}}
    managers = set()
    async with running(CONTROLLER, served, for_s=0) as cluster:
        patch = cluster.server.patch

        async def note(*arguments, params=None, **options):
            managers.add((params or {}).get("fieldManager"))
            return await patch(*arguments, params=params, **options)

        monkeypatch.setattr(cluster.server, "patch", note)
        await asyncio.sleep(AT_ONCE_S)
    assert managers >= {"poolReconciler", "ferrolb-webhook-certificate"}
