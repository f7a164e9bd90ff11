"""Rare situations of whole speakers: unusual settings, leftovers and internal errors."""

import asyncio
import json

import pytest
from tests.fakes.memory_api import merge
from tests.programs.cluster import (
    AT_ONCE_S,
    FAILOVER_S,
    HOLD_S,
    ONE_SPEAKER,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
    running,
)
from tests.programs.objects import (
    BGP,
    IP,
    KEEPING,
    LAYER2,
    MAINTENANCE,
    NO_GOSSIP,
    NO_PROBES,
    POOL,
    REPLY_VIA,
    SECOND,
    SECOND_IP,
    SELECTED,
    SLOW_FAILOVER,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    link,
    node,
    pods,
    service,
    spec,
)
from tests.unit.protocols.gossip.settings_file import FILE

from ferrolb.platform.net import BgpSession
from ferrolb.speaker.options import FailoverProfile

TWO_SERVICES = joined(TWO_ADDRESSES, service("www"), assigned(SECOND, SECOND_IP))


@in_virtual_time
async def test_a_service_whose_pods_moved_to_the_host_network_stays_without_pod_routes():
    on_host = pods("n1", "n2")
    for number, endpoint in enumerate(on_host["EndpointSlice default/web"]["endpoints"], 1):
        endpoint["addresses"] = [f"10.0.9.{number}"]
    async with running(SPEAKERS, TWO_SERVICES, for_s=2 * REPORT_S) as cluster:
        cluster.change(on_host)
        await asyncio.sleep(REPORT_S)
        cluster["n1"].has_pod_routes = False
        sight = await cluster.after(WARNING_S)
        assert f"answer {SECOND_IP} by n2" in sight
        assert sight.owners == ["n1"]


@in_virtual_time
async def test_routed_addresses_are_probed_and_the_results_are_published():
    async with running(SPEAKERS, BGP, pods("n1")) as cluster:
        sight = await cluster.after(2 * REPORT_S)
        for field in ("node=n1", "path=local", "pools=p", f"answered={IP}", "answered=80"):
            assert f"fact n2 lanes.{field}" in sight
        assert "fact n1 lanes.path=remote" in sight


@in_virtual_time
async def test_failing_probes_through_a_living_node_are_published():
    async with running(SPEAKERS, BGP, pods("n1")) as cluster:
        cluster["n2"].forwards = False
        assert f"fact n1 lanes.silent={IP}" in await cluster.after(2 * REPORT_S)


@in_virtual_time
async def test_useless_statuses_do_not_hide_the_owner_from_starting_speakers():
    async with running(
        SPEAKERS, annotated(LAYER2, "failback", "never"), MAINTENANCE, NO_PROBES
    ) as cluster:
        cluster.change(annotated("Node n1", "maintenance", None))
        await asyncio.gather(*map(cluster.stop, SPEAKERS))
        _, true = cluster.server.objects["servicel2statuses"].popitem()
        unlabelled = merge(true, {"metadata": {"name": "a", "labels": None}, "status": None})
        orphan = merge(
            true, {"metadata": {"name": "b", "labels": {"metallb.io/service-name": "gone"}}}
        )
        for status in (unlabelled, orphan, true):
            cluster.server.put("servicel2statuses", status)
        cluster.start(*SPEAKERS)
        assert (await cluster.after(REPORT_S)).owners == ["n2"]


@in_virtual_time
async def test_metadata_that_does_not_fit_into_the_gossip_still_reaches_the_others():
    names = [f"long-name-{number}" for number in range(34)]  # with the rest, over 512 bytes
    async with running(
        SPEAKERS, NO_PROBES, spec(LAYER2, interfaces=names), link("n2", names[0])
    ) as cluster:
        assert (await cluster.after(0)).owners == ["n2"]


@pytest.mark.parametrize(
    ("tuning", "profile", "is_fast"),
    [
        ({"UDPBufferSize": 1500}, None, False),
        ({"UDPBufferSize": 1400}, FailoverProfile.FAST, True),
        ({"UDPBufferSize": 1399}, FailoverProfile.FAST, False),
    ],
)
@in_virtual_time
async def test_a_tuned_gossip_is_fast_on_request_if_its_packets_allow(
    tmp_path, tuning, profile, is_fast
):
    path = tmp_path / "config.json"
    path.write_text(json.dumps(FILE | tuning))
    async with running(
        ONE_SPEAKER,
        flags("gossip", tuning_file=path, failover_profile=profile),
        flags("gossip", failover_time_s=2, failover_time_source="a flag"),
    ) as cluster:
        sight = await cluster.after(0)
        assert ("fact n1 gossip.isFast=False" not in sight) == is_fast
        assert "fact n1 gossip.failoverTimeSource=a flag" in sight


@in_virtual_time
async def test_a_deselected_node_routes_replies_while_it_has_connections_even_after_a_restart():
    async with running(SPEAKERS, KEEPING, REPLY_VIA, NO_PROBES, labelled("Node n2")) as cluster:
        cluster["n1"].connections[IP] = 1
        cluster.change(spec(LAYER2, nodeSelectors=SELECTED))
        assert f"rule n1 reply {IP}" in await cluster.after(HOLD_S + REPORT_S)
        await cluster.stop("n1")
        cluster.start("n1")
        assert f"rule n1 reply {IP}" in await cluster.after(REPORT_S)
        cluster["n1"].connections.clear()
        assert "rule n1 reply" not in await cluster.after(WARNING_S)


@in_virtual_time
async def test_a_session_starts_again_ten_seconds_after_an_internal_error(
    monkeypatch, only_errors_logged
):
    error = RuntimeError("a defect")

    async def fail(_):
        raise error

    async with running(ONE_SPEAKER, NO_GOSSIP) as cluster:
        with monkeypatch.context() as patch:
            patch.setattr(BgpSession, "run", fail)
            cluster.change(BGP)
            await asyncio.sleep(1)
        assert f"fact n1 sessions.message={error!r}" in await cluster.after(9 - AT_ONCE_S)
        assert not cluster.router.sessions
        assert (await cluster.after(1)).next_hops == ["n1"]
    expected = {"event": "BGP session failed", "error": repr(error), "exc_info": error}
    assert expected.items() <= only_errors_logged.pop().items()


@in_virtual_time
async def test_a_speaker_starts_without_the_optional_definitions():
    async with running(ONE_SPEAKER, NO_GOSSIP, for_s=0) as cluster:
        cluster.server.undefined = {
            "addresspools",
            "bfdprofiles",
            "bgpadvertisements",
            "bgppeers",
            "frrconfigurations",
            "servicebgpstatuses",
            "servicel2statuses",
        }
        sight = await cluster.after(REPORT_S)
        assert "ready n1" in sight
        assert sight.owners == ["n1"]


@in_virtual_time
async def test_a_speaker_that_has_never_seen_the_lost_advertisements_gets_no_address():
    async with running(("n2",), SLOW_FAILOVER) as cluster:
        cluster.server.undefined = {"l2advertisements"}
        cluster["n2"].api.expire("l2advertisements")
        cluster.change(node("n1"))
        cluster.start("n1")
        assert (await cluster.after(WARNING_S)).owners == ["n2"]


@in_virtual_time
async def test_packets_of_another_class_are_not_passed_on():
    async with running(SPEAKERS, KEEPING, SLOW_FAILOVER) as cluster:
        assert "rule n2 pass" in await cluster.after(0)
        cluster.change(spec(WEB, loadBalancerClass="other"))
        assert "rule n2 pass" not in await cluster.after(AT_ONCE_S)


@pytest.mark.parametrize(("profile", "count"), [({}, 60), (SLOW_FAILOVER, 28)])
@in_virtual_time
async def test_the_node_with_one_of_many_named_interfaces_answers(profile, count):
    """The gossip's metadata has room for 28 such names."""
    names = [f"enx{number:012}" for number in range(count)]
    named = spec(LAYER2, interfaces=names), link("n2", names[0])
    async with running(SPEAKERS, NO_PROBES, profile, *named) as cluster:
        assert (await cluster.after(WARNING_S)).owners == ["n2"]


@in_virtual_time
async def test_a_speaker_with_too_many_interfaces_to_tell_warns_and_takes_over(log, monkeypatch):
    monkeypatch.setattr("ferrolb.protocols.records.replica.MAX_FACTS_BYTES", 1000)
    many = (link("n2", f"vlan{number}", f"fd00:{number}::2/64") for number in range(1, 60))
    async with running(SPEAKERS, NO_PROBES, spec(LAYER2, interfaces=["eth0"])) as cluster:
        cluster.change(*many)
        await asyncio.sleep(REPORT_S)
        assert log("warning", "too many interfaces to tell the other speakers: exclude some")
        cluster.unplug("n1")
        assert f"answer {IP} by n2" in await cluster.after(FAILOVER_S + 1)


@in_virtual_time
async def test_new_addresses_are_spread_over_the_speakers_that_have_the_api():
    spread = annotated(LAYER2, "placement", "spread")
    async with running((*SPEAKERS, "n3"), node("n3"), NO_PROBES, spread, {WEB: None}) as cluster:
        cluster["n1"].api.cut()
        await asyncio.sleep(REPORT_S)
        cluster.change(service("web"), assigned(WEB, IP), TWO_SERVICES)
        sight = await cluster.after(REPORT_S)
        assert sorted(line.split()[3] for line in sight.matching("answer")) == ["n2", "n3"]


@in_virtual_time
async def test_a_routed_address_is_probed_although_no_interface_has_its_subnet():
    far = spec(POOL, addresses=["203.0.113.1/32"]) | assigned(WEB, "203.0.113.1")
    async with running(SPEAKERS, BGP, far) as cluster:
        assert "fact n1 lanes.answered=203.0.113.1" in await cluster.after(2 * REPORT_S)
