"""Every word of a speaker's logs, events, conditions, facts and gauges; see `transcript`."""

from ipaddress import ip_address
from types import SimpleNamespace

from tests.fakes.memory_hosts import GATEWAY, REQUEST
from tests.fakes.memory_platform import Rules
from tests.fakes.memory_router import ASN
from tests.programs.cluster import (
    AT_ONCE_S,
    FAILOVER_S,
    HOLD_S,
    ONE_SPEAKER,
    REMARK_S,
    REPORT_S,
    SPEAKERS,
    WARNING_S,
    in_virtual_time,
)
from tests.programs.dual_stack import DUAL_STACK, WITH_IPV6
from tests.programs.objects import (
    BFD,
    BGP,
    CORDON,
    FAILBACK,
    FRR_K8S,
    INVALID,
    IP,
    KEEPING,
    LAYER2,
    LOCAL,
    MAINTENANCE,
    NO_GOSSIP,
    NO_PROBES,
    PEER,
    PING,
    REPLY_VIA,
    ROUTES,
    SECOND_IP,
    SECRET_PASSWORD,
    SELECTED,
    SLOW_FAILOVER,
    STRANGER,
    TWO_ADDRESSES,
    WEB,
    annotated,
    assigned,
    condition,
    flags,
    joined,
    labelled,
    link,
    node,
    node_addresses,
    password,
    pods,
    spec,
    status,
)
from tests.programs.transcript import transcribed

from ferrolb.model import EXCLUDE_LABEL
from ferrolb.platform import clock
from ferrolb.platform.net import PROXY_METRICS_PORT, ForeignSocket
from ferrolb.protocols.arp_ndp import ASK_S, GONE_S, ArpPacket, encode_arp

SAMPLES_S = 2 * REPORT_S
"""One periodic check finds it, and the next sample of the facts reports it."""
DEATH_S = 16
"""The gossip declares a death within 8 s, and the report waits for up to 6 s more."""
ETH1 = link("n1", "eth1", "10.1.0.1/24") | link("n2", "eth1", "10.1.0.2/24")


@in_virtual_time
async def test_a_speakers_life():
    async with transcribed("life", ONE_SPEAKER, TWO_ADDRESSES) as story:
        await story.step("start")
        await story.step("another address", assigned(WEB, SECOND_IP))
        await story.step("unclear maintenance", annotated("Node n1", "maintenance", "soon" * 20))
        await story.step("maintenance", MAINTENANCE)
        await story.step("no endpoints", pods(), for_s=WARNING_S)
        await story.skip(pods("n1"), annotated("Node n1", "maintenance", None))
        await story.step("an invalid edit", spec(LAYER2, nodeSelectors=INVALID))
        await story.step(
            "a missing interface",
            spec(LAYER2, nodeSelectors=None, interfaces=["eth7"]),
            for_s=WARNING_S,
        )
        await story.skip(spec(LAYER2, interfaces=None))
        await story.cluster.stop("n1")
        story.cluster.start("n1")
        await story.step("restart")
        await story.step("the Service is deleted", {WEB: None})


@in_virtual_time
async def test_a_start_without_the_api_server():
    async with transcribed("late_api_server", ONE_SPEAKER) as story:
        story.cluster["n1"].api.cut()
        await story.step("every list is awaited")


@in_virtual_time
async def test_flags_that_need_the_gossip():
    given = flags(
        "speaker",
        cordon_is_maintenance=True,
        drops_dead_endpoints=True,
        ignores_exclude_label=True,
        lb_class="lan",
    )
    ours = spec(WEB, loadBalancerClass="lan") | labelled("Node n1", EXCLUDE_LABEL)
    async with transcribed("no_gossip", ONE_SPEAKER, NO_GOSSIP, KEEPING, given, ours) as story:
        assert (await story.step("start")).owners == ["n1"]


@in_virtual_time
async def test_each_move_is_logged_with_its_cause():
    preferring = [{"weight": 7, "preference": SELECTED[0]}]
    causes = {
        "excluded": (labelled("Node n1", EXCLUDE_LABEL), labelled("Node n1", EXCLUDE_LABEL, None)),
        "no network": (condition("n1", "NetworkUnavailable", "True"), node("n1")),
        "cordon": (CORDON, spec("Node n1", unschedulable=None)),
        "not selected": (spec(LAYER2, nodeSelectors=SELECTED), spec(LAYER2, nodeSelectors=None)),
        "not preferred": (
            spec(LAYER2, preferredNodeSelectors=preferring),
            spec(LAYER2, preferredNodeSelectors=None),
        ),
        "no local Pod": (LOCAL | pods("n2"), pods("n1", "n2")),
        "no carrier": (link("n1", "eth1", has_carrier=False), link("n1", "eth1", has_carrier=True)),
    }
    given = (NO_PROBES, FAILBACK, ETH1, spec(LAYER2, interfaces=["eth1"]), labelled("Node n2"))
    async with transcribed(
        "moves", SPEAKERS, *given, flags("speaker", cordon_is_maintenance=True)
    ) as story:
        await story.skip()
        for title, (patch, undo) in causes.items():
            for_s = REPORT_S + FAILOVER_S * (title == "no carrier")
            assert (await story.step(title, patch, for_s=for_s)).owners == ["n2"]
            await story.skip(undo, for_s=1)


@in_virtual_time
async def test_a_speaker_restarts_and_leaves_and_a_node_dies():
    staying = flags("speaker", cordon_is_maintenance=False)
    async with transcribed("absences", SPEAKERS, NO_PROBES, staying) as story:
        cluster = story.cluster
        await story.skip()
        await cluster.stop("n1")
        await story.step("the speaker stops", for_s=3 * REPORT_S)
        await story.step("its node is cordoned", CORDON)
        cluster.start("n1")
        await story.skip(spec("Node n1", unschedulable=None), for_s=SAMPLES_S)
        cluster.kill("n1")
        await story.step("it has returned, and is killed", for_s=1)
        cluster.unplug("n1")
        assert (await story.step("its node dies", for_s=DEATH_S)).owners == ["n2"]


@in_virtual_time
async def test_a_stand_in_keeps_the_status_of_a_service_on_two_nodes():
    spread = joined(
        TWO_ADDRESSES, annotated(WEB, "address-count", "2"), assigned(WEB, IP, SECOND_IP)
    )
    async with transcribed("two_addresses", SPEAKERS, NO_PROBES, spread) as story:
        cluster = story.cluster
        await story.skip()
        await cluster.stop("n1")
        await story.skip(for_s=3 * REPORT_S)
        for key in list(cluster.server.objects["servicel2statuses"]):
            cluster.server.remove("servicel2statuses", key)
        await story.step("deleted statuses return unchanged while a speaker is absent")
        cluster.start("n1")
        await story.skip()
        await story.step("maintenance", MAINTENANCE)


@in_virtual_time
async def test_another_host_has_the_address():
    ip = ip_address(IP)
    claim = ArpPacket(b"\xff" * 6, STRANGER, REQUEST, STRANGER, ip.packed, bytes(6), ip.packed)
    async with transcribed("conflicts", ONE_SPEAKER, TWO_ADDRESSES, NO_GOSSIP) as story:
        network = story.cluster.network
        await story.skip(for_s=WARNING_S)
        network.strangers[ip] = STRANGER
        network.carry("eth0", encode_arp(claim))
        await story.step("it claims an announced address", for_s=WARNING_S)
        del network.strangers[ip]
        await story.step("it is gone", for_s=GONE_S + ASK_S)
        network.strangers[ip_address(SECOND_IP)] = STRANGER
        await story.step("it has a new address first", assigned(WEB, SECOND_IP), for_s=WARNING_S)


@in_virtual_time
async def test_the_nodes_interfaces():
    async with transcribed("interfaces", ONE_SPEAKER, NO_PROBES) as story:
        host = story.cluster["n1"]
        await story.skip()
        host.rp_filter = 1
        await story.step(
            "a NIC without an address, and a VRF",
            link("n1", "eth2"),
            link("n1", "red", kind="vrf", is_noarp=True),
        )
        await story.step(
            "a named one",
            spec("L2Advertisement b", interfaces=["lan"]),
            link("n1", "lan"),
            link("n1", "other"),
        )
        await story.step("IPVS", link("n1", "kube-ipvs0", f"{IP}/32", is_noarp=True))
        await story.skip({"Links n1": {"kube-ipvs0": None}})
        await story.step("a leftover address", link("n1", "eth0", "10.0.9.1/16", f"{IP}/32"))
        await story.skip(node("n1"))
        host.refused_sockets = {"eth3"}
        await story.step("no socket", link("n1", "eth3", "10.3.0.1/24"), for_s=SAMPLES_S)
        await story.step(
            "two NICs on a segment",
            link("n1", "eth1", "10.0.8.1/16", segment="eth0"),
            for_s=WARNING_S,
        )
        await story.step(
            "renumbered", link("n1", "eth0", "10.0.7.1/16"), node_addresses("n1", "10.0.7.1")
        )


@in_virtual_time
async def test_a_node_that_does_not_serve():
    async with transcribed("not_serving", SPEAKERS) as story:
        await story.skip(for_s=SAMPLES_S)
        story.cluster["n1"].forwards = False
        assert (await story.step("forwarding is off", for_s=WARNING_S)).owners == ["n2"]


@in_virtual_time
async def test_a_proxy_that_does_not_start():
    async with transcribed("late_proxy", ONE_SPEAKER, NO_PROBES) as story:
        await story.skip()
        await story.cluster.stop("n1")
        story.cluster["n1"].has_healthy_proxy = False
        story.cluster.start("n1")
        await story.step("the speaker waits")
        await story.step("it gives up after a minute", for_s=60 + REPORT_S)


@in_virtual_time
async def test_bgp_sessions_and_routes():
    attributes = joined(
        spec(ROUTES, communities=["1:2"], peers=["r"]),
        annotated(ROUTES, "med", "7"),
        annotated(ROUTES, "as-path-prepend", "1"),
    )
    ipv4_only = link("n1", "eth0", has_link_local=False)
    async with transcribed("bgp", ONE_SPEAKER, {LAYER2: None}, NO_PROBES, ipv4_only) as story:
        await story.skip()
        await story.step(
            "a peer", {PEER: BGP[PEER]}, attributes, spec(PEER, dualStackAddressFamily=True)
        )
        await story.step("IPv6 without a next hop", DUAL_STACK, for_s=WARNING_S)
        await story.step("a next hop", WITH_IPV6, link("n1", "eth0", has_link_local=True))
        story.ask_bgp_status("n1")
        await story.step("no local Pod", LOCAL, pods("n2"))
        await story.step(
            "a terminating Pod in maintenance", pods("n1", "n2", terminating=["n1"]), MAINTENANCE
        )
        await story.skip(
            pods("n1"), spec(ROUTES, peers=None), annotated("Node n1", "maintenance", None)
        )
        renamed = {PEER: None, "BGPPeer s": story.cluster.described_with({})[PEER]}
        await story.step("the peer is renamed", renamed, for_s=HOLD_S + REPORT_S)
        await story.step("the Service is deleted", {WEB: None})
        await story.step("the peer is deleted", {"BGPPeer s": None}, for_s=HOLD_S + REPORT_S)


@in_virtual_time
async def test_bgp_failures():
    async with transcribed(
        "bgp_failures", ONE_SPEAKER, BGP, NO_PROBES, SECRET_PASSWORD, password("word\n")
    ) as story:
        cluster = story.cluster
        await story.skip()
        cluster.router.refuse("n1")
        cluster["n1"].foreign_sockets = {ForeignSocket(179, None), ForeignSocket(40000, GATEWAY)}
        await story.step("the router talks to another program", for_s=WARNING_S)
        story.ask_bgp_status("n1")
        cluster.router.refused.clear()
        await story.step("a wrong AS", spec(PEER, peerASN=ASN + 1))
        cluster.router.has_graceful_restart = False
        await story.step(
            "no graceful restart",
            spec(PEER, peerASN=ASN, enableGracefulRestart=True),
            for_s=REMARK_S,
        )
        cluster.router.has_graceful_restart = True
        await story.step("a missing interface", spec(PEER, peerAddress=None, interface="eth1"))
        await story.step("no carrier", link("n1", "eth1", has_carrier=False))
        await story.skip(link("n1", "eth1", has_carrier=True))
        await cluster.stop("n1")
        cluster["n1"].ports.add(1179)
        cluster.change(flags("speaker", bgp_type="frr", bgp_listen_port=1179))
        cluster.start("n1")
        await story.step("a restart in the mode frr, with a port that is taken", for_s=WARNING_S)
        story.ask_bgp_status("n1")


@in_virtual_time
async def test_bfd():
    async with transcribed("bfd", ONE_SPEAKER, BGP, NO_PROBES) as story:
        await story.skip()
        await story.step("a profile", BFD)
        story.ask_bgp_status("n1")
        bfd = story.cluster["n1"].bfd
        bfd.report("AdminDown")
        await story.step("the router shuts it down")
        for _ in range(2):
            bfd.time_out()
            await story.skip(for_s=WARNING_S)
        bfd.report("Up")
        await story.skip()
        bfd.time_out()
        await story.step("the third failure", for_s=WARNING_S)
        bfd.report("Down")
        await story.step("it stays down", for_s=REMARK_S)
        bfd.report("Down", peer_lost_echo_at=clock.now())
        await story.step("for lack of echoes")
        bfd.dies.set()
        await story.step("its process dies", for_s=SAMPLES_S)


@in_virtual_time
async def test_frr_k8s():
    state = "FRRNodeState n1"
    async with transcribed("frr_k8s", ONE_SPEAKER, FRR_K8S, NO_PROBES, pods()) as story:
        await story.skip()
        await story.step("a route", pods("n1"))
        story.ask_bgp_status("n1")
        await story.step(
            "a source address that the node lacks", spec(PEER, sourceAddress="10.0.8.1")
        )
        await story.step(
            "a conflict", status(state, lastConversionResult="failed: two ASNs"), for_s=WARNING_S
        )
        await story.step("it is resolved", {state: None})
        await story.step("raw configuration", {"ConfigMap bgpextras": {"data": {"extras": "log"}}})


def _refuse(*_):
    raise OSError("no such table")


@in_virtual_time
async def test_kept_connections(monkeypatch):
    async with transcribed("connections", SPEAKERS, KEEPING, NO_PROBES) as story:
        cluster = story.cluster
        await story.skip()
        cluster["n1"].connections[IP] = 3
        monkeypatch.setattr(Rules, "has_seen_traffic", True)
        await story.step("an address with connections moves", MAINTENANCE, for_s=SAMPLES_S)
        cluster["n1"].rules.clear()
        await story.step("the rules are flushed")
        cluster["n1"].drops_tunnel = True
        await story.step("a firewall blocks the tunnel", for_s=30)
        cluster["n1"].drops_tunnel = False
        await story.step("it passes again", for_s=10)
        await story.step(
            "Cilium's proxy", link("n2", "cilium_host", is_noarp=True), for_s=SAMPLES_S
        )
        cluster["n2"].ports.add(PROXY_METRICS_PORT)
        await story.step("kube-proxy beside Cilium", for_s=SAMPLES_S)
        monkeypatch.setattr(Rules, "write", _refuse)
        cluster["n1"].rules.pop("connections")
        await story.step("the kernel refuses")


@in_virtual_time
async def test_replies_and_ping(monkeypatch):
    async with transcribed("replies", ONE_SPEAKER, NO_PROBES) as story:
        cluster = story.cluster
        await story.skip()
        await story.step("both annotations", PING, REPLY_VIA)
        cluster["n1"].rules.clear()
        await story.step("the rules are flushed")
        diversion = SimpleNamespace(priority=100, table=7)
        monkeypatch.setattr(Rules, "read_diversion", lambda *_: diversion)
        await story.step("another program's rule comes first", for_s=SAMPLES_S)
        cluster.network.strangers.clear()
        await story.step("a silent router", for_s=SAMPLES_S)
        monkeypatch.setattr(Rules, "read_taken_numbers", lambda _: set(range(256)))
        await story.step("other programs use all marks", for_s=SAMPLES_S)
        await story.step(
            "a router in no subnet", annotated(LAYER2, "reply-via", "10.5.0.1/24"), for_s=WARNING_S
        )
        await story.step("IPv6 on a node without it", DUAL_STACK)
        await story.step(
            "OVN and eBPF",
            link("n1", "ovn-k8s-mp0", is_noarp=True),
            link("n1", "bpfin.cali", is_noarp=True),
        )


@in_virtual_time
async def test_a_kernel_without_nftables(monkeypatch):
    async with transcribed("no_nftables", ONE_SPEAKER, NO_PROBES) as story:
        await story.skip()
        await story.cluster.stop("n1")
        monkeypatch.setattr(Rules, "write", _refuse)
        story.cluster.start("n1")
        assert (await story.step("start", KEEPING, PING, REPLY_VIA)).owners == ["n1"]


@in_virtual_time
async def test_speakers_that_start_apart():
    async with transcribed(
        "partition", SPEAKERS, SLOW_FAILOVER, flags("gossip", secret=b"word")
    ) as story:
        story.cluster["n1"].drops_gossip = True
        await story.skip(for_s=1)
        assert (await story.step("both announce", for_s=WARNING_S)).owners == ["n1", "n2"]
        story.cluster["n1"].drops_gossip = False
        assert (await story.step("they meet", labelled("Node n1"), for_s=WARNING_S)).owners == [
            "n1"
        ]


@in_virtual_time
async def test_a_new_node_on_probation():
    async with transcribed("probation", ("n2", "n3"), node("n3")) as story:
        await story.skip()
        story.cluster["n1"].passes_probes = False
        story.cluster.start("n1")
        sight = await story.step("probes through it fail", node("n1"), for_s=SAMPLES_S)
        assert sight.owners == ["n2"]
        story.cluster["n1"].passes_probes = True
        sight = await story.step("they pass", for_s=WARNING_S)
        assert sight.owners == ["n1"]
        for field in ("node=n1", "pool=p", "passes=True"):
            assert f"fact * probes.{field}" in sight


@in_virtual_time
async def test_a_short_silence():
    async with transcribed(
        "short_silence",
        SPEAKERS,
        NO_PROBES,
        annotated(LAYER2, "failback", "never"),
        annotated(LAYER2, "placement", "spread"),
        flags("gossip", failover_time_s=0.3),  # so short that the gossip notices nothing
    ) as story:
        await story.skip()
        [owner] = (await story.cluster.after(0)).owners
        story.cluster[owner].is_cut = True
        await story.step("the owner is silent", for_s=0.45)
        story.cluster[owner].is_cut = False
        await story.step("it is back")


@in_virtual_time
async def test_metadata_that_is_too_long_for_metallbs_profile():
    names = ["eth0", *(f"long-name-{number}" for number in range(36))]
    async with transcribed("long_metadata", ONE_SPEAKER, SLOW_FAILOVER) as story:
        await story.skip()
        await story.step("36 missing interfaces", spec(LAYER2, interfaces=names), for_s=AT_ONCE_S)
