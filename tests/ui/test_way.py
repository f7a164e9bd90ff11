"""The picture of a request's way, for a Service with a wrong `targetPort`."""

from itertools import pairwise

import pytest
from playwright.sync_api import expect
from tests.support.serving import running_ui, save
from tests.ui.looking import examine, follow
from tests.unit.diagnostics.explain.doubtful_services import SILENT_PODS, WRONG_NUMBER

pytestmark = pytest.mark.rule("UI-1", "UI-4")

SHAPES = """steps => steps.map(step => ({
  border: getComputedStyle(step).outlineWidth,
  sign: getComputedStyle(step.querySelector(".icon") ?? step, "::before").content,
}))"""


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    folder = tmp_path_factory.mktemp("way")
    with running_ui(folder, f"--from={save(folder, [*SILENT_PODS, *WRONG_NUMBER])}") as running:
        yield running


@pytest.mark.parametrize(
    ("look", "scheme", "width", "axis"),
    [("light", "light", 1100, "x"), ("dark", "dark", 1100, "x"), ("phone", "light", 360, "y")],
)
def test_the_failing_step_is_marked_by_more_than_colour(page, saved, look, scheme, width, axis):
    page.emulate_media(color_scheme=scheme)
    page.set_viewport_size({"width": width, "height": 720})
    page.goto(saved.address)
    expect(page.locator("h1")).to_contain_text("in doubt")
    follow(page, "default/web")
    expect(page.get_by_role("img", name="Good")).to_have_count(0)

    steps = page.get_by_role("list", name="The way of a request").get_by_role("listitem")
    words = ["Client", "ARP not known", "Node ok", "Pods fails", "Reply not known"]
    expect(steps).to_contain_text(words)
    places = [step.bounding_box()[axis] for step in steps.all()]
    assert all(earlier < later for earlier, later in pairwise(places))
    shapes = steps.evaluate_all(SHAPES)
    failing = shapes.pop(words.index("Pods fails"))
    assert all(failing.items().isdisjoint(other.items()) for other in shapes)
    examine(page, f"way-{look}")
