import json

import pytest
from tests.fakes.api_server import Answer, status

from ferrolb.platform.kube import (
    Access,
    ApiClient,
    BadAnswerError,
    ServerError,
    decode_pod,
    each_pod,
    find_pod,
    list_pods,
)

pytestmark = pytest.mark.anyio


@pytest.fixture
async def client(api):
    async with ApiClient(Access(server=api.url)) as one:
        yield one


async def test_the_pods_of_a_selector_are_listed_through_all_pages(api, client):
    for number in range(1201):
        api.put(f"p{number}", "metallb-system", status={"podIP": "192.0.2.1"})
    pods = await list_pods(client, namespace="metallb-system", label_selector="app=speaker")
    assert {pod.metadata.name for pod in pods} == {f"p{number}" for number in range(1201)}
    assert {pod.ip for pod in pods} == {"192.0.2.1"}
    assert [seen.query["labelSelector"] for seen in api.requests] == ["app=speaker"] * 3
    assert api.requests[0].path == "/api/v1/namespaces/metallb-system/pods"


async def test_a_list_without_items_is_empty(api, client):
    api.answer_next("list", Answer(body=b'{"items":null}'))
    assert await list_pods(client, namespace="n", label_selector="") == ()


async def test_a_list_that_never_ends_is_given_up(api, client):
    api.answer_next("list", *[Answer(body=b'{"items":[],"metadata":{"continue":"x"}}')] * 200)
    with pytest.raises(BadAnswerError, match="more than 100 pages"):
        await list_pods(client, namespace="n", label_selector="")


async def test_a_list_that_is_none_is_a_bad_answer(api, client):
    api.answer_next("list", Answer(body=b"[]"))
    with pytest.raises(BadAnswerError, match="list of Pods cannot be read"):
        await list_pods(client, namespace="n", label_selector="")


async def test_the_own_pod_is_found_if_it_exists(api, client):
    api.answer_next("list", Answer(body=b'{"metadata":{"name":"me","uid":"u1"}}'))
    found = await find_pod(client, namespace="n", name="me")
    assert (found.metadata.name, found.metadata.uid) == ("me", "u1")
    assert api.requests[0].path == "/api/v1/namespaces/n/pods/me"
    api.answer_next("list", status(404, "NotFound"))
    assert await find_pod(client, namespace="n", name="me") is None


@pytest.mark.parametrize(
    ("answer", "error"), [(Answer(body=b"[]"), BadAnswerError), (status(500), ServerError)]
)
async def test_other_answers_are_raised(api, client, answer, error):
    api.answer_next("list", answer)
    with pytest.raises(error):
        await find_pod(client, namespace="n", name="me")


def pod(*conditions, containers=(), phase="Running"):
    status = {
        "phase": phase,
        "conditions": [{"type": kind, "status": status} for kind, status in conditions],
        "containerStatuses": [{"state": {one: {}}} for one in containers],
    }
    return decode_pod(json.dumps({"status": status}).encode())


READY = (("Ready", "True"), ("ContainersReady", "True"))
UNREADY = (("Ready", "False"), ("ContainersReady", "False"))


@pytest.mark.parametrize(
    ("one", "is_at_work"),
    [
        (pod(*READY, containers=["running"]), True),
        (pod(*UNREADY, containers=["running"]), True),
        (pod(*UNREADY, containers=["waiting"]), False),
        (pod(*UNREADY, containers=["terminated"]), False),
        (pod(*UNREADY, containers=["waiting", "running"]), True),
        (pod(("Ready", "False"), ("ContainersReady", "True"), containers=["running"]), False),
        (pod(phase="Pending"), False),
        (pod(phase="Failed", containers=["terminated"]), False),
        (pod(), True),
        (decode_pod(b"{}"), False),
    ],
    ids=[
        "ready",
        "not ready but running",
        "crash loop",
        "ended",
        "one of two containers",
        "its node is silent",
        "image not there",
        "evicted",
        "nothing said of containers",
        "not seen by its node",
    ],
)
def test_whether_the_program_in_a_pod_may_do_its_job(one, is_at_work):
    assert one.is_at_work is is_at_work


async def test_who_has_found_a_pod_asks_for_no_more(api, client):
    for number in range(30):
        api.put(f"p{number}", "n", status={"podIP": "192.0.2.1"})
    async for _ in each_pod(client, namespace="n", label_selector="", page_size=10):
        break
    assert [seen.query["limit"] for seen in api.requests] == ["10"]
