"""What the browser tests do on any page."""

from pathlib import Path

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

SCREENSHOTS = Path(__file__).parents[2] / "build" / "screenshots"


def tab_to(page, text):
    """Press Tab until the link with this text has a visible focus."""
    expect(page.get_by_role("link", name=text, exact=True).first).to_be_visible()
    for _ in range(60):
        page.keyboard.press("Tab")
        if page.evaluate("() => document.activeElement.textContent") == text:
            expect(page.locator(":focus")).to_have_css("outline-style", "solid")
            return
    raise AssertionError(f"Tab does not reach {text}")


def follow(page, text):
    """Open a link by keyboard."""
    tab_to(page, text)
    with page.expect_navigation():
        page.keyboard.press("Enter")


def examine(page, name):
    """Take a screenshot. axe must find nothing, and nothing may stick out at the side."""
    page.screenshot(path=SCREENSHOTS / f"{name}.png", full_page=True, caret="initial")
    options = {"resultTypes": ["violations"], "rules": {"target-size": {"enabled": True}}}
    results = Axe().run(page, options=options)
    assert results.violations_count == 0, f"{name}: {results.generate_report()}"
    assert page.evaluate("() => document.documentElement.scrollWidth <= innerWidth"), name
