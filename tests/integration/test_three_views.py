"""The situations of `explain`'s unit tests get one verdict from `explain`, `status` and `ui`."""

import asyncio
import re
from importlib import import_module
from pathlib import Path

import pytest
from tests.support.serving import save
from tests.support.three_views import WEB, three_views
from tests.unit.diagnostics.explain.backends import HTTP, backend, web
from tests.unit.diagnostics.explain.healthy_cluster import HEALTHY, event
from tests.unit.diagnostics.explain.saved_objects import BARE, OURS

from ferrolb.diagnostics.collect.files import FileSource

pytestmark = pytest.mark.rule("ASK-1", "ASK-30", "UI-1")

SIGNS = {"ok": "ok", "inDoubt": "warning", "failing": "error"}
CHANGED = {"test_saved_clusters": HEALTHY, "test_backends": [*OURS, web(8080), backend(HTTP)]}
"""The cluster to which a module's tests add their objects, if not OURS."""


def object_lists(test):
    """Yield the lists of objects among a test's parameters."""
    for mark in getattr(test, "pytestmark", ()):
        if mark.name == "parametrize":
            names, rows = mark.args
            for row in rows:
                values = by_name(names, row)
                yield from (values[name] for name in {"objects", "changes", "policies"} & {*values})


def by_name(names, row):
    has_id = isinstance(row, type(pytest.param()))
    if isinstance(names, str):
        return {names: row.values[0] if has_id else row}
    return dict(zip(names, row.values if has_id else row, strict=True))


def situations():
    for path in sorted((Path(__file__).parents[1] / "unit/diagnostics/explain").glob("test_*.py")):
        module = import_module(f"tests.unit.diagnostics.explain.{path.stem}")
        for name, test in vars(module).items():
            for number, objects in enumerate(object_lists(test) if callable(test) else ()):
                whole = objects if BARE[0] in objects else [*CHANGED.get(path.stem, OURS), *objects]
                if any(one["kind"] == "Service" for one in whole):
                    yield pytest.param(whole, id=f"{name}-{number}")
    rival = [event("StatusOverwritten", "by k3s"), event("StatusSettled", "ended", at="00:20")]
    yield pytest.param([*HEALTHY, *rival], id="a rival has stopped")


SITUATIONS = [*situations()]


def test_the_situations_are_found():
    assert len(SITUATIONS) > 150


@pytest.mark.parametrize("objects", SITUATIONS)
def test_all_views_agree_and_only_a_faultless_service_is_green(tmp_path, objects):
    views = asyncio.run(three_views(FileSource(save(tmp_path, objects))))
    health = views.status.details["services"]["health"].get(str(WEB))
    if health is None:
        assert views.explained.code in {"notLoadBalancer", "otherClass"}
        return
    assert views.explained.details["health"] == health
    # the signs before the verdict, and in the Service's row
    signs = re.findall(r'(?:id="verdict"|label="State").*?class="icon (\w+)', views.html("service"))
    assert {*signs} == {views.explained.tone} == {SIGNS[health]}
    assert health == "ok" or views.status.tone != "ok"
