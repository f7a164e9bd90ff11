"""Finds annotations and fields of a Service that are meant for us but have no effect."""

from __future__ import annotations

import re
from difflib import get_close_matches
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import ANNOTATED_KINDS, explain_annotation
from ferrolb.model import (
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    ANNOTATION_PREFIXES,
    OTHER_PODS_ANNOTATION,
    PROBES_ANNOTATION,
    Annotation,
    describe_classes,
    is_served,
    parse_address,
    quote,
    quote_short,
    read_boolean,
    served_classes,
)

if TYPE_CHECKING:
    from ferrolb.model import PoolName, Service

_REQUESTS: Final = (
    Annotation.ADDRESS_POOL,
    Annotation.LOAD_BALANCER_IPS,
    Annotation.ALLOW_SHARED_IP,
)
"""MetalLB's annotations by which a Service requests a pool, addresses or address sharing."""

_BY_LETTERS: Final = {annotation.lower().replace("-", ""): annotation for annotation in _REQUESTS}

_OURS: Final = {
    "addresscount": ADDRESS_COUNT_ANNOTATION,
    "addresses": ADDRESSES_ANNOTATION,
    "forwardingprobes": PROBES_ANNOTATION,
    "sharewithotherpods": OTHER_PODS_ANNOTATION,
}

_NAMES: Final = {
    name: annotation for annotation in _REQUESTS for name in (annotation.stable, annotation.legacy)
}

_CUTOFF_FERROLB_PREFIXED: Final = 0.75
_CUTOFF_FERROLB: Final = 0.9
"""How similar a name must be to one of FerroLB's annotations, with and without its prefix."""

_CUTOFF_METALLB_PREFIXED: Final = 0.6
_CUTOFF_METALLB: Final = 0.8
"""The same for MetalLB's annotations."""


def ignored_annotations(service: Service, pool: PoolName | None) -> list[str]:
    """Return a sentence for each ignored annotation; `pool` is that of the Service's address."""
    unknown = filter(None, map(_explain_unknown, service.unknown_annotations))
    return [
        *unknown,
        *_explain_overridden_annotations(service),
        *_explain_misplaced_labels(service, pool),
        *_ineffective_opt_in(service),
    ]


def explain_other_class(service: Service, lb_class: str) -> str | None:
    """Return why a pending Service with our annotations is not served, if it has another class."""
    written = service.load_balancer_class or ""
    if not service.is_load_balancer or service.ingress or is_served(written, lb_class):
        return None
    names = [name for name in service.annotations if name in _NAMES or name in _OURS.values()]
    names += filter(_explain_unknown, service.unknown_annotations)
    if not names:
        return None
    served = describe_classes(served_classes(lb_class))
    return (
        f"the Service has the annotation {names[0]} and no address, but it has {_class(written)}, "
        f"and this controller only serves Services {served} (--lb-class). Create the Service "
        f"again {served}, or check the load balancer that is meant to serve it"
    )


def _class(name: str) -> str:
    return f"loadBalancerClass {quote(name)}" if name else "no loadBalancerClass"


def meant_annotation(name: str) -> str:
    """Return the annotation that a misspelt name probably means; "" if none is similar."""
    if name in ANNOTATED_KINDS:  # spelt correctly, on the wrong object
        return ""
    is_own = name.lower().startswith(ANNOTATION_PREFIXES)
    letters = re.sub(r"[^a-z]", "", re.split("/" if "/" in name else r"\.", name.lower())[-1])
    cutoff = _CUTOFF_FERROLB_PREFIXED if name.lower().startswith("ferrolb") else _CUTOFF_FERROLB
    ours = get_close_matches(letters, [*_OURS, *_BY_LETTERS], n=1, cutoff=cutoff)
    if ours and ours[0] in _OURS:
        return _OURS[ours[0]]
    similar = get_close_matches(
        letters, _BY_LETTERS, n=1, cutoff=_CUTOFF_METALLB_PREFIXED if is_own else _CUTOFF_METALLB
    )
    if not similar:
        return ""
    meant = _BY_LETTERS[similar[0]]
    return meant.legacy if "universe" in name.lower() else meant.stable


@lru_cache(maxsize=256)
def _explain_unknown(name: str) -> str:
    """Return a message that an annotation is unknown, with advice on how to correct it.

    Return "" if the annotation may belong to another program.
    """
    own = next((prefix for prefix in ANNOTATION_PREFIXES if name.lower().startswith(prefix)), None)
    text = f"the annotation {quote(name)} is unknown and has no effect"
    if meant := meant_annotation(name):
        return f"{text}: write {meant}"
    if name.lower().startswith("ferrolb."):
        return f"the {explain_annotation('Service', name)}"
    if own is None:
        return ""
    return f"{text}: remove it, or write one of {', '.join(own + known for known in _REQUESTS)}"


def _ineffective_opt_in(service: Service) -> list[str]:
    text = service.annotations.get(OTHER_PODS_ANNOTATION)
    if text is None or service.shares_with_other_pods or read_boolean(text) is False:
        return []
    key = service.annotation_name(Annotation.ALLOW_SHARED_IP)
    remedy = f"also set {key}" if read_boolean(text) else 'write "true" or "false"'
    return [f"the annotation {OTHER_PODS_ANNOTATION} has no effect: {remedy}"]


def _explain_overridden_annotations(service: Service) -> list[str]:
    found = []
    for name, ignored in service.annotations.items():
        annotation = _NAMES.get(name)
        if annotation is None or (used := service.annotation(annotation)) == ignored:
            continue
        if annotation is not Annotation.LOAD_BALANCER_IPS or _addresses(used) != _addresses(
            ignored
        ):
            found.append(
                f"the annotation {name} ({quote_short(ignored)}) has no effect, because "
                f"{annotation.stable} ({quote_short(used)}) overrides it: remove one of them"
            )
    return found


def _addresses(text: str) -> set[object]:
    return {parse_address(part.strip()) for part in text.split(",", 2)}


def _explain_misplaced_labels(service: Service, pool: PoolName | None) -> list[str]:
    # a pool may select Services by a label with its name, which then has the intended effect
    return [
        f"{name} is a label here and is not read as a request: move it to metadata.annotations"
        for name, value in service.labels.items()
        if name in _NAMES and not service.annotation(_NAMES[name]) and value != pool
    ]
