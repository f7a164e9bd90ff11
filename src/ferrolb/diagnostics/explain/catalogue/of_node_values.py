"""Findings about the AS number and source address that a BGPPeer takes from each node."""

from __future__ import annotations

from typing import Final

from ferrolb.decisions.config import ASN_FROM_LABEL, SOURCE_FROM
from ferrolb.diagnostics.explain.catalogue import of_bgp
from ferrolb.diagnostics.explain.catalogue.entry import ByHand, Entry, Kind
from ferrolb.diagnostics.report import Severity

MISSING = Entry(
    "nodeValueMissing",
    Severity.ERROR,
    (Kind.NODE, Kind.PEER),
    "the node {what}, so it cannot use BGPPeer {peer:q}",
    ("{how}",),
    meaning=(
        "A BGPPeer takes the ASN from a Node label, or the source address from a CIDR or an "
        "interface, and the node has no such value. While it keeps an earlier one, this is a "
        "warning."
    ),
    remedy="Correct the node's label or addresses, or the BGPPeer's annotation.",
    always_advises=True,
)
KEPT = MISSING.variant(
    "the node {what}; BGPPeer {peer:q} keeps {kept}, which a new speaker may not",
    *MISSING.do,
    severity=Severity.WARNING,
)

_OWN_AS: Final = (
    f"if each node has its own AS, put that into a label of each Node, and then set the annotation "
    f"{ASN_FROM_LABEL} to the label's key"
)
_OWN_SOURCE: Final = (
    f"to let each node connect from an address of its own, set the annotation {SOURCE_FROM} to a "
    "CIDR or an interface, in place of sourceAddress"
)

NO_PEER_OF_ITS_OWN = of_bgp.NO_PEER.variant(
    of_bgp.NO_PEER.text + "; the others have the AS or the source address of other nodes",
    *of_bgp.NO_PEER.do,
    f"or let one BGPPeer for each router serve all its nodes, with the annotations "
    f"{ASN_FROM_LABEL} and {SOURCE_FROM}",
)

WRONG_AS_IN_LABEL = of_bgp.WRONG_OWN_AS.variant(
    of_bgp.WRONG_OWN_AS.text + ", which is in the node's label {label:q}",
    "set remote-as {my_asn} for {node} on the router",
    "or correct the label: kubectl label --overwrite node {node} {label}=AS_NUMBER",
)
WRONG_AS_OF_ALL = of_bgp.WRONG_OWN_AS.variant(
    of_bgp.WRONG_OWN_AS.text, *of_bgp.WRONG_OWN_AS.do, _OWN_AS
)
WRONG_AS_OF_SOME = of_bgp.WRONG_OWN_AS.variant(
    of_bgp.WRONG_OWN_AS.text, of_bgp.WRONG_OWN_AS.do[0], ByHand(f"or, {_OWN_AS}")
)

REJECTED_FROM_SOURCE = of_bgp.REJECTED.variant(
    of_bgp.REJECTED.text, *of_bgp.REJECTED_FROM_SOURCE.do[:-1], ByHand(f"or, {_OWN_SOURCE}")
)
COMPETING_SESSION = of_bgp.COMPETING_SESSION.variant(
    of_bgp.COMPETING_SESSION.text, of_bgp.COMPETING_SESSION.do[0], ByHand(f"or, {_OWN_SOURCE}")
)
SOURCE_MISSING = of_bgp.NO_SESSION.variant(of_bgp.NO_SESSION.text, ByHand(_OWN_SOURCE))
NOT_REACHED = of_bgp.NOT_REACHED.variant(
    of_bgp.NOT_REACHED.text, *of_bgp.NOT_REACHED.do, _OWN_SOURCE
)
