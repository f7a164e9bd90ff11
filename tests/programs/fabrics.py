"""One BGPPeer for nodes that each have their own AS number and loopback address."""

from tests.programs.objects import BGP, PEER, annotated, joined, labelled, link, spec

LABEL = "example.com/asn"
CIDR = "10.255.0.0/24"


def asn(node, value):
    return labelled(f"Node {node}", LABEL, value and str(value))


def loopback(node, *ips):
    return link(node, "lo", "127.0.0.1/8", *ips, is_loopback=True)


def source_from(value):
    return annotated(PEER, "source-address-from", value)


def asn_from(key):
    return annotated(PEER, "my-asn-from-label", key)


OWN_VALUES = joined(
    asn("n1", 65001),
    asn("n2", 4200000002),
    loopback("n1", "10.255.0.1/32"),
    loopback("n2", "10.255.0.2/32"),
)
FABRIC = joined(BGP, OWN_VALUES, spec(PEER, myASN=0), asn_from(LABEL), source_from(CIDR))
