"""Each kind that a speaker watches for layer 2, and its interfaces, changed where it matters."""

from functools import partial

from tests.fakes.memory_hosts import GATEWAY
from tests.programs.cluster import (
    AT_ONCE_S,
    FAILOVER_S,
    HOLD_S,
    ONE_SPEAKER,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
)
from tests.programs.convergence import FORMER_INTERFACES, Change, check, each_of
from tests.programs.objects import (
    CORDON,
    FAILBACK,
    INVALID,
    IP,
    LAYER2,
    LOCAL,
    MAINTENANCE,
    NO_GOSSIP,
    NO_PROBES,
    PING,
    POOL,
    REPLY_VIA,
    SECOND,
    SECOND_IP,
    SELECTED,
    SHARERS,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    condition,
    flags,
    joined,
    labelled,
    link,
    node_addresses,
    pods,
    service,
    spec,
)

from ferrolb.model import EXCLUDE_LABEL

Alone = partial(Change, ONE_SPEAKER)
Answered = partial(Alone, shows=f"answer {IP} by n1", undoing_takes_s=HOLD_S)

SPARE_POOL = spec("IPAddressPool spare", addresses=["10.7.0.0/30"])
ON_ETH1 = spec(LAYER2, interfaces=["eth1"])
ETH1 = link("n1", "eth1", "10.1.0.1/24") | link("n2", "eth1", "10.1.0.2/24")

TWIN = link("n1", "eth1", "10.0.8.1/16", segment="eth0")
TWINS_S = 5
"""Test frames go out once a second, for a few rounds."""


def moved(patch, *, given=(), shows=f"answer {IP} by n2", **more):
    """With probes, a failback to a new speaker would wait for them."""
    return Change(SPEAKERS, patch, shows, NO_PROBES | dict(given), **more)


CHANGES = {
    "a Service": Alone({WEB: None}, "no answer"),
    "a Service's type": Alone(spec(WEB, type="ClusterIP"), "no status layer2 web n1"),
    "a Service's address": Alone(assigned(WEB, SECOND_IP), f"answer {SECOND_IP}", TWO_ADDRESSES),
    "a Service's second address": Alone(
        joined(annotated(WEB, "address-count", "2"), assigned(WEB, IP, SECOND_IP)),
        f"answer {SECOND_IP}",
        TWO_ADDRESSES,
    ),
    "a Service's label": Answered(labelled(WEB), given=spec(LAYER2, serviceSelectors=SELECTED)),
    "a Service's policy": moved(LOCAL, given=pods("n2")),
    "a guest": Alone(
        joined(service("www", loadBalancerClass="example.org/x"), assigned(SECOND, SECOND_IP)),
        f"answer {SECOND_IP}",
        joined(TWO_ADDRESSES, annotated(POOL, "announce-classes", "example.org/x")),
    ),
    "no endpoints": Alone(pods(), "event Service web Warning notAnnounced", reported_s=WARNING_S),
    "a Service without endpoints": Alone(
        {WEB: None}, "no gauge n1 ferrolb_services_silent", pods(), reported_s=WARNING_S
    ),
    "local endpoints": moved(pods("n2"), given=LOCAL | FAILBACK),
    "a sharer": moved({SECOND: None}, shows="answer * by n1", given=SHARERS | pods("n2", of="www")),
    "a sharer's policy": moved(
        spec(SECOND, externalTrafficPolicy="Cluster"),
        shows="answer * by n1",
        given=SHARERS | pods("n2", of="www"),
    ),
    "a sharer's endpoints": moved(pods("n2", of="www"), given=SHARERS),
    "a pool": Answered(spec(POOL, addresses=[f"{IP}/32"]), given={POOL: None} | SPARE_POOL),
    "a pool's label": Answered(labelled(POOL), given=spec(LAYER2, ipAddressPoolSelectors=SELECTED)),
    "a legacy pool": Answered(
        spec("AddressPool p", addresses=[f"{IP}/32"], protocol="layer2"),
        given={POOL: None, LAYER2: None} | SPARE_POOL,
    ),
    "an advertisement": Answered(spec(LAYER2), given={LAYER2: None}),
    "an invalid advertisement": Alone(
        spec("L2Advertisement bad", nodeSelectors=INVALID), "state n1 Invalid"
    ),
    "an advertisement's nodes": moved(
        spec(LAYER2, nodeSelectors=SELECTED), given=labelled("Node n2")
    ),
    "an advertisement's interfaces": Alone(ON_ETH1, "status layer2 web n1 ['eth1']", ETH1),
    "a Node's label": moved(
        labelled("Node n2"),
        given=spec(LAYER2, preferredNodeSelectors=[{"weight": 1, "preference": SELECTED[0]}]),
    ),
    "an excluded Node": moved(labelled("Node n1", EXCLUDE_LABEL)),
    "a Node's network": moved(condition("n1", "NetworkUnavailable", "True")),
    "a Node's readiness": moved(condition("n1", "Ready", "False"), given=NO_GOSSIP),
    "a cordon": moved(CORDON),
    "a cordon that is a maintenance": moved(
        CORDON, given=flags("speaker", cordon_is_maintenance=True, keeps_connections=False)
    ),
    "maintenance": moved(MAINTENANCE),
    "maintenance of the last Node": Alone(MAINTENANCE, "event Node n1 Warning addressesKept"),
    "a Service in maintenance": Alone({WEB: None}, "no event * addressesKept", MAINTENANCE),
    "unclear maintenance": Alone(
        annotated("Node n1", "maintenance", "soon"), "event Node n1 Warning maintenanceUnclear"
    ),
    "an interface": Alone(ETH1, f"answer {IP} by n1 eth1"),
    "a named interface": Alone(ETH1, "no event * announceFailed", ON_ETH1 | NO_GOSSIP),
    "a named interface's carrier": moved(
        link("n1", "eth1", has_carrier=False),
        given=ETH1 | ON_ETH1,
        remembered=FORMER_INTERFACES,
        takes_s=FAILOVER_S + AT_ONCE_S,
    ),
    "naming a missing interface": moved(
        ON_ETH1, given=link("n2", "eth1"), remembered=FORMER_INTERFACES
    ),
    "an interface's subnet": moved(
        link("n1", "eth0", "10.0.9.1/24"),
        given=annotated(LAYER2, "nodes", "in-subnet"),
        remembered=FORMER_INTERFACES,
    ),
    "a second interface on the segment": Alone(
        TWIN,
        "event Service web * interfacesInOneSubnet",
        reported_s=TWINS_S,
    ),
    "the Node's address on the second": Alone(
        node_addresses("n1", "10.0.8.1"),
        "answer * by n1 eth1",
        TWIN,
    ),
    "a second with the Node's address": Alone(
        TWIN, "answer * by n1 eth1", node_addresses("n1", "10.0.8.1"), reported_s=TWINS_S
    ),
    "a Service on both": Alone(
        {WEB: None}, "no event * interfacesInOneSubnet", TWIN, reported_s=TWINS_S
    ),
    "the address on an interface": Alone(
        link("n1", "eth0", "10.0.9.1/16", f"{IP}/32"), f"fact n1 kept.address={IP}"
    ),
    "a Service for such an address": Alone(
        {WEB: None}, "no fact n1 kept", link("n1", "eth0", "10.0.9.1/16", f"{IP}/32")
    ),
    "an advertisement for it": Answered(
        spec(LAYER2),
        shows="fact n1 kept",
        given={LAYER2: None} | link("n1", "eth0", "10.0.9.1/16", f"{IP}/32"),
    ),
    "IPVS": Alone(link("n1", "kube-ipvs0", is_noarp=True), "fact n1 lacksStrictArp=True"),
    # Rules in the kernel
    "answer-ping": Alone(PING, f"rule n1 ping {IP} as 10.0.9.1"),
    "the address that answers ping": Alone(
        link("n1", "eth0", "10.0.8.1/16", "10.0.9.1/16"), "rule n1 ping * as 10.0.8.1", PING
    ),
    "reply-via": Alone(REPLY_VIA, f"rule n1 reply {IP} via {GATEWAY} eth0"),
    "an advertisement with reply-via": Change(
        SPEAKERS, {LAYER2: None}, "no rule n2 reply", REPLY_VIA, takes_s=HOLD_S
    ),
    "the router's interface": Alone(
        ETH1, "rule n1 reply * eth1", annotated(LAYER2, "reply-via", "10.1.0.254/24")
    ),
    "an eBPF proxy": Alone(
        link("n1", "bpfin.cali", is_noarp=True), "no rule", joined(PING, REPLY_VIA)
    ),
    "a Service whose connections are kept": Change(
        SPEAKERS, {WEB: None}, f"no rule n2 pass {IP} to 10.0.9.1"
    ),
    "a proxy that keeps none": Change(
        SPEAKERS, link("n2", "kube-ipvs0", is_noarp=True), "no rule n2 pass"
    ),
}


@each_of(CHANGES)
@in_virtual_time
async def test_running_programs_reach_what_new_ones_would(change):
    await check(change)
