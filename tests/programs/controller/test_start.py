"""What a starting controller reads, creates and logs, and what stops it."""

import asyncio
from base64 import b64decode

import pytest
from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    REPORT_S,
    TAKEAWAY_S,
    in_virtual_time,
    running,
)
from tests.programs.controller.requests import OUTAGE, outage
from tests.programs.objects import IP, OWN, POOL, SECOND_IP, WEB, assigned, flags, service, spec

from ferrolb.controller import ControllerOptions, run_bystander, run_controller
from ferrolb.platform.kube import ForbiddenError
from ferrolb.platform.runtime import StartupError

GOSSIP_KEY = flags("controller", ml_secret_name="memberlist", deployment="controller")  # noqa: S106
OWNER = "Deployment controller"
DEFINITION = {"CustomResourceDefinition ipaddresspools.metallb.io": {}}


@pytest.mark.parametrize("run", [run_controller, run_bystander])
def test_a_missing_kubeconfig_is_named(run, tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "other"))
    with pytest.raises(StartupError, match="absent"):
        asyncio.run(run(ControllerOptions(namespace=OWN, kubeconfig=tmp_path / "absent")))


@in_virtual_time
async def test_the_log_says_what_the_controller_has_found(log):
    async with running(CONTROLLER, assigned(WEB, IP), service("www")):
        assert log("info", "starting") == [{"server": "memory", "namespace": OWN, "lb_class": ""}]
        assert log("info", "started") == [{"services": 2, "pools": 1, "fenced": 1, "adopted": 0}]


@in_virtual_time
async def test_a_standby_has_adopted_the_addresses_before_it_takes_over(log):
    async with running(("c1", "c2"), {WEB: None}) as cluster:
        cluster.change(service("web"))
        await asyncio.sleep(REPORT_S)
        await cluster.stop("c1")
        await asyncio.sleep(AT_ONCE_S)
        _, takeover = log("info", "started")
        assert takeover["adopted"] == 0


@in_virtual_time
async def test_readiness_names_the_lists_that_it_waits_for():
    async with running(CONTROLLER, for_s=0) as cluster:
        cluster["c1"].api.cut()
        await asyncio.sleep(AT_ONCE_S)
        assert set(cluster["c1"].health.missing) == {
            "services",
            "namespaces",
            "ipaddresspools",
            "addresspools",
            "communities",
            "last valid configuration",
            "nodes",
        }


@in_virtual_time
async def test_kinds_that_only_serve_warnings_may_be_forbidden_and_are_not_asked_for_again_soon():
    optional = {
        "nodes",
        "pods",
        "configmaps",
        "l2advertisements",
        "bgpadvertisements",
        "bgppeers",
        "bfdprofiles",
        "validatingwebhookconfigurations",
        "configurationstates",
    }
    async with running(CONTROLLER, for_s=0) as cluster:
        api = cluster["c1"].api
        api.forbidden = {f"list {plural}" for plural in optional}
        assert "address web" in await cluster.after(REPORT_S)
        api.requests.clear()
        await asyncio.sleep(REPORT_S)
        assert not api.forbidden & {request for _, request in api.requests}


@in_virtual_time
async def test_the_gossips_secret_is_as_metallb_makes_it(log):
    async with running(CONTROLLER, GOSSIP_KEY, {OWNER: {}}) as cluster:
        secret = cluster.get("Secret memberlist")
        assert (secret["apiVersion"], secret["kind"]) == ("v1", "Secret")
        uid = cluster.get(OWNER)["metadata"]["uid"]
        assert secret["metadata"]["ownerReferences"] == [
            {"apiVersion": "apps/v1", "kind": "Deployment", "name": "controller", "uid": uid}
        ]
        key = b64decode(secret["data"]["secretkey"])
        assert len(b64decode(key + b"==")) == 16
        assert b"=" not in key
    assert log("info", "memberlist secret created") == [{"namespace": OWN, "secret": "memberlist"}]


@in_virtual_time
async def test_the_gossips_secret_needs_its_owner_only_if_it_is_new():
    async with running(CONTROLLER, GOSSIP_KEY, {"Secret memberlist": {}}) as cluster:
        assert "ready c1" in await cluster.after(0)
    text = (
        f"^deployment {OWN}/controller, which is to own the memberlist secret, "
        "does not exist: set --deployment, or leave --ml-secret-name empty$"
    )
    with pytest.raises(ExceptionGroup) as raised:
        async with running(CONTROLLER, GOSSIP_KEY):
            pass
    assert raised.group_contains(StartupError, match=text)


@in_virtual_time
async def test_readiness_says_why_the_gossips_secret_is_missing(disturb, log):
    async with running(CONTROLLER, GOSSIP_KEY, for_s=0) as cluster:
        disturb(cluster, "get", "/secrets/", error=outage())
        await asyncio.sleep(AT_ONCE_S)
        health = cluster["c1"].health
        assert health.failures == {
            "memberlist secret": "the API refuses or fails; the log says why"
        }
        cluster["c1"].api.forbidden = {"get secrets"}
        await asyncio.sleep(10)  # until the next try
        assert health.failures["memberlist secret"].startswith("the roles do not allow")
    assert log("warning", "cannot create the memberlist secret") == [{"error": OUTAGE}]


@pytest.mark.parametrize(
    ("error", "is_kept"), [(None, False), (ForbiddenError("no", code=403), False), (outage(), True)]
)
@in_virtual_time
async def test_a_deleted_pool_takes_its_addresses_unless_its_definition_may_be_new(
    error, is_kept, disturb
):
    async with running(CONTROLLER, DEFINITION, {POOL: None, WEB: None}, for_s=0) as cluster:
        cluster.change(service("web"), assigned(WEB, IP))
        disturb(cluster, "get", "/customresourcedefinitions/", error=error)
        assert ("address web" in await cluster.after(2 * TAKEAWAY_S)) == is_kept


@in_virtual_time
async def test_addresses_of_a_legacy_pool_are_no_sign_of_a_lost_definition():
    legacy = spec("AddressPool p", addresses=[f"{IP}/32"], protocol="layer2")
    async with running(CONTROLLER, {POOL: None}, legacy, assigned(WEB, IP), for_s=0) as cluster:
        cluster.change(DEFINITION)
        assert "state controller definitionsInstalled=True" in await cluster.after(REPORT_S)


@in_virtual_time
async def test_a_standby_forgets_an_address_that_its_pool_has_lost(log):
    async with running(("c1", "c2")) as cluster:
        cluster.change(spec(POOL, addresses=[f"{SECOND_IP}/32"]))
        await asyncio.sleep(AT_ONCE_S)
        await cluster.stop("c1")
        assert f"address web {SECOND_IP}" in await cluster.after(TAKEAWAY_S + AT_ONCE_S)
        _, takeover = log("info", "started")
        assert takeover["adopted"] == 1
