"""The speaker's components get their dependencies as arguments."""

import ast
from pathlib import Path

import ferrolb.speaker


def nodes_of(kind):
    for path in Path(ferrolb.speaker.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, kind):
                yield f"{path}:{node.lineno}", node


def test_no_attribute_of_another_object_is_assigned():
    assert not [
        place
        for place, node in nodes_of(ast.Attribute)
        if isinstance(node.ctx, ast.Store) and ast.unparse(node.value) != "self"
    ]
