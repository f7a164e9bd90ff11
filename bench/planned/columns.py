"""The products and settings that are compared."""

from dataclasses import dataclass
from typing import Final

from bench.trial import Product


@dataclass(frozen=True, slots=True, kw_only=True)
class Column:
    """One way to install a load balancer."""

    label: str
    product: Product = Product.FERROLB
    cordon_is_maintenance: bool = False
    follows_manual: bool = False
    """Two controllers, no failback, BFD and graceful restart."""

    def families(self, protocol: str) -> tuple[int, ...]:
        """Return the IP versions that it announces; MetalLB's native BGP has no IPv6."""
        if self.product is Product.METALLB and protocol == "bgp":
            return (4,)
        return (4, 6)


COLUMNS: Final = {
    "metallb": Column(label="MetalLB", product=Product.METALLB),
    "defaults": Column(label="FerroLB's defaults"),
    "manual": Column(label="the manual's values", cordon_is_maintenance=True, follows_manual=True),
    "cordon": Column(label="only `--cordon-is-maintenance`", cordon_is_maintenance=True),
}
