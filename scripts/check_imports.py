"""Check that no module imports an inner module of another package.

A package exports what others may use in its `__init__.py`. The order of the groups and the purity
of the decisions are contracts in pyproject.toml.
"""

import sys
from collections.abc import Iterator
from typing import Final

import grimp

_GROUPS_OF_PACKAGES: Final = (
    "decisions",
    "diagnostics",
    "model",
    "platform",
    "protocols",
    "sandbox",
)
_OTHER_PACKAGES: Final = (
    "cli",
    "controller",
    "controller.leader_election",
    "controller.webhook",
    "model",
    "sandbox.devserver.apimachinery",
    "sandbox.devserver.store",
    "speaker",
    "vip",
)


def violations(graph: grimp.ImportGraph) -> Iterator[str]:
    """Yield each import that bypasses the `__init__.py` of a package."""
    packages = {f"ferrolb.{name}" for name in _OTHER_PACKAGES}
    for group in _GROUPS_OF_PACKAGES:
        packages |= set(filter(graph.find_children, graph.find_children(f"ferrolb.{group}")))
    packages.add("ferrolb.model.crds")  # it has no module besides its `__init__.py`
    for package in sorted(packages):
        inner = graph.find_descendants(package)
        for module in sorted(inner - packages):
            for importer in sorted(graph.find_modules_that_directly_import(module)):
                if importer != package and importer not in inner:
                    yield f"{importer} imports {module}; import it from {package}"


if __name__ == "__main__":
    found = list(violations(grimp.build_graph("ferrolb", cache_dir=None)))
    sys.exit("\n".join(found) or None)
