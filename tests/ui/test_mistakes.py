"""What the page says about a newcomer's mistakes, and what its search finds; from saved files."""

import pytest
from playwright.sync_api import expect
from tests.support.cluster import pool
from tests.support.routing import peer_object
from tests.support.serving import running_ui, save
from tests.ui.looking import examine, follow
from tests.unit.diagnostics.explain.saved_objects import OURS, served, waiting

pytestmark = pytest.mark.rule("UI-1")

CHECKOUT = waiting("checkout", loadBalancerIP="10.9.9.9", ports=[{"port": 8080}])
NEWCOMER = waiting("newcomer", loadBalancerIP="10.0.0.8")
CHECKOUT["metadata"]["namespace"] = NEWCOMER["metadata"]["namespace"] = "shop"

OBJECTS = [
    *OURS,
    pool("lan", "10.0.0.1-10.0.0.99"),
    pool("six", "fd00:1::/96", "fd00:2::/97"),
    peer_object("spare", nodeSelectors=[{"matchLabels": {"rack": "9"}}]),
    *(one for n in range(20, 39) for one in served(f"app{n}", f"10.0.0.{n}")),
    CHECKOUT,
    NEWCOMER,
]


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    folder = tmp_path_factory.mktemp("saved")
    with running_ui(folder, f"--from={save(folder, OBJECTS)}") as running:
        yield running


def test_status_shows_each_mistake_and_where_its_fix_is(page, saved):
    page.goto(saved.address)
    problems = page.locator("#problems")
    expect(problems).to_contain_text('BGPPeer "spare" has no session: its nodeSelectors match no')
    expect(problems).to_contain_text('Pool "lan" contains addresses of nodes: 10.0.0.1 of n1')
    expect(page.locator("#usage")).to_contain_text("0 IPv6, with billions free")
    examine(page, "mistakes")
    follow(page, "What to do for shop/checkout")
    expect(page.locator("#answer .do")).to_contain_text("kubectl")


def test_the_first_fix_changes_the_newcomer(page, saved):
    page.goto(f"{saved.address}service?name=shop/newcomer")
    expect(page.locator("#verdict")).to_contain_text("belongs to default/web")
    expect(page.locator("#answer pre").first).to_contain_text("-n shop service/newcomer")
    expect(page.locator("#answer .do")).to_contain_text("will reach shop/newcomer instead")


def test_a_healthy_service_has_no_unknown_step(page, saved):
    page.goto(f"{saved.address}service?name=default/web")
    steps = page.get_by_role("list", name="The way of a request").get_by_role("listitem")
    expect(steps).to_contain_text(["Client", "announced", "not tested", "ready", "not tested"])
    expect(page.locator("#answer")).not_to_contain_text("--connect")


def test_search_finds_a_service_as_people_write_it(page, saved):
    page.goto(saved.address)
    for text in (":8080", "service/checkout", "checkout.shop", "10.9.9.9"):
        page.get_by_role("searchbox").fill(text)
        expect(page.locator("h1")).to_contain_text(f"for “{text}”")
        expect(page.locator("tbody th .to-service")).to_have_text(["shop/checkout"])
    page.get_by_role("searchbox").fill("pending")
    expect(page.get_by_role("rowheader")).to_have_text(["shop/checkout", "shop/newcomer"])
    page.get_by_role("searchbox").fill(":80")
    expect(page.locator("h1")).to_have_text("21 results for “:80”")
    page.get_by_role("link", name="list all Services that match").click()
    expect(page.get_by_role("rowheader")).to_have_count(21)
