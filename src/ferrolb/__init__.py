"""FerroLB: a bare-metal load balancer for Kubernetes, a drop-in for MetalLB."""

from __future__ import annotations

import sys

from ferrolb._moved import MovedFinder

sys.meta_path.insert(0, MovedFinder())

__version__ = "0.6.0"
