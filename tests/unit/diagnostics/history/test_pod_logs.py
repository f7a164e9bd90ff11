"""Logs through the API, in virtual time: previous containers, dead nodes, rights, following."""

import asyncio
from contextlib import asynccontextmanager

import pytest
from tests.fakes.api_server import Answer, FakeApi
from tests.fakes.memory_api import MemoryApi
from tests.fakes.virtual_time import run_virtual
from tests.support.past import FAILOVER, line

from ferrolb.diagnostics.collect import ApiSource, MoveFeed, SnapshotReader, read_pod_logs
from ferrolb.diagnostics.history import Subject, explain_past, find_moves, parse_moment
from ferrolb.platform.kube import Access, ApiClient, ForbiddenError

pytestmark = pytest.mark.rule("PAST-1")


class Api(MemoryApi):
    """The name of a Pod says what happens to a request for its log."""

    def __init__(self, *names):
        super().__init__()
        self.asked, self.written = 0, asyncio.Queue()
        for name in names:
            state = {"name": "speaker", "restartCount": 1, "state": {"running": {}}}
            pod = {
                "metadata": {"namespace": "lb", "name": name, "labels": {"component": "speaker"}},
                "spec": {"nodeName": name, "containers": [{"name": "speaker", "image": "ferrolb"}]},
                "status": {"phase": "Running", "containerStatuses": [state]},
            }
            self.put("pods", pod)

    @asynccontextmanager
    async def stream_lines(self, path, params, *, silence_s):
        self.asked += 1
        if "/dead/" in path:
            await asyncio.Event().wait()
        if "/restarted/" not in path:
            raise ForbiddenError("forbidden", code=403)

        async def lines():
            if "previous" in params:
                yield line("03:14:07", **FAILOVER).encode()
            else:
                yield line("05:00:00", kind="speaker", name="n1", state="stopped").encode()
            while "follow" in params:
                yield await self.written.get()

        yield lines()


def test_unreadable_logs_are_named_after_five_seconds_and_the_others_are_used():
    async def run():
        api = Api("dead", "forbidden", "restarted")
        async with asyncio.timeout(6):
            return find_moves(*await read_pod_logs(SnapshotReader(ApiSource(api)), api))

    moves = run_virtual(run())
    assert [(one.source, one.target, one.outage_s) for one in moves.changes] == [("n2", "n1", 0.31)]
    assert moves.unknown == (
        "the log of dead cannot be read: no answer from the node in 5 s",
        "the log of forbidden cannot be read: you may not get pods/log in lb",
        "no Pod of a controller was found",
    )


def test_the_gap_between_a_previous_container_and_a_rotated_log_is_shown():
    api = Api("restarted")
    logs, _ = run_virtual(read_pod_logs(SnapshotReader(ApiSource(api)), api))
    moment = parse_moment("2025-01-15 04:00Z", now=logs[0].last, find_zone={}.get)
    footer = explain_past(logs, Subject(), moment).footer
    assert footer.endswith("03:14:07 UTC, but that of restarted only to 2025-01-15 05:00:00 UTC.")


def test_the_feed_follows_without_polling_and_keeps_the_moves_of_a_deleted_pod():
    async def run():
        api = Api("forbidden", "restarted")
        feed = MoveFeed(api)
        task = asyncio.create_task(feed.run())
        await asyncio.sleep(500)
        assert (api.asked, len(feed.moves().changes)) == (4, 1)
        api.written.put_nowait(line("03:15:00", **FAILOVER | {"from": "n1", "to": "n2"}).encode())
        api.remove("pods", ("lb", "restarted"))
        await asyncio.sleep(5)
        task.cancel()
        return feed.moves()

    moves = run_virtual(run())
    assert [one.target for one in moves.changes] == ["n2", "n1"]
    assert "you may not get pods/log" in moves.unknown[0]


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("end", "previous", "failure"),
    [
        ("", "unable to retrieve container logs for containerd://1f", ""),
        ("", 'failed to try resolving symlinks in path "/var/log/pods/0.log"', ""),
        ('{"level":"in', "", ""),
        ("failed to read log file", "", "failed to read log file"),
    ],
)
async def test_what_the_kubelet_sends_without_a_line_end(end, previous, failure):
    current = line("03:14:07", **FAILOVER) + end
    async with FakeApi() as kubelet, ApiClient(Access(server=kubelet.url)) as client:
        kubelet.answer_next("list", Answer(body=current.encode()), Answer(body=previous.encode()))
        logs, unknown = await read_pod_logs(SnapshotReader(ApiSource(Api("restarted"))), client)
    assert len(find_moves(logs, ()).changes) == 1
    assert unknown[:-1] == [f"the log of restarted cannot be read: {failure}"] * bool(failure)
