"""Lists of load balancer classes, as `--lb-class` and the annotations of a pool write them."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ferrolb.model.text import quote

if TYPE_CHECKING:
    from collections.abc import Collection

NO_CLASS: Final = "none"
"""In a list, stands for Services without a loadBalancerClass. Parsed values have "" for it."""


def parse_classes(text: str) -> tuple[str, ...]:
    """Return the classes of a list in their order; commas, semicolons or spaces separate them."""
    words = re.findall(r"[^\s,;]+", text)
    return tuple(dict.fromkeys("" if word.lower() == NO_CLASS else word for word in words))


@lru_cache(maxsize=16)
def served_classes(lb_class: str) -> tuple[str, ...]:
    """Return the loadBalancerClasses that a value of `--lb-class` selects; at least one.

    In the result, "" stands for Services without a class, which a list writes as `none`. If the
    whole value is `none`, it means a class of that name, as it does in MetalLB.
    """
    return (lb_class,) if lb_class.lower() == NO_CLASS else parse_classes(lb_class) or ("",)


def is_served(load_balancer_class: str | None, lb_class: str) -> bool:
    """Return whether programs with this `--lb-class` serve a Service of that class."""
    return (load_balancer_class or "") in served_classes(lb_class)


def describe_classes(classes: Collection[str]) -> str:
    """Describe loadBalancerClasses for a message: `with loadBalancerClass "a" or without one`."""
    named = " or ".join(quote(name) for name in sorted(classes) if name)
    if not named:
        return "without loadBalancerClass"
    return f"with loadBalancerClass {named}" + (" or without one" if "" in classes else "")
