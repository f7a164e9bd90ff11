"""What outlasts a mistake and a restart, what does not, and what the Secret holds."""

import base64
import gzip
import json
import random
from dataclasses import fields, replace

import pytest
from tests.support.announcing import match
from tests.support.last_valid import NODES, Cluster, Speaker, key_of, made, state_with

from ferrolb.decisions.config import MAX_CONDITION_CHARS
from ferrolb.decisions.last_valid import (
    EarlierVersion,
    Saved,
    earlier_condition,
    pack,
    read_earlier_versions,
    unpack,
)
from ferrolb.model import ObjectRef

WEB, DNS = "10.0.0.1", "10.1.0.53"
MAIN = made("IPAddressPool", "main", addresses=["10.0.0.0/24"])
SMALL = made("IPAddressPool", "small", addresses=[f"{DNS}/32"])
KEY = made("Secret", "key") | {"type": "kubernetes.io/basic-auth", "data": {"password": "Z2VoZWlt"}}
DATA = "versions.json.gz"


def peer(name="router", **spec):
    return made("BGPPeer", name, **{"myASN": 1, "peerASN": 2, "peerAddress": "10.9.0.1"} | spec)


def told(name="all", **spec):
    return made("BGPAdvertisement", name, **spec)


def prefixes(cluster):
    return {str(fact[3].prefix) for fact in cluster.seen(WEB, DNS) if fact[1] == "route"}


def stored(cluster):
    return gzip.decompress(base64.b64decode(cluster.secret["data"][DATA])).decode()


def test_a_new_range_that_does_not_fit_gets_an_error_and_no_route():
    cluster = Cluster(MAIN, peer(), told(aggregationLength=24))
    cluster.apply(SMALL)
    assert prefixes(cluster) == {"10.0.0.0/24"}
    assert "pool small gets no route" in cluster.speakers[0].errors[0].text
    assert cluster.speakers[0].earlier() == []


def test_a_range_that_a_new_length_does_not_fit_keeps_its_route():
    cluster = Cluster(MAIN, SMALL, peer(), told())
    cluster.apply(told(aggregationLength=24))
    cluster.restart()
    assert prefixes(cluster) == {"10.0.0.0/24", f"{DNS}/32"}


def test_a_label_that_brings_a_second_preference_to_a_pool_changes_no_route():
    older = told("a", localPref=1, ipAddressPools=["small"], ipAddressPoolSelectors=[match(x="y")])
    cluster = Cluster(MAIN, SMALL, peer(), older, told("b", localPref=2, ipAddressPools=["main"]))
    before = cluster.seen(WEB, DNS)
    cluster.apply(made("IPAddressPool", "main", labels={"x": "y"}, **MAIN["spec"]))
    assert cluster.seen(WEB, DNS) == before
    cluster.restart()
    assert cluster.seen(WEB, DNS) == before
    assert [error.object.name for error in cluster.speakers[0].errors] == ["a"]


def test_a_renamed_peer_has_its_routes_at_each_step():
    cluster = Cluster(MAIN, peer(), told(peers=["router"]))
    for step in (peer("rack"), told(peers=["rack"]), key_of(peer())):
        cluster.apply(step)
        assert prefixes(cluster) == {f"{WEB}/32"}
        assert [(len(one.bgp.peers), one.errors) for one in cluster.speakers] == [(1, ())] * 2


def test_an_object_that_was_created_again_inherits_nothing():
    cluster = Cluster(MAIN, peer(), told())
    cluster.apply(key_of(told()), told(communities=["1.2"]))
    assert cluster.unsaved() == {"all"}
    cluster.restart()
    assert prefixes(cluster) == set()


@pytest.mark.parametrize(
    ("spec", "loss"),
    [
        ({"password": "geheim"}, peer(holdTime="1s")),
        ({"passwordSecret": {"name": "key"}}, key_of(KEY)),
    ],
)
def test_a_lost_password_is_reported_and_no_session_starts_without_it(spec, loss):
    cluster = Cluster(KEY, peer(**spec))
    before = cluster.seen()
    cluster.apply(loss)
    assert (cluster.seen(), cluster.unsaved()) == (before, {"router"})
    assert "geheim" not in stored(cluster) + str(cluster.speakers[0].state())
    cluster.restart()
    assert cluster.seen() == set()


def test_a_version_is_held_only_until_the_speakers_accept_the_newer_one():
    cluster = Cluster(peer())
    cluster.apply(peer(passwordSecret={"name": "key"}))
    cluster.apply(KEY)
    cluster.apply(key_of(KEY))
    cluster.restart()
    assert cluster.seen() == set()


def test_a_speaker_cannot_put_a_version_into_the_secret():
    cluster = Cluster(peer())
    cluster.apply(peer(holdTime="1s"))
    (real,) = cluster.speakers[0].earlier()
    forged = replace(real, version=real.version | {"spec": peer(peerAddress="10.6.6.6")["spec"]})
    cluster.save({"n1": state_with(earlier_condition([forged]))})
    assert "10.9.0.1" in stored(cluster)
    assert "10.6.6.6" not in stored(cluster)


TYPO = told(communities=["1.2"])
NARROW = told(ipAddressPools=["main"])
ALIAS = made("Community", "c", communities=[{"name": "edge", "value": "1:2"}])


def layer2(**spec):
    return made("L2Advertisement", "l2", **spec)


@pytest.mark.parametrize("is_secret_late", [False, True])
@pytest.mark.parametrize(
    ("valid", "invalid"),
    [
        ([NARROW], TYPO),
        ([key_of(told()), NARROW], TYPO),
        ([told(annotations={"ferrolb.io/med": "7"})], TYPO),
        ([told(ipAddressPools=["main"], communities=["edge"])], key_of(ALIAS)),
        ([peer(peerAddress="10.9.0.2")], peer(holdTime="1s")),
        ([layer2(ipAddressPools=["main"])], layer2(nodeSelectors="typo")),
        (
            [layer2(annotations={"ferrolb.io/failback": "1m"})],
            layer2(annotations={"ferrolb.io/failback": "typo"}),
        ),
    ],
)
def test_speakers_that_missed_the_last_valid_edit_follow_it(valid, invalid, is_secret_late):
    cluster, witness = (
        Cluster(MAIN, SMALL, ALIAS, peer(), told(localPref=1), layer2()) for _ in range(2)
    )
    cluster.apply(told())  # a later generation than that of an object that is created again
    witness.apply(told(), *valid)
    assert cluster.seen(WEB, DNS) != witness.seen(WEB, DNS)
    secret = cluster.secret
    cluster.apply(*valid, missed_by=NODES)
    if is_secret_late:
        cluster.secret = secret
    cluster.apply(invalid)
    cluster.apply()
    assert cluster.seen(WEB, DNS) == witness.seen(WEB, DNS)
    cluster.restart()
    assert cluster.seen(WEB, DNS) == witness.seen(WEB, DNS)


def test_no_restart_brings_back_a_route_whose_withdrawal_the_controller_missed():
    cluster = Cluster(MAIN, SMALL, peer(), told())
    for edit in (NARROW, TYPO):
        cluster.apply(edit, missed_by=["controller"])
    assert (prefixes(cluster), cluster.unsaved()) == ({f"{WEB}/32"}, {"all"})
    for _ in range(2):
        cluster.speakers = [Speaker(node, cluster) for node in NODES]
        cluster.apply(missed_by=["controller"])
        assert prefixes(cluster) == set()
    cluster.apply()
    cluster.restart()
    assert prefixes(cluster) == set()
    for edit in (NARROW, TYPO):
        cluster.apply(edit)
    cluster.restart()
    assert prefixes(cluster) == {f"{WEB}/32"}


@pytest.mark.parametrize("missed_by", [(), ["controller"], ["controller", *NODES]])
@pytest.mark.parametrize("edits", [[told(communities=["1.1"])], [told(), NARROW]])
def test_routes_outlast_a_gap_in_generations_that_changed_nothing_valid(edits, missed_by):
    cluster = Cluster(MAIN, SMALL, peer(), NARROW)
    for edit in (*edits, TYPO):
        cluster.apply(edit, missed_by=missed_by)
    cluster.apply()
    cluster.restart()
    assert prefixes(cluster) == {f"{WEB}/32"}


def test_of_two_conflicting_edits_the_first_stays_although_the_controller_saved_the_other():
    cluster = Cluster(peer(), peer("other", peerAddress="10.9.0.2"))
    cluster.apply(peer("other", peerAddress="10.9.0.3"), missed_by=["controller"])
    before = cluster.seen()
    cluster.apply(peer(peerAddress="10.9.0.3", holdTime="9s"))
    cluster.apply()
    assert cluster.seen() == before


def test_a_saved_peer_that_frr_rejects_displaces_no_session():
    cluster = Cluster(peer(), peer("other", peerAddress="10.9.0.2"), is_frr=True)
    before = cluster.seen()
    for edit in (peer(myASN=5), peer(holdTime="1s")):
        cluster.apply(edit)
        cluster.apply()
        assert cluster.speakers[0].errors
        assert cluster.seen() == before
    cluster.restart()
    cluster.apply()
    assert cluster.seen() == before


@pytest.mark.parametrize("revisions", [{}, {"revisions": {"00006": ["odd"]}}])
def test_a_secret_without_revisions_restores_but_replaces_nothing(revisions):
    cluster = Cluster(MAIN, SMALL, peer(), told())
    content = {key: json.loads(stored(cluster))[key] for key in ("versions", "held")} | revisions
    packed = gzip.compress(json.dumps(content).encode())
    cluster.secret = {"data": {DATA: base64.b64encode(packed).decode()}}
    for edit in (NARROW, TYPO):
        cluster.apply(edit, missed_by=["controller"])
    assert prefixes(cluster) == {f"{WEB}/32"}
    cluster.restart()
    assert f"{WEB}/32" in prefixes(cluster)


def test_every_parsed_field_is_restored():
    own = {"ferrolb.io/my-asn-from-label": "asn", "ferrolb.io/source-address-from": "10.8.0.0/24"}
    one = [match(rack="1"), {"matchExpressions": [{"key": "a", "operator": "Exists"}]}]
    selecting = {"ipAddressPools": ["p"], "ipAddressPoolSelectors": one, "nodeSelectors": one}
    switches = ("enableGracefulRestart", "ebgpMultiHop", "dualStackAddressFamily", "disableMP")
    numbers = (
        "receiveInterval",
        "transmitInterval",
        "detectMultiplier",
        "echoInterval",
        "minimumTtl",
    )
    allocation = {
        "priority": 3,
        "namespaces": ["a"],
        "namespaceSelectors": one,
        "serviceSelectors": one,
    }
    rules = {"ferrolb.io/exclude": "10.0.0.1", "ferrolb.io/reuse-after": "1h"}
    placing = {
        "ferrolb.io/failback": "1m",
        "ferrolb.io/placement": "spread",
        "ferrolb.io/nodes": "in-subnet",
        "ferrolb.io/reply-via": "192.0.2.1/24, 2001:db8::1/64",
        "ferrolb.io/answer-ping": "true",
    }
    path = {
        "ferrolb.io/med": "0",
        "ferrolb.io/as-path-prepend": "2",
        "ferrolb.io/answer-ping": "true",
    }
    cluster = Cluster(
        KEY,
        made(
            "IPAddressPool",
            "p",
            annotations=rules,
            addresses=["10.0.0.0/24"],
            autoAssign=False,
            avoidBuggyIPs=True,
            serviceAllocation=allocation,
        ),
        made("AddressPool", "old", addresses=["10.2.0.1 - 10.2.0.9"], protocol="bgp"),
        made("Community", "c", communities=[{"name": "edge", "value": "large:1:2:3"}]),
        made("BFDProfile", "fast", echoMode=True, passiveMode=True, **dict.fromkeys(numbers, 20)),
        made(
            "L2Advertisement",
            "l",
            annotations=placing,
            interfaces=["eth0"],
            serviceSelectors=one,
            preferredNodeSelectors=[{"weight": 4, "preference": one[0]}],
            **selecting,
        ),
        told("a", annotations=path, aggregationLength=24, aggregationLengthV6=64, **selecting),
        told(
            "b",
            asPathPrepend=3,
            localPref=7,
            communities=["edge", "1:2"],
            peers=["a"],
            serviceSelectors=one,
        ),
        peer(
            "a", localASN=3, peerPort=180, sourceAddress="10.9.0.2", routerID="1.1.1.1", vrf="red"
        ),
        peer("d", peerAddress="10.9.0.4", annotations=own),
        peer("b", holdTime="10s", connectTime="1m30s", bfdProfile="fast", nodeSelectors=one),
        peer(
            "c",
            peerAddress="",
            interface="eth1",
            peerASN=0,
            dynamicASN="external",
            passwordSecret={"name": "key", "namespace": "x"},
            **dict.fromkeys(switches, True),
        ),
    )

    def versions(accepted):
        pools, bgp = accepted.pools, accepted.bgp
        kinds = (pools.pools, pools.communities, accepted.layer2.l2)
        return [dict(kind) for kind in (*kinds, bgp.peers, bgp.advertisements, bgp.bfd_profiles)]

    before = versions(cluster.speakers[0].accepted)
    never_set = {
        field.name
        for kind in before
        for field in fields(next(iter(kind.values())))
        if all(getattr(version, field.name) == field.default for version in kind.values())
    }
    never_set -= {"has_older_crd", "is_dual_stack_by_default"}  # set after restoring, by the CRD
    derived = {"bad_lines", "replaced", "extent", "exceptions"}
    assert never_set == derived, "a new field needs its line in specs.py"
    broken = [obj | {"spec": "typo"} for obj in cluster.objects.values() if obj["kind"] != "Secret"]
    broken[0]["metadata"]["annotations"] = dict.fromkeys(rules, "typo")
    cluster.apply(*broken)
    cluster.restart()
    after = versions(cluster.speakers[0].accepted)
    assert after == before
    assert [pool.rules for pool in after[0].values()] == [pool.rules for pool in before[0].values()]


@pytest.mark.parametrize(
    "content",
    [b"", b"\xff", b"[" * 100_000, b" " * 5_000_000 + b"{}", b'{"versions": [1, {"kind": []}]}'],
    ids=["empty", "binary", "deep", "large", "odd"],
)
def test_a_damaged_secret_counts_as_missing(content):
    cluster = Cluster(MAIN, peer(), told())
    for data in (content, gzip.compress(content)):
        cluster.secret = {"data": {DATA: base64.b64encode(data).decode()}}
        cluster.restart()
        assert prefixes(cluster) == {f"{WEB}/32"}


def large_versions(count, size):
    rng = random.Random(1)
    return {
        ObjectRef("BGPPeer", "metallb-system", str(n)): peer(
            str(n), vrf=rng.randbytes(size + n).hex()
        )
        for n in range(count)
    }


def test_a_full_secret_keeps_the_versions_that_are_in_use():
    versions = large_versions(12, 60_000)
    largest = list(versions)[-1]
    data = pack(Saved(versions), invalid={largest})
    assert len(base64.b64decode(data[DATA])) <= 512 * 1024
    assert {largest} < unpack({"data": data}).versions.keys() < versions.keys()


def test_a_long_report_still_names_every_object():
    versions = large_versions(100, 500)
    condition = earlier_condition(
        [EarlierVersion(*pair, is_saved=True) for pair in versions.items()]
    )
    assert len(condition.message) <= MAX_CONDITION_CHARS
    assert {one.ref for one in read_earlier_versions(state_with(condition))} == versions.keys()
