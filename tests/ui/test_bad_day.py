"""The page with long names, 53 Services and one dead speaker."""

import pytest
from playwright.sync_api import expect
from tests.support.api_server import Kind
from tests.support.cluster import running_cluster, service
from tests.support.repetitions import IS_LONG
from tests.support.serving import running_ui
from tests.ui.looking import SCREENSHOTS, examine, follow
from tests.unit.diagnostics.ui.bad_day import DEAD, FIRST, LAST, LONG_IP, SHOP, save_bad_day

pytestmark = pytest.mark.rule("UI-1", "UI-4")

VIEWS = (
    *("status", "services?match=i&state=silent", "sessions", "moves", "nodes"),
    *(f"service?name={SHOP}/mail", f"address?name={LONG_IP}", "pool?name=office-network-frankfurt"),
)

BROKEN_ADDRESSES = r"""() => {
  const walker = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  const broken = [], range = document.createRange();
  while (walker.nextNode()) {
    // on a phone, only screen readers get the headings of a table
    if (walker.currentNode.parentElement.closest("thead")?.offsetWidth === 1) continue;
    for (const found of walker.currentNode.data.matchAll(/2001:[\da-f:]+|192\.168\.\d+\.\d+/g)) {
      range.setStart(walker.currentNode, found.index);
      range.setEnd(walker.currentNode, found.index + found[0].length);
      const lines = [...range.getClientRects()];
      if (lines.length > 1 || lines[0]?.right > innerWidth) broken.push(found[0]);
    }
  }
  return broken;
}"""


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    folder = tmp_path_factory.mktemp("saved")
    with running_ui(folder, f"--from={save_bad_day(folder)}") as running:
        yield running


@pytest.mark.parametrize(("width", "for_axe"), [(1000, "sessions"), (360, "services")])
def test_the_summary_is_on_the_first_screen_and_no_address_wraps(page, saved, width, for_axe):
    page.set_viewport_size({"width": width, "height": 720})
    page.goto(saved.address)
    expect(page.locator("#summary")).to_be_in_viewport(ratio=1)
    expect(page.get_by_text(f"On {DEAD} the speaker is not running")).to_be_in_viewport(ratio=1)
    page.locator("#source").evaluate("line => line.remove()")  # it has a temporary path
    page.screenshot(path=SCREENSHOTS / f"ui-{width}.png", caret="initial")
    for view in VIEWS:
        page.goto(saved.address + view)
        page.locator("details").evaluate_all("all => all.forEach(one => one.open = true)")
        assert page.evaluate(BROKEN_ADDRESSES) == [], view
        assert page.evaluate("() => document.documentElement.scrollWidth <= innerWidth"), view
        if IS_LONG or view.startswith(for_axe):
            examine(page, f"bad-day-{width}-{view.partition('?')[0]}")


def copied(page, step):
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    button = step.get_by_role("button")
    button.press("Enter")
    expect(button).to_have_text("Copied")
    return page.evaluate("() => navigator.clipboard.readText()")


def test_advice_has_no_button_and_its_command_is_copied_alone(page, saved):
    page.goto(f"{saved.address}sessions")
    steps = page.locator("#faults .do").last.get_by_role("listitem")
    expect(steps.first).to_have_text("set remote-as 64512 for the nodes on the router")
    edit = "kubectl edit -n metallb-system bgppeer.metallb.io/tor-b"
    assert copied(page, steps.last) == edit


def test_each_alternative_has_its_own_button_beside_its_side_effect(page, saved):
    page.goto(f"{saved.address}service?name={SHOP}/outside")
    steps = page.locator(".do").get_by_role("listitem")
    expect(steps).to_contain_text(["add that address to a pool", "gives up the address"])
    examine(page, "alternatives")
    assert [copied(page, step) for step in steps.all()] == [
        "kubectl edit -n metallb-system ipaddresspools",
        f"kubectl patch -n {SHOP} service/outside --type=merge "
        """-p '{"spec":{"loadBalancerIP":null}}'""",
    ]


def test_without_a_clipboard_the_button_selects_the_commands(page, saved):
    page.add_init_script("delete Navigator.prototype.clipboard")
    page.goto(saved.address)
    page.get_by_role("button", name="Copy").first.click()
    expect(page.get_by_role("button", name="Selected")).to_be_visible()
    assert page.evaluate("() => getSelection().toString()").startswith("kubectl logs")


def test_filters_and_order_keep_each_other(page, saved):
    rows = page.get_by_role("rowheader")
    page.goto(saved.address)
    follow(page, "5 not announced")
    follow(page, "Name")
    expect(rows.first).to_contain_text("frontend-45")
    page.get_by_label("Name or address").fill("192.168")
    page.get_by_role("button", name="Filter").click()
    expect(rows).to_have_text([f"{SHOP}/payment-gateway-frontend-{n}" for n in (45, 44, 43, 42)])
    page.get_by_role("link", name="Show all").click()
    expect(rows).to_have_count(53)


def test_a_search_survives_a_reload(page, saved):
    page.goto(f"{saved.address}?q=dns")
    page.keyboard.press("Control+k")
    page.keyboard.type("mail")
    page.reload()
    expect(page.get_by_role("searchbox")).to_have_value("mail")
    expect(page.locator("h1")).to_have_text("1 result for “mail”")


def test_after_back_the_filters_match_the_rows(page, saved):
    page.goto(f"{saved.address}services")
    menu = page.get_by_label("Pool", exact=True)
    for name in ("dns", "office-network-frankfurt"):
        menu.select_option(name)
        with page.expect_navigation():
            page.get_by_role("button", name="Filter").click()
    page.go_back()
    expect(page.get_by_role("rowheader")).to_have_text([f"{SHOP}/dns"])
    expect(menu).to_have_value("dns")


def test_status_has_the_addresses_in_use_of_all_pools(page, saved):
    page.goto(saved.address)
    expect(page.locator("#usage").get_by_role("link")).to_have_text(
        ["47 of 67 IPv4", "2 of 16 IPv6"]
    )


def test_the_search_finds_ports_pools_and_peers(page, saved):
    page.goto(saved.address)
    for text, names in {
        "587": [f"{SHOP}/mail"],
        "udp/53": [f"{SHOP}/dns"],
        "office-network-frankfurt mail": [f"{SHOP}/mail"],
        "tor-b": ["tor-b BGPPeer"],
    }.items():
        page.get_by_role("searchbox").fill(text)
        expect(page.locator("h1")).to_contain_text(text)
        expect(page.get_by_role("rowheader")).to_have_text(names)
    follow(page, "tor-b")
    expect(page.locator("#answer")).to_contain_text("expects another AS than 64512")


def test_the_filter_takes_an_address_with_a_port(page, saved):
    page.goto(f"{saved.address}services")
    page.get_by_label("Name or address").fill("192.168.100.200:53")
    page.keyboard.press("Enter")
    expect(page.get_by_role("rowheader")).to_have_text([f"{SHOP}/dns"])


def test_names_and_addresses_are_in_numeric_order(page, saved):
    rows = page.get_by_role("rowheader")
    page.goto(f"{saved.address}nodes")
    expect(rows).to_have_text([FIRST, DEAD, LAST])
    addresses = page.get_by_role("row", name=FIRST).locator(".to-address")
    expect(addresses).to_have_text([f"192.168.100.{n}" for n in range(90, 106, 2)])
    page.get_by_role("searchbox").fill("frontend")
    expect(rows).to_have_text([f"{SHOP}/payment-gateway-frontend-{n}" for n in range(15)])
    page.get_by_role("searchbox").fill("192.168.100.")
    expect(page.locator(".to-address")).to_have_text(
        [f"192.168.100.{n}" for n in (1, 2, *range(90, 103))]
    )


def test_an_update_keeps_what_the_user_has_chosen_and_folded(page, tmp_path):
    with running_cluster(tmp_path, kind=Kind.DEV) as cluster:
        cluster.apply(service("web1"), service("db1"))
        with running_ui(tmp_path, f"--kubeconfig={cluster.kubeconfig}") as ui:
            page.goto(f"{ui.address}services?match=web&sort=-name")
            text, port = page.get_by_label("Name or address"), page.get_by_label("Port", exact=True)
            text.fill("half typed")
            port.select_option("TCP/80")
            cluster.apply(service("db2"), service("web2", ports=[{"port": 22}]))
            expect(page.get_by_role("rowheader")).to_have_text(["default/web2", "default/web1"])
            expect(text).to_have_value("half typed")
            expect(port).to_have_value("TCP/80")

            page.goto(ui.address)
            remedy = page.locator("#problems details").first
            remedy.locator("summary").click()
            expect(remedy.locator("pre").first).to_be_hidden()
            cluster.apply(service("db3"))
            expect(page.locator("h1")).to_contain_text("of 5 Services")
            expect(remedy.locator("pre").first).to_be_hidden()
