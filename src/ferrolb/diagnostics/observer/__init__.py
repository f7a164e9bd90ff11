"""`--observe`: runs read-only beside MetalLB, and reports what FerroLB would do differently.

This package has the watches, log, metrics and summary. The comparison is in `diagnostics.compare`.
"""

from __future__ import annotations

from ferrolb.diagnostics.observer.program import ObserverOptions, run_observer

__all__ = ["ObserverOptions", "run_observer"]
