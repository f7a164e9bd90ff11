"""The page of a live lab. Each task starts from the first page and uses only the keyboard."""

import re

import pytest
from playwright.sync_api import expect
from tests.support.cluster import service
from tests.support.repetitions import IS_LONG
from tests.ui.looking import examine, follow, tab_to

pytestmark = pytest.mark.rule("UI-1", "UI-4")

WEB = "10.99.0.226"
VIEWS = (
    *("status", "services", "pools", "nodes", "moves", "status?q=dns"),
    *("service?name=default/shop", f"address?name={WEB}", "pool?name=lan", "node?name=n1"),
)


def test_find_out_why_a_service_is_pending(page, ui):
    page.goto(ui.address)
    expect(page.get_by_role("list", name="Current problems")).to_contain_text("default/shop")
    follow(page, "default/shop")
    expect(page.locator("#verdict")).to_have_text(re.compile(r'no address: .*"dmz".*default/mail'))
    expect(page.locator("pre").first).to_contain_text("kubectl")


def test_find_the_free_addresses_of_a_pool(page, ui):
    page.goto(ui.address)
    follow(page, "Pools")
    follow(page, "lan")
    expect(page.get_by_role("row", name="free").get_by_role("rowheader")).to_have_text(
        [
            "10.99.0.229-10.99.0.234",
            "10.99.0.236-10.99.0.254",
            "fd00:99::1:0",
            "fd00:99::1:2-fd00:99::1:ffff",
        ]
    )


def test_watch_a_failover(page, ui, cluster):
    page.goto(ui.address)
    page.keyboard.press("Control+k")
    page.keyboard.type(WEB)
    expect(page.get_by_role("log")).to_contain_text(f"2 results for “{WEB}”")
    follow(page, "default/web")
    former = cluster.wait_owner(WEB)
    expect(page.locator("#verdict")).to_contain_text(f"by {former}")
    cluster.lab.fault("kill", former)
    new = cluster.wait_owner(WEB, among={"n1", "n2", "n3"} - {former})
    expect(page.locator("#verdict")).to_contain_text(f"by {new}")
    move = re.compile(rf"{WEB} {former} {new} .+ \d+\.\d\d s")
    expect(page.get_by_role("row", name=move).first).to_be_visible()
    follow(page, "Moves")
    incident = page.get_by_role("listitem").filter(has_text=f"the speaker on {former}")
    incident.filter(has_text=WEB).first.locator("summary").press("Enter")
    move = re.compile(rf"{WEB} {former} {new} \d+\.\d\d s")
    expect(page.get_by_role("row", name=move).first).to_be_visible()


def test_focus_selection_and_scroll_position_survive_an_update(page, ui, cluster):
    page.set_viewport_size({"width": 400, "height": 300})
    page.goto(f"{ui.address}services")
    tab_to(page, "default/mail")
    link = page.get_by_role("link", name="default/mail")
    link.evaluate("link => { link.scrollIntoView(); getSelection().selectAllChildren(link) }")
    place = link.bounding_box()["y"]
    # the new row is above all others
    cluster.apply(service("a", loadBalancerIP="192.0.2.2"))
    expect(page.get_by_role("link", name="default/a", exact=True)).to_be_attached()
    expect(page.get_by_role("log")).to_contain_text("default/a has no address")
    expect(link).to_be_focused()
    assert page.evaluate("() => getSelection().toString()") == "default/mail"
    assert link.bounding_box()["y"] == pytest.approx(place, abs=1)


def test_search_results_are_live_and_typing_goes_on(page, ui, cluster):
    page.goto(ui.address)
    page.keyboard.press("Control+k")
    page.keyboard.type("fres")
    expect(page.locator("h1")).to_have_text("No results for “fres”")
    cluster.apply(service("fresh", loadBalancerIP="192.0.2.1"))
    expect(page.get_by_role("link", name="default/fresh")).to_be_visible()
    page.keyboard.type("h")
    expect(page.locator("h1")).to_have_text("1 result for “fresh”")
    page.keyboard.press("Escape")
    expect(page.locator("h1")).to_contain_text("Services are announced")


@pytest.mark.parametrize(
    ("look", "scheme", "width"),
    [("light", "light", 1100), ("dark", "dark", 1100), ("phone", "light", 360)],
)
def test_axe_finds_no_problem(page, ui, look, scheme, width):
    page.emulate_media(color_scheme=scheme)
    page.set_viewport_size({"width": width, "height": 720})
    # axe walks the page in steps, so the page must hold still; a hidden tab gets no updates
    page.add_init_script("Object.defineProperty(document, 'hidden', {value: true})")
    for view in VIEWS if look == "light" or IS_LONG else ("status", "pool?name=lan", "nodes"):
        page.goto(ui.address + view)
        examine(page, f"{look}-{'search' if '?q' in view else view.partition('?')[0]}")
