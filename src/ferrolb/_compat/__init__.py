"""All that exists only because an earlier release exported it (docs/api.md, "Old import paths").

`modules` has old import paths, `names` old names of classes, functions and methods, and the rest
is code that no program uses any more. Two import hooks attach them, so no other package refers to
this one. What speakers of different releases need to work together is not here.
"""

from __future__ import annotations

import sys

from ferrolb._compat.modules import MovedFinder
from ferrolb._compat.names import OldNamesFinder


def install_import_hooks() -> None:
    """Make old paths and names work; call it before any other module of FerroLB is imported."""
    sys.meta_path[:0] = [MovedFinder(), OldNamesFinder()]
