"""FerroLB: a bare-metal load balancer for Kubernetes, a drop-in for MetalLB."""

from __future__ import annotations

from ferrolb._compat import install_import_hooks

install_import_hooks()

__version__ = "0.12.0"
