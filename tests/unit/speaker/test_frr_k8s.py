"""When the node's FRRConfiguration is written, on a clock that jumps."""

import asyncio
import json
from contextlib import AbstractAsyncContextManager
from itertools import pairwise
from typing import Any

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.support.background import in_background
from tests.support.routing import parse_routing, peer_object

from ferrolb.model import NodeName
from ferrolb.platform.kube import (
    Cache,
    ForbiddenError,
    FrrNode,
    NotFoundError,
    ObjectKey,
    RawObject,
    ServerError,
    UnreachableError,
    decode_raw,
)
from ferrolb.speaker.bgp.frr_k8s import FrrK8s

SPACING_S = 1
PATIENCE_S = 3
MERGE_S = 5
RECHECK_S = 600
NAME = "metallb-n1"
PEER = parse_routing(peer_object()).peers
SOURCED = parse_routing(peer_object(sourceAddress="10.0.0.5", localASN=65000)).peers
REFUSAL = 'admission webhook "frr" denied the request: multiple source addresses specified'


class Cluster:
    """One FRRConfiguration, as writer and as what a watch shows."""

    namespace = "metallb-system"

    def __init__(self) -> None:
        self.cache: Cache[RawObject] = Cache()
        self.is_installed = True
        self.writes: list[tuple[float, Any]] = []
        self.defaults: dict[str, Any] = {}
        self.failure: Exception | None = None
        self.refused: set[str] = set()
        """Fields of a neighbor that frr-k8s refuses beside what a user has written."""
        self.tries: list[float] = []
        self.reports: list[str] = []
        self.wanted = FrrNode(node=NodeName("n1"))
        self.decided = asyncio.Event()
        self.decided.set()
        self._version = 0
        self.frr = FrrK8s(
            configurations=self.cache,
            writer=self,  # type: ignore[arg-type]
            wanted=lambda: self.wanted,
            decided=self.decided,
            reported=lambda: self.reports.append(self.frr.refusal),
        )

    async def write(self, name: str, spec: Any, found: RawObject | None) -> RawObject:
        assert name == NAME
        if not self.is_installed:
            raise NotFoundError("the server could not find the requested resource", code=404)
        self.tries.append(asyncio.get_running_loop().time())
        if self.failure is not None:
            raise self.failure
        if any(self.refused & one.keys() for one in neighbors(spec)):
            raise ForbiddenError(REFUSAL, code=403)
        self.writes.append((asyncio.get_running_loop().time(), spec))
        return self._object({**spec, **self.defaults})

    def edit(self, spec: Any) -> None:
        """Another client writes the object."""
        self.cache.put(self._object(spec))

    def delete(self) -> None:
        self._version += 1
        self.cache.remove(ObjectKey(self.namespace, NAME), str(self._version))

    def want(self, *peers: Any) -> None:
        self.wanted = FrrNode(node=NodeName("n1"), peers=peers)
        self.frr.touch()

    def running(self) -> AbstractAsyncContextManager[Any]:
        return in_background(self.frr.run())

    def _object(self, spec: Any) -> RawObject:
        self._version += 1
        metadata = {
            "name": NAME,
            "namespace": self.namespace,
            "resourceVersion": str(self._version),
        }
        return decode_raw(json.dumps({"metadata": metadata, "spec": spec}).encode())


def neighbors(spec: Any) -> list[Any]:
    return [one for router in spec["bgp"].get("routers", []) for one in router["neighbors"]]


def test_where_nothing_is_configured_no_object_is_made() -> None:
    async def story() -> None:
        cluster = Cluster()
        async with cluster.running():
            await asyncio.sleep(60)
        assert cluster.writes == []

    run_virtual(story())


@pytest.mark.rule("B-49")
def test_an_unchanged_state_writes_nothing_also_where_the_server_adds_defaults() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.defaults = {"futureField": "default"}
        cluster.want(*PEER)
        async with cluster.running():
            for _ in range(20):
                cluster.frr.touch()
                await asyncio.sleep(1)
        assert len(cluster.writes) == 1

    run_virtual(story())


def test_an_equal_object_of_metallb_is_taken_over_and_another_is_replaced() -> None:
    async def story() -> None:
        for left, writes in (
            (FrrNode(node=NodeName("n1"), peers=PEER).spec(), 0),
            ({"bgp": {}}, 1),
        ):
            cluster = Cluster()
            cluster.edit(left)
            cluster.want(*PEER)
            async with cluster.running():
                await asyncio.sleep(10)
            assert len(cluster.writes) == writes

    run_virtual(story())


@pytest.mark.rule("B-50")
def test_what_is_left_is_emptied_where_nothing_is_configured_any_more() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.edit(FrrNode(node=NodeName("n1"), peers=PEER).spec())
        async with cluster.running():
            await asyncio.sleep(10)
        assert [spec["bgp"] for _, spec in cluster.writes] == [{}]

    run_virtual(story())


@pytest.mark.rule("B-57")
def test_many_changes_are_few_writes_and_the_last_one_is_written() -> None:
    async def story() -> None:
        cluster = Cluster()
        async with cluster.running():
            for index in range(100):
                cluster.want(*PEER[: index % 2])
                await asyncio.sleep(0.05)
            cluster.want(*PEER)
            await asyncio.sleep(10)
        times = [at for at, _ in cluster.writes]
        assert all(after - before >= SPACING_S for before, after in pairwise(times))
        assert cluster.writes[-1][1]["bgp"] != {}

    run_virtual(story())


@pytest.mark.rule("B-49")
def test_edits_and_deletions_by_others_are_undone_ever_more_slowly() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.want(*PEER)
        async with cluster.running():
            await asyncio.sleep(5)
            cluster.delete()
            await asyncio.sleep(5)
            assert len(cluster.writes) == 2
            for _ in range(600):
                cluster.edit({"bgp": {}})
                await asyncio.sleep(1)
        assert len(cluster.writes) < 30

    run_virtual(story())


def test_frr_k8s_may_be_installed_later() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.is_installed = False
        cluster.want(*PEER)
        async with cluster.running():
            await asyncio.sleep(100)
            cluster.is_installed = True
            await asyncio.sleep(100)
        assert len(cluster.writes) == 1

    run_virtual(story())


def test_passes_that_are_still_to_be_made_are_waited_for_but_not_for_ever() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.decided.clear()
        async with cluster.running():
            cluster.want(*PEER)
            await asyncio.sleep(PATIENCE_S / 2)
            assert cluster.writes == []
            await asyncio.sleep(PATIENCE_S)
            assert len(cluster.writes) == 1

    run_virtual(story())


@pytest.mark.rule("B-91")
@pytest.mark.parametrize(
    "failure", [ForbiddenError(REFUSAL, code=403), ServerError("failed calling webhook", code=500)]
)
def test_a_refused_object_is_tried_ever_more_slowly_however_much_changes(
    failure: Exception,
) -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.failure = failure
        cluster.want(*PEER)
        async with cluster.running():
            for _ in range(6000):
                cluster.frr.touch()
                await asyncio.sleep(0.1)
            assert len(cluster.tries) < 50
            assert cluster.frr.refusal == str(failure)
            cluster.failure = None
            await asyncio.sleep(31)
            assert len(cluster.writes) == 1
        assert cluster.reports == [str(failure), ""]

    run_virtual(story())


def test_a_corrected_peer_is_written_at_once_after_refusals() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.failure = ForbiddenError(REFUSAL, code=403)
        cluster.want(*PEER)
        async with cluster.running():
            await asyncio.sleep(300)
            cluster.failure = None
            cluster.wanted = FrrNode(node=NodeName("n1"), peers=SOURCED)
            cluster.frr.reconsider()
            await asyncio.sleep(2 * SPACING_S)
            assert len(cluster.writes) == 1

    run_virtual(story())


def test_after_an_outage_of_the_api_the_object_is_written_soon() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.failure = UnreachableError("no answer")
        cluster.want(*PEER)
        async with cluster.running():
            await asyncio.sleep(300)
            cluster.failure = None
            cluster.frr.hasten()
            await asyncio.sleep(2 * SPACING_S)
            assert len(cluster.writes) == 1
            assert cluster.frr.refusal == ""

    run_virtual(story())


@pytest.mark.rule("B-90")
@pytest.mark.parametrize(
    ("refused", "left"),
    [
        ({"sourceaddress"}, {"localASN"}),
        ({"localASN"}, {"sourceaddress"}),
        ({"sourceaddress", "localASN"}, set()),
    ],
)
def test_what_frr_k8s_refuses_is_left_out_and_comes_back_once_it_accepts(
    refused: set[str], left: set[str]
) -> None:
    extras = {"sourceaddress", "localASN"}

    async def story() -> None:
        cluster = Cluster()
        cluster.refused = refused
        cluster.want(*SOURCED)
        async with cluster.running():
            await asyncio.sleep(5)
            tries = len(cluster.tries)
            for _ in range(60):  # routes change
                cluster.frr.touch()
                await asyncio.sleep(1)
            assert len(cluster.tries) == tries
            assert neighbors(cluster.writes[-1][1])[0].keys() & extras == left
            assert cluster.frr.form is not None
            assert len(list(cluster.frr.form.without(SOURCED[0]))) == len(refused)
            cluster.refused = set()
            await asyncio.sleep(RECHECK_S)
            assert neighbors(cluster.writes[-1][1])[0].keys() >= extras
            assert list(cluster.frr.form.without(SOURCED[0])) == []

    run_virtual(story())


@pytest.mark.rule("B-90")
@pytest.mark.parametrize(
    ("error", "left"),
    [
        ("multiple source addresses specified for 10.99.0.1", {"localASN"}),
        ("multiple localASNs specified for 10.99.0.1", {"sourceaddress"}),
        ("multiple passwords specified for 10.99.0.1", {"sourceaddress", "localASN"}),
        ("duplicate bfd profile name theirs", {"sourceaddress", "localASN"}),
    ],
)
def test_without_a_webhook_the_field_named_by_the_merge_error_is_left_out(
    error: str, left: set[str]
) -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.want(*SOURCED)
        async with cluster.running():
            await asyncio.sleep(1)
            cluster.frr.set_merge_error(error)
            await asyncio.sleep(60)
            assert (
                neighbors(cluster.writes[-1][1])[0].keys() & {"sourceaddress", "localASN"} == left
            )
            assert len(cluster.writes) <= 2
            assert round(cluster.writes[-1][0] - cluster.writes[0][0]) in (0, MERGE_S)

    run_virtual(story())


@pytest.mark.parametrize(
    ("lacking", "pruned"),
    [
        ((), set()),
        (("disableMP", "dualStackAddressFamily", "passwordSecret"), set()),  # false or empty
        (("localASN", "sourceaddress"), {"localASN", "sourceaddress"}),
    ],
)
def test_only_pruned_fields_that_ask_for_something_are_written_again_each_minute(
    lacking: tuple[str, ...], pruned: set[str]
) -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.want(*SOURCED)
        cluster.defaults = cluster.wanted.spec()
        for name in lacking:
            del neighbors(cluster.defaults)[0][name]
        async with cluster.running():
            for _ in range(150):
                cluster.frr.touch()
                await asyncio.sleep(1)
            assert (cluster.frr.pruned, len(cluster.writes)) == (pruned, 3 if pruned else 1)
            cluster.want(*PEER)
            cluster.defaults = {}
            await asyncio.sleep(2 * SPACING_S)
            assert not cluster.frr.pruned

    run_virtual(story())


def test_a_pruned_field_arrives_although_the_upgrade_takes_the_webhook_away_for_a_while() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.want(*SOURCED)
        cluster.defaults = FrrNode(node=NodeName("n1"), peers=PEER).spec()
        async with cluster.running():
            await asyncio.sleep(30)
            cluster.defaults = {}
            cluster.failure = ServerError("failed calling webhook", code=500)
            await asyncio.sleep(100)
            assert cluster.frr.pruned
            cluster.failure = None
            await asyncio.sleep(31)
            assert (cluster.frr.pruned, cluster.frr.refusal) == (set(), "")
            await asyncio.sleep(600)
        assert len(cluster.writes) == 2

    run_virtual(story())
