"""The page of saved files, which can hold names that no API server would accept."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import expect
from tests.support.cluster import node, pool
from tests.support.serving import HOSTILE, running_ui, save
from tests.ui.looking import examine
from tests.unit.diagnostics.explain.saved_objects import OURS, served, waiting
from tests.unit.diagnostics.ui.bad_day import rollout

ROOT = Path(__file__).parents[2]


@pytest.mark.rule("UI-2")
def test_hostile_names_stay_text(page, tmp_path):
    name, shown = f"{HOSTILE}\u202e", rf"{HOSTILE}\u202e"
    objects = [
        *OURS,
        node(name),
        pool(name, "10.1.0.0/30"),
        *served(name, "10.0.0.9"),
        waiting("late", annotations={"metallb.io/loadBalancerIPs": name}),
    ]
    injected = page.locator("main img, main [hx-get], [onerror]")
    with running_ui(tmp_path, f"--from={save(tmp_path, objects)}") as ui:
        page.goto(ui.address)
        expect(page.locator("#problems")).to_contain_text("<img src=x")
        expect(page.get_by_title(shown)).to_have_count(1)
        expect(injected).to_have_count(0)
        for number, title in enumerate((shown, shown, f"default/{shown}")):
            page.get_by_role("searchbox").fill(HOSTILE)
            expect(page.locator("h1")).to_have_text(f"3 results for “{HOSTILE}”")
            expect(injected).to_have_count(0)
            with page.expect_navigation():
                page.get_by_role("link", name=shown).nth(number).click()
            expect(page).to_have_title(f"{title} · FerroLB")
            expect(page.locator("#verdict")).not_to_contain_text("There is no")
            expect(injected).to_have_count(0)


@pytest.mark.rule("UI-1")
def test_stand_ins_and_carried_connections_fit_a_desk_and_a_phone(page, tmp_path):
    with running_ui(tmp_path, f"--from={save(tmp_path, rollout())}") as ui:
        page.goto(ui.address)
        expect(page.locator("#carried")).to_contain_text("1200 connections on n3")
        examine(page, "rollout-status")
        page.goto(ui.address + "nodes")
        expect(page.get_by_role("row", name="in maintenance")).to_contain_text("1200 connections")
        examine(page, "rollout-nodes")
        page.set_viewport_size({"width": 360, "height": 720})
        examine(page, "rollout-nodes-360")


@pytest.mark.rule("UI-3")
def test_the_page_shows_that_the_command_has_ended(page, tmp_path):
    with running_ui(tmp_path, f"--from={save(tmp_path, OURS)}") as ui:
        page.goto(ui.address)
        expect(page.get_by_role("alert")).to_be_empty()
    expect(page.get_by_role("alert")).to_contain_text("Not current: ferrolb ui has ended")
    expect(page).to_have_title("Not current: Status · FerroLB")
    examine(page, "ended")


@pytest.mark.rule("UI-5")
def test_the_wheel_works_with_only_loopback(tmp_path):
    def run(*words, **environment):
        subprocess.run(words, check=True, cwd=ROOT, env=os.environ | environment)

    python, target = (sys.executable, "-m"), tmp_path / "installed"
    run(*python, "hatchling", "build", "--target=wheel", f"--directory={tmp_path}")
    [wheel] = tmp_path.glob("*.whl")
    run(
        *python,
        "pip",
        "install",
        "-q",
        "--no-index",
        "--no-deps",
        "--no-compile",
        "-t",
        target,
        wheel,
    )
    vendor = target / "ferrolb/diagnostics/ui/static/vendor"
    libraries = {one.name.partition("-")[0] for one in vendor.glob("*.js")}
    assert libraries == {one.stem for one in vendor.glob("*.LICENSE")} == {"htmx"}
    isolated = ("unshare", "--net", *(["--map-root-user"] if os.geteuid() else []))
    run(
        *isolated, *python, "tests.ui.offline", target, save(tmp_path, OURS), PYTHONPATH=str(target)
    )
