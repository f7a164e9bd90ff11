"""The command line: arguments and output, and the one place that builds the programs' objects.

Every command imports what it runs when it runs: a speaker never loads the API server, and help
and the Tab key load neither `asyncio` nor `ferrolb.model`.
"""

from __future__ import annotations

from ferrolb.cli.root import main

__all__ = ["main"]
