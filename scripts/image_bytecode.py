"""Write the image's byte code: `image_bytecode.py ROOT FOLDER...`, run by the image's own Python.

It leaves out docstrings, which take 2 MiB in each process. `python -OO` would also remove the
libraries' assertions and the commands' help.
"""

import ast
import marshal
import sys
from importlib.util import MAGIC_NUMBER, cache_from_source, source_hash
from pathlib import Path
from typing import Final

_UNCHECKED_HASH: Final = (1).to_bytes(4, "little")
"""PEP 552: Python uses the file without reading its source."""

_DOCUMENTED: Final = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)


def write_bytecode(path: Path, root: Path) -> None:
    """Compile a file below `root`; tracebacks name it as if `root` were `/`."""
    source, name = path.read_bytes(), f"/{path.relative_to(root)}"
    tree = ast.parse(source, name)
    if "/ferrolb/cli/" not in name:
        _remove_docstrings(tree)
    code = compile(tree, name, "exec", dont_inherit=True)
    target = Path(cache_from_source(str(path)))
    target.parent.mkdir(exist_ok=True)
    target.write_bytes(MAGIC_NUMBER + _UNCHECKED_HASH + source_hash(source) + marshal.dumps(code))


def _remove_docstrings(node: ast.AST) -> None:
    # A dataclass keeps its own: otherwise a longer one is generated at each start.
    is_kept = isinstance(node, ast.ClassDef) and any(
        "dataclass" in ast.unparse(one) for one in node.decorator_list
    )
    if isinstance(node, _DOCUMENTED) and not is_kept and ast.get_docstring(node, clean=False):
        docstring = node.body.pop(0)
        if not node.body:
            node.body.append(ast.copy_location(ast.Pass(), docstring))
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.stmt):
            _remove_docstrings(child)


if __name__ == "__main__":
    top, *folders = map(Path, sys.argv[1:])
    for file in sorted(file for folder in folders for file in folder.rglob("*.py")):
        write_bytecode(file, top)
