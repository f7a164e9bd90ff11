"""`--observe`: runs read-only beside MetalLB, and reports what FerroLB would do differently.

This package has the watches, log, metrics and summary. The comparison is in `diagnostics.compare`.

A difference is a transition for 10 s; for 20 s with MetalLB's native BGP, for 30 s while changes
continue, and for 70 s if a node may have failed. For 10 s after a pool changes, any valid
assignment is right. Not compared are the order in which pending Services get addresses, and
announcements while Calico restarts. The image's tag tells MetalLB 0.16.1 from 0.16.2.
"""

from __future__ import annotations

from ferrolb.diagnostics.observer.program import ObserverOptions, run_observer

__all__ = ["ObserverOptions", "run_observer"]
