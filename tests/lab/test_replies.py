"""`reply-via` and `answer-ping`, behind a router that drops replies on the wrong interface.

The lab's Pods listen in their node's own namespace, like host-network Pods. `tests/nodes` has
ordinary ones.
"""

import subprocess
import sys
from contextlib import contextmanager

import pytest
from tests.support.checking import ask
from tests.support.cluster import pool, wait_until
from tests.support.examples import Reader, blocks
from tests.support.lab_cluster import lab_options
from tests.support.lab_router import HAS_ROUTER, ROUTER
from tests.support.repetitions import IS_LONG
from tests.support.routing import bgp_ad, peer_object
from tests.support.second_network import (
    BOTH,
    PUBLIC,
    ROUTERS,
    SecondNetwork,
    addresses,
    annotated,
    named,
    service_at,
)

from ferrolb.decisions.config import ANSWER_PING, REPLY_VIA
from ferrolb.sandbox.lab import Lab
from ferrolb.sandbox.lab.second_network import add_network, add_second_network

long = pytest.mark.skipif(not IS_LONG, reason="`make test-replies` runs it")

RECIPES = "docs/recipes/layer2.md"
LOCAL, REMOTE = addresses(110), addresses(111)
IPS = (*LOCAL, *REMOTE)
NODES = ("n1", "n2")

FOREIGN_MARKS = """nft -f - <<END
table inet other {
  chain early { type filter hook prerouting priority -160
    ct state new iifname eth1 ct mark set 0x100
    ct direction reply ct mark & 0x100 != 0 meta mark set 0x200
  }
  chain late { type filter hook forward priority 0
    oifname eth1 meta mark != 0x20f drop
    oifname eth1 ct mark != 0x10f drop
  }
}
END"""


@contextmanager
def running(folder, **options):
    with Lab.up(lab_options(name="replies", root=folder, nodes=2, **options)) as lab:
        up = SecondNetwork(folder=folder, kubeconfig=lab.kubeconfig, lab=lab)
        add_second_network(lab)
        for node in NODES:
            lab.add_pod(f"web-{node}", node, labels={"app": "web", "at": node})
        up.apply(
            PUBLIC,
            service_at("local", LOCAL, externalTrafficPolicy="Local"),
            service_at("remote", REMOTE, selector={"at": "n2"}),
        )
        up.wait_members()
        yield up


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    with running(tmp_path_factory.mktemp("lab"), keeps_connections=True) as up:
        yield up


@pytest.fixture
def site(plain):
    plain.advertise(BOTH)
    plain.wait_reached(IPS)
    plain.wait_at("n1", IPS)
    plain.wait_pinged(IPS)
    return plain


def wait_told(site, *words):
    def is_told():
        text = ask("explain", "service", "local", "-ojson", f"--kubeconfig={site.kubeconfig}").text
        return all(word in text for word in words)

    wait_until(f"explain says {words}", is_told)


def restart(site, node):
    site.lab.fault("restart", node)
    argv = ["curl", "-sf", "http://127.0.0.1:17472/readyz"]
    wait_until(f"{node} is ready", lambda: site.lab.exec(node, argv).returncode == 0)


def test_the_recipe_leaves_main_table_and_sysctls_alone(plain):
    settings = "ip route; ip -6 route; sysctl net.ipv4.conf"
    wait_until("the tunnel is up", lambda: "mtu lock" in plain.on("n1", "ip -6 route"))
    before = plain.on("n1", settings)
    assert not plain.rules("n1")
    instead = {"ferrolb explain": f"{sys.executable} -m ferrolb explain"}
    Reader(plain, plain.lab, instead).follow_section(RECIPES, "Serve a second network")
    assert plain.on("n1", settings) == before


def test_clients_in_the_subnet_and_nodes_are_answered_without_the_router(site):
    for host in ("rogue", *NODES):
        site.wait_reached(IPS, host)
        site.wait_pinged(IPS, host)


def test_a_maintenance_breaks_none_of_50_connections(site):
    rules = "nft list table ip ferrolb; nft list table ip6 ferrolb"
    for ip in LOCAL:
        wait_until("n2 knows the carrier", lambda ip=ip: site.on("n2", rules).count(ip) > 1)
    with site.unbroken(LOCAL, 50):
        site.maintain_n1(LOCAL)


def test_a_misspelt_value_changes_nothing_and_the_rules_go_with_the_annotations(site):
    before = site.rules("n1")
    site.advertise({REPLY_VIA: "203.0.113.l/24", ANSWER_PING: "ture"})
    wait_told(site, "is no IP address", "neither true nor false")
    site.wait_pinged(IPS)
    assert site.rules("n1") == before
    site.advertise({})
    wait_until("the rules go", lambda: not any(map(site.rules, NODES)))
    assert not site.reached(IPS)


def test_the_rules_go_with_a_deleted_advertisement(site):
    assert site.rules("n1")
    site.kubectl("delete", "l2advertisements", "--all", "-n=metallb-system")
    wait_until("the rules go", lambda: not any(map(site.rules, NODES)))


@pytest.mark.parametrize(
    "damage",
    [
        "ip rule delete priority 747; ip -6 rule delete priority 747",
        *(
            pytest.param(damage, marks=long)
            for damage in (
                "ip route flush table 747000; ip -6 route flush table 747000",
                "ip route replace default via 203.0.113.9 table 747000",
                "nft 'delete table ip ferrolb-replies; flush table ip6 ferrolb-ping'",
                "nft flush set ip ferrolb-replies addresses0",
                "sysctl net.ipv6.conf.eth1.keep_addr_on_down=1; "
                "ip link set eth1 down; ip link set eth1 up",
            )
        ),
    ],
)
def test_rules_come_back(site, damage):
    before = site.rules("n1")
    site.on("n1", damage)
    wait_until("the rules are back", lambda: site.rules("n1") == before)
    site.wait_at("n1", IPS)
    site.wait_pinged(IPS)


@contextmanager
def changed(site, host, script, undo):
    site.on(host, script)
    try:
        yield
    finally:
        site.on(host, undo)


def in_both_families(command):
    return f"ip -4 {command}; ip -6 {command}"


def foreign_chains(rules):
    """Return the commands that add and delete prerouting rules, given by their priorities."""
    chains = "".join(
        f"chain c{abs(at)} {{ type filter hook prerouting priority {at}; {rule}; }};"
        for at, rule in rules.items()
    )
    return f"nft 'table inet other {{ {chains} }}'", "nft delete table inet other"


STRICT_MARKS = "sysctl net.ipv4.conf.all.src_valid_mark={0} net.ipv4.conf.eth0.rp_filter={0}"
RESTORE = "meta mark set ct mark"
SETTINGS = {
    "src_valid_mark": (STRICT_MARKS.format(1), STRICT_MARKS.format(0)),
    "marks restored": foreign_chains({-150: RESTORE, 0: f"ct state established {RESTORE}"}),
    "marks overwritten": foreign_chains({0: "ct direction reply meta mark set 0x100"}),
    "reverse path in a firewall": foreign_chains(
        {-150: RESTORE, 10: "iifname eth0 meta l4proto tcp fib saddr . mark . iif oif missing drop"}
    ),
}


@pytest.mark.parametrize("name", SETTINGS)
def test_clients_are_answered_beside_the_settings_of_other_programs(site, name):
    with changed(site, "n1", *SETTINGS[name]):
        site.wait_reached(IPS)
        site.wait_reached(IPS, "rogue")


def test_a_saved_rule_set_loads_without_the_interface(site):
    site.on(
        "n1", "for ip in ip ip6; do nft list table $ip ferrolb-replies; done | unshare -n nft -f -"
    )


@long
def test_other_bits_of_the_marks_stay(site):
    site.on("n1", FOREIGN_MARKS)
    site.wait_reached(REMOTE)
    site.on("n1", "nft delete table inet other")


@long
def test_a_node_that_is_no_longer_selected_has_rules_until_its_connections_end(site):
    with site.unbroken(IPS):
        site.advertise(BOTH, nodeSelectors=[named("n2")])
        site.wait_at("n2", IPS)
        restart(site, "n1")
    site.on("n1", "conntrack -F")  # earlier tests have left half-open connections
    wait_until("the rules go", lambda: not site.rules("n1"))


@long
def test_two_routers_keep_their_tables_through_a_restart_also_on_a_card_without_address(site):
    ips = ("192.0.2.100", "2001:db8::100")
    add_network(site.lab, "eth2", ipv4="192.0.2", ipv6="2001:db8", is_numbered=False)
    site.apply(pool("other", f"{ips[0]}/32", f"{ips[1]}/128"), service_at("other", ips))
    site.advertise(BOTH | {REPLY_VIA: "192.0.2.1/24, 2001:db8::1/64"}, name="other", card="eth2")
    for host in ("client", "rogue"):
        site.wait_reached((*ips, *IPS), host)
        site.wait_pinged(ips, host)
    before = site.rules("n1")
    with site.unbroken((*ips, *IPS)):
        site.lab.fault("stop", "n1")
        assert site.rules("n1") == before
        site.lab.heal("stop", "n1")
        site.wait_members()
        restart(site, "n1")
    assert site.rules("n1") == before
    site.kubectl("delete", "service", "other")
    site.kubectl("delete", "l2advertisement", "other", "-n=metallb-system")
    wait_until("its rules go", lambda: "addresses1" not in site.on("n1", "nft list ruleset"))


@long
@pytest.mark.parametrize("ip", addresses(112))
def test_a_running_ping_is_answered_only_while_the_address_is_announced(site, ip):
    site.advertise({REPLY_VIA: ROUTERS})
    site.apply(service_at("pinged", addresses(112)))
    site.wait_reached([ip])
    argv = site.lab.enter_argv("client", ["ping", "-nO", "-i0.2", "-w60", ip])
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as ping:

        def wait_for(words):
            for _ in range(5):
                assert any(words in line for line in ping.stdout), words

        wait_for("no answer yet")
        site.advertise(BOTH)
        wait_for(f"bytes from {ip}")
        site.apply(service_at("pinged", addresses(112), selector={"app": "none"}))
        wait_for("no answer yet")
    assert not site.pinged(addresses(120))


@long
@pytest.mark.skipif(not HAS_ROUTER, reason="needs frr, and root")
def test_an_address_of_bgp_answers_ping(site):
    ips = ("198.18.0.1", "fd00:200::1")
    site.start_router()
    for name, router in {"four": ROUTER, "six": "fd00:99::2"}.items():
        site.apply(peer_object(name, router, myASN=64513, peerASN=64512))
    routed = bgp_ad(ipAddressPools=["routed"])
    site.apply(pool("routed", f"{ips[0]}/32", f"{ips[1]}/128"), routed, service_at("routed", ips))
    site.wait_reached(ips, "router")
    assert not site.pinged(ips, "router")
    site.apply(annotated(routed, {ANSWER_PING: "true"}))
    site.wait_pinged(ips, "router")
    site.kubectl("delete", "service", "routed")


@long
def test_strict_rp_filter_is_named_and_its_remedy_works(site):
    site.on("n1", "sysctl net.ipv4.conf.eth1.rp_filter=1")
    wait_told(site, "strictRPFilter")
    site.on("n1", "sysctl net.ipv4.conf.eth1.rp_filter=2")
    site.wait_reached(IPS)


@contextmanager
def imitating(site, interface):
    """Give n1 the interface by which a speaker recognizes another service proxy."""
    site.on("n1", f"ip link add {interface} type bridge")
    try:
        yield
    finally:
        site.on("n1", f"ip link delete {interface}")


def test_ovn_kubernetes_hinders_neither_annotation_on_a_second_card(site):
    """`tests/ovn` has a real OVN."""

    def is_recognized():
        state = site.get("configurationstate", "speaker-n1", "-n=metallb-system")
        return "br-ex" in str(state["status"])

    with imitating(site, "ovn-k8s-mp0"):
        wait_until("the speaker recognizes OVN", is_recognized)
        site.wait_reached(IPS)
        site.wait_pinged(IPS)


@long
def test_a_proxy_that_bypasses_netfilter_gets_a_finding_and_no_rules(site):
    with imitating(site, "bpfin.cali"):
        wait_told(site, "repliesNotRouted", "pingNotAnswered", "eBPF")
        wait_until("the rules go", lambda: not site.rules("n1"))
        site.advertise({})
        wait_told(site, "the speakers cannot, because an eBPF proxy")


@long
def test_a_refused_router_is_named_and_hinders_no_other(site):
    site.advertise({REPLY_VIA: "203.0.113.1/24, 2001:db8:1::11/64"})
    wait_told(site, "for the route via 2001:db8:1::11 on eth1")
    site.wait_reached(LOCAL[:1])


@long
def test_a_vpn_keeps_its_mark_and_its_rule_is_named_if_it_comes_first(site):
    rule = "not fwmark 0xca6f table 51823"
    site.on("n1", in_both_families("route replace default dev eth0 table 51823"))
    for priority in (40000, 700):
        commands = (
            in_both_families(f"rule {verb} {rule} priority {priority}") for verb in ("add", "del")
        )
        with changed(site, "n1", *commands):
            tunnel = "ip route get 198.51.100.2 mark 0xca6f || true"
            wait_until(
                "the mark is free", lambda tunnel=tunnel: "eth1" not in site.on("n1", tunnel)
            )
            if priority == 700:
                wait_told(site, "IPv4 routing rule with priority 700", "IPv6 routing", "51823")
            else:
                site.wait_reached(IPS)
    site.advertise({})
    wait_until("the rules go", lambda: not site.rules("n1"))


@long
@pytest.mark.parametrize(
    ("client", "router", "url"),
    [("198.19.0.1", "203.0.113.2", REMOTE[0]), ("fd00:52::1", "2001:db8:1::2", f"[{REMOTE[1]}]")],
)
def test_a_static_route_on_the_same_network_stays_in_force(site, client, router, url):
    site.on("rogue", f"ip address add {client} dev lo")
    argv = ["curl", "-sfg", "-m1", "--interface", client, f"http://{url}"]
    with changed(site, "n1", f"ip route add {client} via {router}", f"ip route del {client}"):
        wait_until("it is answered", lambda: site.lab.exec("rogue", argv).returncode == 0)
    wait_until("no trace is left", lambda: client not in str(site.rules("n1")))


@long
def test_a_silent_router_is_named_and_gets_no_replies_until_it_answers(site):
    routers = ("203.0.113.254", "2001:db8:1::254")
    site.advertise({REPLY_VIA: f"{routers[0]}/24, {routers[1]}/64"})
    wait_told(site, *(f"the router {ip} does not answer" for ip in routers))
    wait_until("it has no route", lambda: "default" not in str(site.rules("n1")))
    site.wait_reached(IPS, "rogue")
    for ip in routers:
        site.on("router", f"ip address add {ip} dev eth1")
    site.wait_reached(IPS)


@long
def test_the_next_speaker_or_the_manual_removes_what_a_speaker_has_left(site):
    for node in NODES:
        site.lab.fault("kill", node)
    site.advertise({})
    assert all(map(site.rules, NODES))
    (script,) = (one.text for one in blocks(RECIPES) if one.heading == "Remove the rules")
    site.on("n2", script)
    assert not site.rules("n2")
    for node in NODES:
        site.lab.heal("kill", node)
    wait_until("the rules go", lambda: not site.rules("n1"))


@long
def test_without_the_capability_there_are_findings_and_no_rules(tmp_path):
    with running(tmp_path) as site:
        site.advertise({})
        wait_told(site, "asymmetricReplies")
        for family, router in (("-4", "203.0.113.1"), ("-6", "2001:db8:1::1")):
            site.on("n1", f"ip {family} route add default via {router} table 9")
            site.on("n1", f"ip {family} rule add fwmark 1 table 9")
        wait_told(site, '"findings": []')
        site.advertise(BOTH)
        wait_told(site, "repliesNotRouted", "pingNotAnswered", "speaker.netAdmin")
        site.wait_reached(IPS, "rogue")
        assert not site.rules("n1")
