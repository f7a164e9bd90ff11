"""The intended differences between MetalLB and FerroLB, as rows of docs/differences.md."""

from __future__ import annotations

from enum import Enum
from typing import Final

from ferrolb.decisions.election import Rules

_ADDRESSES: Final = "assigning-addresses"


class Rule(Enum):
    """An intended difference from MetalLB, identified by its place in docs/differences.md.

    Each value is the anchor of a heading there, and a phrase from a table row below that heading.
    """

    MISSING_POOL = _ADDRESSES, "a pool name that does not exist is an error"
    IN_USE = _ADDRESSES, "an address is free when MetalLB has not assigned it"
    NODE_ADDRESS = _ADDRESSES, "a Node's own address is assigned like any other"
    RECREATED = _ADDRESSES, "a Service that has lost its address gets the first free one"
    FREED = _ADDRESSES, "a freed address is the next that any namespace gets"
    OWN_POOL = _ADDRESSES, "a Service whose own pool is full or gone takes a pool for everybody"
    SHARES_FIRST = _ADDRESSES, "a Service with a sharing key may take a lower, free address"
    LOCAL_JOINS = _ADDRESSES, "a `Local` Service joins any address with its key and selector"
    FOREIGN_STATUS = _ADDRESSES, "another load balancer's address is removed"
    SPECIAL_ADDRESS = _ADDRESSES, "every address of a pool is assigned"
    POOL_ORDER = _ADDRESSES, "pools of equal priority are tried in any order"
    NOT_RETRIED = _ADDRESSES, "a Service may keep waiting when an edit of another frees an address"
    NO_NAMESPACE = _ADDRESSES, "`namespaceSelectors` that match nothing admit every namespace"
    SINGLE_STACK = _ADDRESSES, "a Service that becomes single-stack is assigned anew"
    SECOND_FAMILY = _ADDRESSES, "`PreferDualStack` with one cluster IP can get two addresses"
    ONE_REQUESTED = _ADDRESSES, "`PreferDualStack` with one requested address stays pending"
    KEPT_IN_PART = _ADDRESSES, "a Service whose addresses no longer fit as a whole loses all"
    BAD_REQUEST = _ADDRESSES, "a Service that requests another pool and an invalid address"
    OWN_ANNOTATION = _ADDRESSES, "the annotations `ferrolb.io/…` of Services and pools are ignored"
    INVALID_OBJECT = "configuration", "one invalid object stops the whole configuration"
    NEWER_ELECTION = "announcing", "up to 0.16.1 `preferredNodeSelectors` mean nothing"
    HINDERED_NODE = "announcing", "ignores `ferrolb.io/maintenance`"
    INTERNAL_IP = "announcing", "any node answers for a Service that has a Node's InternalIP"
    SHARERS = "announcing", "`Local` Services that share an address each announce it"
    PORTLESS_POD = "announcing", "a Pod without the named `targetPort` counts as an endpoint"
    PLACEMENT = "announcing", "one node announces all addresses of a Service"
    TERMINATING = "bgp", "a node announces until its last terminating endpoint is gone"
    PEER_FAMILY = "bgp", "ServiceBGPStatus ignores address families"
    SHARED_PREFIX = "bgp", "ServiceBGPStatus includes the peers of Services with the same prefix"
    NATIVE_MODE = "bgp", "the native mode rejects IPv6"
    LOCAL_PREF = "bgp", "Services that share an address and give it two values of `localPref`"
    BFD_ECHO = "bgp", "BFD echo is rejected with IPv6 pools"

    def __init__(self, anchor: str, words: str) -> None:
        self.reference = f"docs/differences.md#{anchor}"
        self.words = words


ELECTION_DIFFERENCES: Final = {
    Rule.TERMINATING: Rules.DRAINING,
    Rule.NEWER_ELECTION: Rules.SELECTORS,
    Rule.INTERNAL_IP: Rules.NODE_ADDRESSES,
    Rule.SHARERS: Rules.SHARERS,
    Rule.PORTLESS_POD: Rules.ENDPOINT_PORTS,
    Rule.PLACEMENT: Rules.PLACEMENT,
}
"""The rules of the election by which FerroLB may choose other nodes than MetalLB has."""
