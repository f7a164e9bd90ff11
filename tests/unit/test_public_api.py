"""The public API in the manual names exactly what the code has."""

import ast
import importlib
import re
from collections import Counter
from pathlib import Path

import click
from tests.support.bgp_peers import node

from ferrolb.cli.root import root
from ferrolb.model import Annotation, NodeName
from ferrolb.model.crds import load_crds
from ferrolb.platform.telemetry import (
    ControllerMetrics,
    PoolSamples,
    SpeakerMetrics,
    follow_bfd,
    follow_bgp,
    new_registry,
    render,
)

ROOT = Path(__file__).parents[2]
METRIC = r"(?:metallb|ferrolb)_\w+"


def section(heading, page="reference/annotations.md"):
    return (ROOT / "docs" / page).read_text().split(f"# {heading}\n")[1].split("\n##")[0]


def listed(heading):
    return set(re.findall(r"`(.+?)`", section(heading)))


def sources():
    """Yield the name and text of each module of the product."""
    for path in (ROOT / "src/ferrolb").rglob("*.py"):
        parts = path.relative_to(ROOT / "src").with_suffix("").parts
        if "sandbox" not in parts:
            yield ".".join(parts), path.read_text()


def literals(pattern):
    return {name for _, text in sources() for name in re.findall(f'"({pattern})"', text)}


def commands(group):
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from (f"{name} {inner}" for inner in commands(command))
        if not command.hidden and getattr(command, "invoke_without_command", True):
            yield name


def reasons(module, text):
    """Yield each reason passed to `EventNote`, directly or through a function of the module."""
    nodes = list(ast.walk(ast.parse(text)))
    positions = {"EventNote": 1}
    for function in (one for one in nodes if isinstance(one, ast.FunctionDef)):
        if re.search(r"EventNote\([\w.]+, reason,", ast.unparse(function)):
            positions[function.name] = [one.arg for one in function.args.args].index("reason")
    for call in (one for one in nodes if isinstance(one, ast.Call)):
        if (position := positions.get(ast.unparse(call.func))) is not None:
            reason = call.args[position]
            if isinstance(reason, ast.Constant):
                yield reason.value
            elif ast.unparse(reason) != "reason":
                yield getattr(importlib.import_module(module), ast.unparse(reason))


def metrics():
    registry = new_registry()
    ControllerMetrics(registry)
    SpeakerMetrics(registry, node=NodeName("n1"))
    registry.register(PoolSamples(list))
    follow_bfd(registry, lambda: {("192.0.2.1", "default"): Counter()})
    follow_bgp(registry, lambda: [("192.0.2.1:179", node())])
    served = set(re.findall(f"# TYPE ({METRIC})", render(registry)[0].decode()))
    return served | literals(METRIC + r"_\w+")  # also those that are registered elsewhere


def test_every_command_is_listed():
    assert listed("Commands") == set(commands(root))


def test_every_custom_resource_is_listed():
    assert listed("Custom resources") == {crd["spec"]["names"]["kind"] for crd in load_crds()}


def test_every_annotation_and_condition_is_listed():
    names = literals(r"ferrolb\.io/[\w-]+") | {one.stable for one in Annotation}
    page = (ROOT / "docs/reference/annotations.md").read_text()
    assert set(re.findall(r"^\| `(.+?)`", page, re.MULTILINE)) == names


def test_every_event_reason_is_listed():
    found = {one for name, text in sources() if "EventNote(" in text for one in reasons(name, text)}
    assert set(re.findall(r"^\| `(.+?)`", section("Events", "codes.md"), re.MULTILINE)) == found


def test_listed_python_names_are_exported():
    rows = re.findall(r"^- `(.+?)`: (.+)", section("Python"), re.MULTILINE)
    assert rows
    for module, names in rows:
        assert set(re.findall(r"\w+", names)) <= set(importlib.import_module(module).__all__)


def test_every_metric_is_listed():
    assert set(re.findall(f"`({METRIC})`", (ROOT / "docs/monitoring.md").read_text())) == metrics()
