"""Builds the messages that explain why a Service cannot share an address with other Services."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ferrolb.model import quote_short

if TYPE_CHECKING:
    from ferrolb.decisions.ipam.claim import Claim, Terms
    from ferrolb.model import ServiceKey


def why_apart(claim: Claim, other: ServiceKey, others_terms: Terms) -> str:
    """Return why two Services cannot share an address, and the remedy; ports are not compared.

    The sharing key of another namespace is never shown: whoever has it can join that address.
    """
    terms = claim.terms
    has_same_key = terms.sharing and terms.sharing == others_terms.sharing
    if other.namespace != claim.key.namespace and not has_same_key:
        return (
            f"{other}, of another namespace, has this address; request another address, or agree "
            f"with its owner on one value of {terms.sharing_annotation} to share it"
        )
    name = (terms if terms.sharing or not others_terms.sharing else others_terms).sharing_annotation
    own, others = quote_short(terms.sharing), quote_short(others_terms.sharing)
    remedy = f"request another address, or set {name} to the same value on both to share it"
    if not terms.sharing and not others_terms.sharing:
        return f"{other} has this address; {remedy}"
    if not terms.sharing:
        return f"this Service has no annotation {name}, {other} has {others}; {remedy}"
    if not others_terms.sharing:
        return f"{other} has no annotation {name}; {remedy}"
    if terms.sharing != others_terms.sharing:
        return f"the sharing key of this Service is {own}, that of {other} is {others}; {remedy}"
    if not terms.suits_pods_of(others_terms):
        return (
            "both need externalTrafficPolicy Cluster, or Local and the same selector: "
            f"this Service has {_backend(terms)}, {other} has {_backend(others_terms)}"
        )
    return ""


def why_not_unasked(claim: Claim, other: ServiceKey, others_terms: Terms) -> str:
    """Return why a Service that may share another's address has to request it; "" if not so."""
    own, others = claim.terms.local_namespace, others_terms.local_namespace
    if claim.terms.automatic_groups & others_terms.automatic_groups:
        return ""
    if (own and others) or (claim.terms.open_namespace and others_terms.open_namespace):
        return (
            f"{other} is in another namespace, and with externalTrafficPolicy Local such Services "
            "share an address only on request"
        )
    return f"only one of this Service and {other} has externalTrafficPolicy Local"


def why_not_joined(claim: Claim, other: Claim) -> str:
    """Return which rule keeps a Service from another's address unless it asks; "" if none does."""
    if common := claim.terms.port_set & other.terms.port_set:
        return f"both use port {min(common)}"
    return why_apart(claim, other.key, other.terms) or why_not_unasked(
        claim, other.key, other.terms
    )


def why_port_taken(other: ServiceKey, others_terms: Terms) -> str:
    """Return which Service uses a port of a shared address, and the remedy."""
    if others_terms.is_being_deleted:
        return being_deleted(other)
    return f"{other} uses it; choose another port or another address"


def being_deleted(other: ServiceKey) -> str:
    """Return why a Service that was deleted still has its address, and the remedy."""
    return (
        f"{other} is being deleted and keeps the address until it is gone; if this lasts, check "
        f"its finalizers: kubectl get service {other.name} -n {other.namespace} -o yaml"
    )


def _backend(terms: Terms) -> str:
    return f"Local and {quote_short(terms.backend)}" if terms.backend else "Cluster"
