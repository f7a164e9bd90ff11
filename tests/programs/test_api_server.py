"""Both programs through outages, missing rights and definitions, and edits of their own objects."""

import asyncio

import pytest
from tests.programs.cluster import (
    AT_ONCE_S,
    HOLD_S,
    REMARK_S,
    REPORT_S,
    RETURN_S,
    SPEAKERS,
    in_virtual_time,
    running,
)
from tests.programs.convergence import TRAFFIC
from tests.programs.objects import (
    BGP,
    FRR_K8S,
    INVALID,
    IP,
    LAYER2,
    LOCAL,
    NO_GOSSIP,
    OWN,
    POOL,
    TWO_ADDRESSES,
    flags,
    joined,
    pods,
    service,
    spec,
)

from ferrolb.platform.kube import pod_subject
from ferrolb.platform.runtime import PodSettings

OUTAGE_S = 100
"""Long enough for retries to pause much longer than the watches do."""

each_program = pytest.mark.parametrize(("host", "name"), [("c1", "controller"), ("n1", "n1")])


@pytest.mark.parametrize(
    ("host", "plural", "given"),
    [
        ("c1", "configurationstates", {}),
        ("n1", "configurationstates", {}),
        ("n1", "servicel2statuses", {}),
        ("n1", "servicebgpstatuses", BGP),
        ("n1", "frrconfigurations", FRR_K8S),
    ],
)
@in_virtual_time
async def test_a_deleted_object_is_written_again(host, plural, given):
    async with running((host,), given, for_s=REMARK_S) as cluster:
        [key] = cluster.server.objects[plural]
        cluster.server.remove(plural, key)
        await asyncio.sleep(AT_ONCE_S)
        assert len(cluster.server.objects[plural]) == 1


@pytest.mark.parametrize(
    ("host", "given", "patch", "lines"),
    [
        (
            "c1",
            flags("controller", leader_elect=False),
            TWO_ADDRESSES | service("www"),
            ["address www", "pool p assignedIPv4=2"],
        ),
        (
            "c1",
            {},
            spec(POOL, addresses=["none"]),
            ["state controller Invalid", "event IPAddressPool p Warning"],
        ),
        ("n1", pods() | NO_GOSSIP, pods("n1"), ["status layer2", "event * nodeAssigned"]),
        ("n1", NO_GOSSIP, spec(LAYER2, nodeSelectors=INVALID), ["state n1 Invalid"]),
        ("n1", joined(BGP, NO_GOSSIP, pods()), pods("n1"), ["status bgp"]),
        ("n1", joined(FRR_K8S, NO_GOSSIP, pods()), pods("n1"), [f"frr *{IP}"]),
    ],
    ids=["address", "pool", "layer 2", "state", "BGP", "frr-k8s"],
)
@in_virtual_time
async def test_what_failed_in_an_outage_is_written_when_it_ends(host, given, patch, lines):
    async with running((host,), given) as cluster:
        cluster[host].api.is_cut = True  # the open watches bring one last change
        cluster.change(patch)
        await asyncio.sleep(AT_ONCE_S)
        cluster[host].api.cut()
        await asyncio.sleep(OUTAGE_S)
        cluster[host].api.mend()
        # a speaker needs only its first watch back; the controller lists again
        sight = await cluster.after(RETURN_S if host == "c1" else REPORT_S)
        for line in lines:
            assert line in sight


@each_program
@in_virtual_time
async def test_a_program_is_unready_and_idle_until_it_has_listed_all(host, name):
    async with running((host,), for_s=0) as cluster:
        cluster[host].api.forbidden = {"ipaddresspools"}
        sight = await cluster.after(REPORT_S)
        assert f"unready {host} ipaddresspools" in sight
        assert f"state {name}" not in sight
        cluster[host].api.forbidden = set()
        assert f"ready {host}" in await cluster.after(RETURN_S)


@each_program
@in_virtual_time
async def test_a_right_is_reported_while_it_is_missing(host, name):
    async with running((host,), for_s=REMARK_S) as cluster:
        cluster[host].api.forbidden = {"services"}
        cluster[host].api.expire("services")
        sight = await cluster.after(1)
        assert f"state {name} rightsGranted=False *services" in sight
        assert f"event Pod {host} Warning MissingRight" in sight
        cluster[host].api.forbidden = set()
        assert f"state {name} rightsGranted=True" in await cluster.after(RETURN_S)


@each_program
@in_virtual_time
async def test_a_deleted_definition_is_reported_and_withdraws_nothing(host, name):
    async with running((host,), for_s=REMARK_S) as cluster:
        before = await cluster.after(0)
        cluster.change({POOL: None})
        await asyncio.sleep(AT_ONCE_S)
        cluster.server.undefined = {"ipaddresspools"}
        cluster[host].api.expire("ipaddresspools")
        sight = await cluster.after(HOLD_S)
        assert f"state {name} definitionsInstalled=False" in sight
        assert sight.matching(*TRAFFIC) == before.matching(*TRAFFIC)


@pytest.mark.parametrize("host", ["c1", "n1"])
@in_virtual_time
async def test_a_program_that_starts_without_a_definition_is_unready(host):
    async with running((host,), for_s=0) as cluster:
        cluster.server.undefined = {"ipaddresspools"}
        assert f"unready {host}" in await cluster.after(REPORT_S)


@pytest.mark.parametrize(("host", "program"), [("c1", "controller"), ("n1", "speaker")])
@in_virtual_time
async def test_an_ignored_annotation_of_the_pod_is_reported(host, program):
    settings = PodSettings(pod=pod_subject(OWN, host, "uid"), ignored=("it is misspelt",))
    async with running((host,), flags(program, pod_settings=settings)) as cluster:
        assert f"event Pod {host} Warning AnnotationIgnored" in await cluster.after(0)


@in_virtual_time
async def test_a_speaker_without_the_api_keeps_answering_and_is_reported_after_twenty_seconds():
    async with running(SPEAKERS) as cluster:
        cluster["n1"].api.cut()
        assert "gauge n2 ferrolb_gossip_member_without_api" in await cluster.after(AT_ONCE_S)
        assert "event * speakerLacksAPI" not in await cluster.after(19)
        sight = await cluster.after(2 * REPORT_S)
        assert "event Node n1 Warning speakerLacksAPI" in sight
        assert sight.owners == ["n1"]
        cluster["n1"].api.mend()
        # it waits until its watches must have resumed
        assert "gauge n2 ferrolb_gossip_member_without_api" in await cluster.after(RETURN_S)
        assert "gauge n2 ferrolb_gossip_member_without_api" not in await cluster.after(REPORT_S)


@in_virtual_time
async def test_a_speaker_without_the_api_loses_an_address_that_has_to_move():
    async with running(SPEAKERS, LOCAL) as cluster:
        cluster["n1"].api.cut()
        cluster.change(pods("n2"))
        assert (await cluster.after(RETURN_S)).owners == ["n2"]
