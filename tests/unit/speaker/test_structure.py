"""The speaker's components get their dependencies as arguments."""

import ast
import re
from collections import Counter
from pathlib import Path

import ferrolb.decisions
import ferrolb.speaker


def nodes_of(kind):
    for path in Path(ferrolb.speaker.__file__).parent.rglob("*.py"):
        module = ast.parse(path.read_text(encoding="utf-8"))
        if "\nPure" in ast.get_docstring(module):
            continue  # no component: it has only its own values to change
        for node in ast.walk(module):
            if isinstance(node, kind):
                yield f"{path}:{node.lineno}", node


def test_no_two_classes_of_the_speaker_and_the_decisions_share_a_name():
    folders = (Path(package.__file__).parent for package in (ferrolb.speaker, ferrolb.decisions))
    texts = (path.read_text(encoding="utf-8") for each in folders for path in each.rglob("*.py"))
    names = Counter(name for text in texts for name in re.findall(r"(?m)^class (\w+)", text))
    assert [name for name, count in names.items() if count > 1] == []


def test_no_attribute_of_another_object_is_assigned():
    assert not [
        place
        for place, node in nodes_of(ast.Attribute)
        if isinstance(node.ctx, ast.Store) and ast.unparse(node.value) != "self"
    ]
