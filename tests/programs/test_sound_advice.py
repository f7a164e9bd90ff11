"""Answers hide no finding, report no false one, and name what their advice would cost."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from tests.programs.asking import containers, explain, status, survey, text_of
from tests.programs.cluster import ALL, HOLD_S, in_virtual_time, prepared, running
from tests.programs.objects import (
    BGP,
    IP,
    KEEPING,
    LAYER2,
    POOL,
    SECOND,
    SELECTED,
    SHARING,
    WEB,
    annotated,
    assigned,
    joined,
    labelled,
    link,
    service,
    spec,
)
from tests.programs.remedies import shell

from ferrolb.diagnostics.collect import Explainer
from ferrolb.diagnostics.report import render_text
from ferrolb.model import parse_address

pytestmark = pytest.mark.rule("ASK-1")

REQUEST = "metallb.io/loadBalancerIPs"
PROBES_S = 20


def short_text_of(answer):
    return "\n".join(render_text(answer))


@in_virtual_time
async def test_a_node_that_is_not_drained_gets_no_remark():
    async with running(ALL, containers(), KEEPING, for_s=HOLD_S) as cluster:
        assert "Announcing" in str(cluster.get("ConfigurationState speaker-n1"))
        assert "programReports" not in text_of(await explain(cluster))


@pytest.mark.parametrize(("minutes", "is_quoted"), [(5, True), (90, False)])
@in_virtual_time
async def test_only_a_recent_restart_is_quoted(minutes, is_quoted):
    started = (datetime.now(UTC) - timedelta(minutes=minutes)).isoformat()
    container = {
        "name": "speaker",
        "restartCount": 1,
        "state": {"running": {"startedAt": started}},
        "lastState": {"terminated": {"exitCode": 137, "reason": "OOMKilled"}},
    }
    async with running(ALL, containers()) as cluster:
        cluster.change({"Pod n1": {"status": {"containerStatuses": [container]}}})
        assert ("OOMKilled" in text_of(await explain(cluster))) is is_quoted


@pytest.mark.parametrize(
    ("addresses", "is_lost"), [("10.0.0.200-10.0.1.9", True), ("10.0.0.0/23", False)]
)
@in_virtual_time
async def test_advice_to_delete_an_overlapped_pool_names_who_loses_an_address(addresses, is_lost):
    old = joined(spec(POOL, addresses=["10.0.0.0/24"]), annotated(WEB, REQUEST, IP))
    async with running(ALL, containers(), old) as cluster:
        cluster.change(spec("IPAddressPool new", addresses=[addresses]))
        await asyncio.sleep(HOLD_S)
        answer = await status(cluster)
        assert "delete -n metallb-system ipaddresspool/p" in text_of(answer)
        assert ("takes the address of default/web" in text_of(answer)) is is_lost
        assert ("delete" in answer.verdict) is not is_lost
        cluster.change({POOL: None})
        await asyncio.sleep(HOLD_S)
        assert (IP not in str(cluster.get(WEB)["status"]["loadBalancer"])) is is_lost


@in_virtual_time
async def test_advice_to_delete_an_advertisement_names_who_is_no_longer_announced():
    other = joined(
        spec("IPAddressPool q", addresses=["10.2.0.1/32"], autoAssign=False),
        service("www"),
        annotated(SECOND, REQUEST, "10.2.0.1"),
        spec("BGPAdvertisement b", localPref=1),
    )
    async with running(ALL, containers(), BGP, other) as cluster:
        cluster.change(spec("BGPAdvertisement new", localPref=2, ipAddressPools=["p"]))
        await asyncio.sleep(HOLD_S)
        assert "ends the announcement of default/www" in text_of(await status(cluster))


@in_virtual_time
async def test_status_names_every_service_in_trouble_before_healthy_lines():
    names = [f"s{number}" for number in range(4)]
    pending = (
        joined(service(name), annotated(f"Service default/{name}", REQUEST, "192.0.2.7"))
        for name in names
    )
    idle = joined(
        spec("IPAddressPool q", addresses=["10.0.1.0/30"], autoAssign=False),
        spec(LAYER2, ipAddressPools=["p"]),
        service("www"),
        annotated(SECOND, "metallb.io/address-pool", "q"),
        spec("IPAddressPool bad", addresses=["nonsense"]),
    )
    async with running(ALL, containers(), *pending, idle, for_s=HOLD_S) as cluster:
        cluster.change(service("late"))
        await asyncio.sleep(HOLD_S)
        answer = await status(cluster)
        text = short_text_of(answer)
        assert all(f"default/{name}" in text for name in (*names, "www", "late"))
        assert all(finding["text"][1:100] in text for finding in answer.details["findings"])
        kinds = [cause.is_always_shown for cause in answer.causes if cause.subject != "failover"]
        assert kinds == sorted(kinds, reverse=True)


@in_virtual_time
async def test_an_address_that_is_set_aside_in_a_pool_of_its_own_can_be_freed():
    pools = joined(
        spec(POOL, autoAssign=False), spec("IPAddressPool main", addresses=["10.0.1.0/30"])
    )
    async with running(ALL, containers(), pools, assigned(WEB, IP)) as cluster:
        cluster.change(service("www"), annotated(SECOND, REQUEST, IP))
        await asyncio.sleep(HOLD_S)
        answer = await explain(cluster, SECOND)
        assert "network of pool main" in text_of(answer)
        for command in shell.changing_commands(answer.do):
            shell.run(cluster.server, command)
        await asyncio.sleep(HOLD_S)
        ips = [cluster.get(key)["status"]["loadBalancer"]["ingress"] for key in (SECOND, WEB)]
        assert [own[0]["ip"] for own in ips] == [IP, "10.0.1.0"]


@pytest.mark.parametrize(
    ("setup", "kind", "restriction"),
    [
        ({}, "L2Advertisement", {"nodeSelectors": SELECTED}),
        ({}, "L2Advertisement", {"interfaces": ["eth0"]}),
        ({}, "L2Advertisement", {"serviceSelectors": SELECTED}),
        (BGP, "BGPAdvertisement", {"nodeSelectors": SELECTED}),
    ],
)
@in_virtual_time
async def test_an_advertisement_that_undoes_a_restriction_is_named(setup, kind, restriction):
    async with running(ALL, containers(), setup, labelled("Node n2")) as cluster:
        assert "allowed by" not in text_of(await explain(cluster))
        cluster.change(spec(f"{kind} edge", **restriction))
        await asyncio.sleep(HOLD_S)
        text = short_text_of(await explain(cluster))
        assert f'{kind} "{"b" if setup else "a"}"; advertisements add up' in text
        assert '"edge" does not restrict' in text


@in_virtual_time
async def test_advertisements_for_different_nodes_undo_nothing():
    racks = joined(
        labelled("Node n1", value="no"),
        labelled("Node n2"),
        spec(LAYER2, nodeSelectors=[{"matchLabels": {"chosen": "no"}}]),
        spec("L2Advertisement edge", nodeSelectors=SELECTED),
    )
    async with running(ALL, containers(), racks) as cluster:
        [line] = [each for each in (await explain(cluster)).causes if each.subject == "allowed by"]
        assert (line.text, line.is_finding) == ('L2Advertisement "a"', False)


@pytest.mark.parametrize("has_it", [False, True])
@in_virtual_time
async def test_a_node_without_the_advertised_interface_is_not_counted_on(has_it):
    nodes = ("n1", "n2") if has_it else ("n1",)
    links = (link(name, "eth1", f"10.1.9.{name[1]}/16") for name in nodes)
    listed = spec(LAYER2, interfaces=["eth1"])
    async with running(ALL, containers(), *links, listed, for_s=PROBES_S) as cluster:
        failover = (await status(cluster)).details["failover"]["p"]
        assert failover["notServing"] == ([] if has_it else ["n2"])
        [line] = [each for each in (await explain(cluster)).causes if each.subject == "next"]
        assert line.text.startswith("n2," if has_it else "no other node")


@in_virtual_time
async def test_the_verdict_on_a_shared_address_names_its_services():
    sharing = (annotated(key, SHARING) for key in (WEB, SECOND))
    async with running(ALL, containers(), service("www", port=81), *sharing) as cluster:
        answer = await Explainer(survey(cluster)).address(parse_address(IP))
        assert "default/web, default/www" in answer.verdict


@in_virtual_time
async def test_after_a_new_installation_only_the_pools_are_asked_for():
    async with prepared(containers(), assigned(WEB, IP), {POOL: None}) as cluster:
        cluster.change({"CustomResourceDefinition ipaddresspools.metallb.io": {}})
        cluster.start(*ALL)
        await asyncio.sleep(HOLD_S)
        remedy = " ".join((await status(cluster)).do)
        assert ("pools" in remedy, "manifest" in remedy) == (True, False)
