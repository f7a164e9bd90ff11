"""Which parts a tree has yet to pass before it is released.

A pass holds until the code or the part's own tests change, or the part fails. The site's also ends
when the manual changes. If any other part passed with another manual, the tests that read it must
pass again.
"""

from collections.abc import Sequence
from typing import Final

from results import Run, Tree, is_failing, is_rerun, latest_run_on
from run_parts import Part

_MANUAL_TESTS: Final = Part("test-manual")


def missing_parts(parts: Sequence[Part], tree: Tree) -> list[Part]:
    """Return the parts that have no valid pass."""
    return [part for part, run in _required_passes(parts, tree).items() if run is None]


def rerun_targets(parts: Sequence[Part], tree: Tree) -> list[str]:
    """Return the targets that have both failed and passed on the same files."""
    return [run.target for run in _required_passes(parts, tree).values() if run and is_rerun(run)]


def _required_passes(parts: Sequence[Part], tree: Tree) -> dict[Part, Run | None]:
    passes = {part: _valid_pass(part, tree) for part in parts}
    if any(run and run.manual != tree.manual for run in passes.values()):
        passes[_MANUAL_TESTS] = _valid_pass(_MANUAL_TESTS, tree)
    return passes


def _valid_pass(part: Part, tree: Tree) -> Run | None:
    """Return the part's latest run on these files, if it passed and the part is not failing."""
    run = latest_run_on(tree, part.target)
    return run if run and run.has_passed and not is_failing(part.target) else None
