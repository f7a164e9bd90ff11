"""Steps 3 to 5 of the safety argument with whole controllers: a write outlives its sender."""

import asyncio

import pytest
from tests.unit.controller.leader_election.cluster import (
    OWN,
    Link,
    Server,
    always,
    in_virtual_time,
    is_service_write,
    start,
)

from ferrolb.controller import ControllerOptions
from ferrolb.controller.program import _Controller
from ferrolb.model.rbac import Program
from ferrolb.platform.kube import Rights

ADDRESS = "192.0.2.1"
TAKEOVER_S = 20
EITHER_OBJECT = pytest.mark.parametrize("forbidden", [(), ("leases",)], ids=["lease", "secret"])


class Controller:
    def __init__(self, api, name, forbidden=()):
        self.link = Link(api, forbidden=forbidden)
        options = ControllerOptions(namespace=OWN, port=0, health_probe_port=0, pod_name=name)
        self.task = start(_Controller(self.link, options, Rights(Program.CONTROLLER)).run())

    async def crash(self):
        self.link.holds = always
        self.task.cancel()
        await asyncio.wait([self.task])

    async def deliver_writes(self):
        """Let all that it has sent arrive; return the status codes of its writes to Services."""
        return [code for request, code in await self.link.deliver() if is_service_write(request)]


def add_pool(api):
    """The pool has one address."""
    metadata = {"namespace": OWN, "name": "p"}
    api.put("ipaddresspools", {"metadata": metadata, "spec": {"addresses": [f"{ADDRESS}/32"]}})


async def leader_with_an_assignment_on_its_way(api, forbidden=()):
    """The write "web gets the address" is sent. A successor would prefer `shop`."""
    add_pool(api)
    old = Controller(api, "old", forbidden)
    await asyncio.sleep(1)
    old.link.holds = is_service_write
    api.add_service("web")
    await asyncio.sleep(1)
    await old.crash()
    api.add_service("shop", loadBalancerIP=ADDRESS)
    return old


@EITHER_OBJECT
@in_virtual_time
async def test_a_late_assignment_of_the_old_leader_fails(forbidden):
    api = Server()
    old = await leader_with_an_assignment_on_its_way(api, forbidden)
    new = Controller(api, "new", forbidden)
    # a pass over `web` would change its version too, so none gets through
    new.link.holds = lambda r: is_service_write(r) and r.name == "web" and not r.is_fence
    await asyncio.sleep(TAKEOVER_S)
    assert api.addresses() == {"web": [], "shop": [ADDRESS]}
    assert await old.deliver_writes() == [409]
    assert api.addresses() == {"web": [], "shop": [ADDRESS]}


@in_virtual_time
async def test_an_assignment_that_lands_between_list_and_fence_is_adopted():
    api = Server()
    old = await leader_with_an_assignment_on_its_way(api)
    new = Controller(api, "new")
    new.link.holds = is_service_write
    await asyncio.sleep(TAKEOVER_S)
    new.link.shows_changes = False
    assert await old.deliver_writes() == [200]
    await new.link.deliver()
    await asyncio.sleep(1)
    assert api.addresses() == {"web": [ADDRESS], "shop": []}


@in_virtual_time
async def test_a_new_leader_lists_what_its_watch_has_missed():
    api = Server()
    add_pool(api)
    old = Controller(api, "old")
    await asyncio.sleep(1)
    new = Controller(api, "new")
    await asyncio.sleep(1)
    new.link.shows_changes = False
    api.add_service("web")
    await asyncio.sleep(1)
    new.link.shows_changes = True
    await old.crash()
    api.add_service("shop", loadBalancerIP=ADDRESS)
    await asyncio.sleep(TAKEOVER_S)
    assert api.holder().startswith("new_")
    assert api.addresses() == {"web": [ADDRESS], "shop": []}


@in_virtual_time
async def test_a_new_leader_assigns_nothing_until_every_fence_is_written():
    api = Server()
    await leader_with_an_assignment_on_its_way(api)
    new = Controller(api, "new")
    new.link.holds = lambda request: is_service_write(request) and request.name == "web"
    await asyncio.sleep(TAKEOVER_S)
    assert api.fenced() == {"shop"}
    assert api.addresses() == {"web": [], "shop": []}


async def leader_with_a_removal_on_its_way(api, forbidden=()):
    """It has seen no pool, and takes the address from `web`. Then the pool is back."""
    add_pool(api)
    api.add_service("web")
    old = Controller(api, "old", forbidden)
    await asyncio.sleep(1)
    assert api.addresses() == {"web": [ADDRESS]}
    old.link.holds = is_service_write
    api.remove("ipaddresspools", (OWN, "p"))
    await old.link.until_held()
    await old.crash()
    add_pool(api)
    return old


@EITHER_OBJECT
@in_virtual_time
async def test_a_late_removal_that_was_decided_on_an_older_configuration_fails(forbidden):
    api = Server()
    old = await leader_with_a_removal_on_its_way(api, forbidden)
    Controller(api, "new", forbidden)
    await asyncio.sleep(TAKEOVER_S)
    assert await old.deliver_writes() == [409]
    assert api.addresses() == {"web": [ADDRESS]}


@in_virtual_time
async def test_a_third_leader_fences_what_the_second_could_not():
    api = Server()
    old = await leader_with_a_removal_on_its_way(api)
    second = Controller(api, "second")
    second.link.holds = is_service_write
    await asyncio.sleep(TAKEOVER_S)
    assert api.holder().startswith("second_")
    await second.crash()
    Controller(api, "third")
    await asyncio.sleep(TAKEOVER_S)
    assert await old.deliver_writes() == [409]


@in_virtual_time
async def test_a_late_removal_fails_although_the_lease_that_declared_it_is_deleted():
    api = Server()
    old = await leader_with_a_removal_on_its_way(api)
    Controller(api, "new")
    await asyncio.sleep(1)
    api.delete_lease()
    await asyncio.sleep(TAKEOVER_S)
    assert await old.deliver_writes() == [409]
