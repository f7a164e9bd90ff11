"""Write the image's byte code: `image_bytecode.py ROOT FOLDER...`, run by the image's own Python.

It leaves out docstrings, which take 2 MiB in each process. `python -OO` would also remove the
libraries' assertions and the commands' help.

It also leaves out the annotations of functions. Python keeps them as a second function beside each,
which takes 6 MiB in a speaker. Those of classes stay: dataclasses and msgspec read them.

Parts of libraries that the programs do not use become lazy imports (PEP 810).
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

_LAZY: Final = {
    "httpcore2/__init__.py": ["httpcore2._api", "httpcore2._backends.mock", "httpcore2._sync"],
    "httpcore2/_ssl.py": ["truststore"],
    "httpx2/_urlparse.py": ["idna"],
    "httpx2/_urls.py": ["idna"],
    "msgspec/__init__.py": ["msgspec"],
    "msgspec/json.py": ["msgspec._json_schema"],
    "structlog/__init__.py": ["structlog", "structlog.testing"],
    "uvicorn/__init__.py": ["uvicorn.main"],
    "uvicorn/config.py": ["configparser", "logging.config", "uvicorn.middleware.wsgi"],
}
"""The `__lazy_modules__` of libraries' files: other clients, servers and formats than ours.

`-X lazy_imports=all` would load code during a failover. It also hides a missing module from
`except ImportError`.
"""


def write_bytecode(path: Path, root: Path) -> None:
    """Compile a file below `root`; tracebacks name it as if `root` were `/`."""
    source, name = path.read_bytes(), f"/{path.relative_to(root)}"
    tree = ast.parse(source, name)
    if "/ferrolb/cli/" not in name:
        _remove_docstrings(tree)
    _remove_annotations(tree)
    if lazy := _LAZY.get(name.partition("/site-packages/")[2]):
        at = sum(getattr(one, "module", "") == "__future__" for one in tree.body)
        tree.body[at:at] = ast.parse(f"__lazy_modules__ = {lazy}").body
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


def _remove_annotations(tree: ast.Module) -> None:
    for node in ast.walk(tree):
        if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        if any(ast.unparse(one).endswith(".register") for one in node.decorator_list):
            continue  # functools.singledispatch chooses by them
        node.returns = None
        for parameter in ast.iter_child_nodes(node.args):
            if isinstance(parameter, ast.arg):
                parameter.annotation = None


if __name__ == "__main__":
    top, *folders = map(Path, sys.argv[1:])
    for file in sorted(file for folder in folders for file in folder.rglob("*.py")):
        write_bytecode(file, top)
