"""Each kind that a speaker watches for BGP, and each field that reaches the router."""

from tests.fakes.memory_hosts import GATEWAY
from tests.fakes.memory_router import ASN
from tests.programs.cluster import (
    HOLD_S,
    ONE_SPEAKER,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
)
from tests.programs.convergence import FORMER_INTERFACES, KEPT_AT_START, Change, check, each_of
from tests.programs.objects import (
    BFD,
    BGP,
    FRR_K8S,
    IP,
    LOCAL,
    MAINTENANCE,
    PEER,
    POOL,
    ROUTES,
    SECRET_PASSWORD,
    SELECTED,
    WEB,
    annotated,
    assigned,
    flags,
    joined,
    labelled,
    link,
    node_addresses,
    password,
    pods,
    spec,
    status,
)

ALIAS = spec("Community c", communities=[{"name": "quiet", "value": "1:2"}])
SECOND_ADDRESS = link("n1", "eth0", "10.0.9.1/16", "10.0.8.1/16")
SIX = joined(
    spec(POOL, addresses=["fd00::5/128"]),
    assigned(WEB, "fd00::5"),
    spec(PEER, dualStackAddressFamily=True),
)
LEFT_BY_FRR_K8S = spec(
    "FRRConfiguration metallb-n1",
    bgp={"routers": [{"asn": 64500, "neighbors": [{"address": str(GATEWAY), "asn": ASN}]}]},
)


def native(patch, shows, *given, programs=ONE_SPEAKER, **more):
    return Change(programs, patch, shows, joined(BGP, *given), **more)


def frr_k8s(patch, shows, *given, **more):
    return native(patch, shows, FRR_K8S, *given, **more)


CHANGES = {
    "a Service": native({WEB: None}, f"no route {IP}/32 from n1 via 10.0.9.1 path=[64500]"),
    "local endpoints": native(pods("n2"), "no status bgp web n1 ['r'] owned by ['Pod']", LOCAL),
    "a peer": native({PEER: None}, "no session n1 asn=64500 id=10.0.9.1 hold=90", takes_s=HOLD_S),
    "a second peer": native(
        spec("BGPPeer s", myASN=64500, peerASN=ASN, peerAddress="10.0.7.7"),
        "gauge n1 metallb_bgp_pending_prefixes_total*10.0.7.7",
        reported_s=5 + REPORT_S,  # a new speaker awaits the session so long
        undoing_takes_s=HOLD_S,
    ),
    "a peer's name": native(
        {PEER: None, "BGPPeer s": BGP[PEER]},
        "status bgp web n1 ['s']",
        takes_s=HOLD_S,
        undoing_takes_s=HOLD_S,
    ),
    "a peer's fields": native(
        spec(
            PEER,
            myASN=64501,
            routerID="1.2.3.4",
            holdTime="30s",
            enableGracefulRestart=True,
            sourceAddress="10.0.8.1",
            peerPort=1179,
            vrf="red",
            password="one",  # noqa: S106
        ),
        "session n1 asn=64501 id=1.2.3.4 hold=30 restart=True from=10.0.8.1 "
        f"to={GATEWAY} port=1179 device=red password=one",
    ),
    "a peer's local ASN": native(spec(PEER, localASN=64999), "session n1 asn=64999"),
    "a peer's first Secret": native(SECRET_PASSWORD, "session * password=one", password("one")),
    "a password": native(password("two"), "session *=two", password("one"), SECRET_PASSWORD),
    "a missing Secret": native(
        password("one"),
        "no event BGPPeer r Warning",
        SECRET_PASSWORD,
        reported_s=WARNING_S,
        lasts_because="the last valid version of the peer stays",
    ),
    "a peer whose Secret is missing": native(
        joined({PEER: BGP[PEER]}, SECRET_PASSWORD),
        "event Service web Warning notAnnounced",
        {PEER: None},
        reported_s=WARNING_S,
    ),
    "endpoints without a session": native(
        pods(),
        "no gauge n1 ferrolb_services_silent*outer",
        spec(PEER, peerAddress="10.0.7.7"),
        reported_s=WARNING_S,
    ),
    "a peer's Node": native(labelled("Node n1"), "session", spec(PEER, nodeSelectors=SELECTED)),
    "an advertisement": native({ROUTES: None}, "no route", takes_s=HOLD_S),
    "an advertisement's Node": native(
        labelled("Node n1"), "route", spec(ROUTES, nodeSelectors=SELECTED), undoing_takes_s=HOLD_S
    ),
    "prepending": native(annotated(ROUTES, "as-path-prepend", "1"), "route *[64500, 64500]"),
    "the MED": native(annotated(ROUTES, "med", "7"), "route * med=7"),
    "a preference": native(
        spec(ROUTES, localPref=200), "route * preference=200", spec(PEER, myASN=ASN)
    ),
    "answer-ping": native(annotated(ROUTES, "answer-ping"), f"rule n1 ping {IP}"),
    "a Community": native(
        spec("Community c", communities=[{"name": "quiet", "value": "3:4"}]),
        "route * communities=3:4",
        ALIAS,
        spec(ROUTES, communities=["quiet"]),
    ),
    "BFD": native(BFD, "gauge n1 metallb_bfd_session_up"),
    "a BFDProfile": native(
        spec("BFDProfile quick", receiveInterval=50), "bfd n1 *receive_interval_ms=50,", BFD
    ),
    "BFD's path": native(
        spec(PEER, ebgpMultiHop=True, sourceAddress="10.0.8.1", vrf="red"),
        "bfd n1 *device='red', source_address='10.0.8.1', is_multihop=True, is_internal=False",
        BFD,
    ),
    "raw FRR configuration": native(
        {"ConfigMap bgpextras": {"data": {"extras": "log stdout"}}}, "state n1 bgpServed=False"
    ),
    "a leftover FRRConfiguration": native(LEFT_BY_FRR_K8S, "no session"),
    "maintenance": native(
        MAINTENANCE, "no route * from n1", programs=SPEAKERS, remembered=KEPT_AT_START
    ),
    "maintenance of the last Node": native(MAINTENANCE, "event Node n1 Warning addressesKept"),
    "a Service in maintenance": native({WEB: None}, "no event * addressesKept", MAINTENANCE),
    "an interface's address": native(
        link("n1", "eth0", "10.0.9.1/16", "fd00::1/64"), "route fd00::5/128 * via fd00::1", SIX
    ),
    "the Node's address": native(
        node_addresses("n1", "10.0.9.1", "fd00::2"),
        "route * via fd00::2",
        SIX,
        link("n1", "eth0", "10.0.9.1/16", "fd00::1/64", "fd00::2/64"),
    ),
    "an unnumbered peer's interface": native(
        link("n1", "eth1"),
        "session * to=fe80::fe port=179 device=eth1",
        spec(PEER, peerAddress=None, interface="eth1"),
        reported_s=5 + REPORT_S,  # a new speaker awaits the session so long
        remembered=FORMER_INTERFACES,
    ),
    "frr-k8s: a Service": frr_k8s({WEB: None}, f"no frr *prefixes={IP}/32"),
    "frr-k8s: a peer": frr_k8s(spec(PEER, peerPort=1179), "frr *port=1179"),
    "frr-k8s: a BFDProfile": frr_k8s(
        spec("BFDProfile quick", receiveInterval=50), "frr *receiveInterval=50", BFD
    ),
    "frr-k8s: a password for another namespace": frr_k8s(
        password("two"),
        "frr frr/metallb-n1 *password=two",
        password("one"),
        SECRET_PASSWORD,
        flags("speaker", frr_namespace="frr"),
    ),
    "frr-k8s: the host's name": frr_k8s(
        labelled("Node n1", "kubernetes.io/hostname", "other"), "frr *hostname=other"
    ),
    "frr-k8s: a source address": frr_k8s(
        SECOND_ADDRESS, "frr *=10.0.8.1", spec(PEER, sourceAddress="10.0.8.1")
    ),
    "frr-k8s: a peer's source": frr_k8s(
        spec(PEER, sourceAddress="10.0.8.1"), "frr *=10.0.8.1", SECOND_ADDRESS
    ),
    "frr-k8s: its state": frr_k8s(
        status("FRRNodeState n1", lastReloadResult="no such line"),
        "state n1 bgpServed=False *no such line",
    ),
}


@each_of(CHANGES)
@in_virtual_time
async def test_running_programs_reach_what_new_ones_would(change):
    await check(change)
