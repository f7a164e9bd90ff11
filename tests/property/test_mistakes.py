"""An edit that makes an object invalid takes nothing away, in any order, and after restarts.

The oracle is a new cluster that gets only the valid part of the commit.
"""

import random
from copy import deepcopy

import pytest
from tests.support.announcing import match
from tests.support.last_valid import Cluster, key_of, made
from tests.support.repetitions import amount

ADDRESSES = ("10.0.0.1", "10.0.1.1", "10.0.2.1", "10.0.3.1")
BAD_SELECTOR = [{"matchExpressions": [{"key": "rack", "operator": "Is"}]}]
ASNS = {"myASN": 64512, "peerASN": 64513}

TYPOS = {
    "IPAddressPool": [
        {"addresses": ["10.0.0.0/33"]},
        {"addresses": []},
        {"addresses": ["10.0.0.0/8"]},
    ],
    "AddressPool": [
        {"protocol": "BGP"},
        {"protocol": "layer2"},
        {"bgpAdvertisements": [{"communities": ["1.2"]}]},
    ],
    "Community": [{"communities": [{"name": "edge", "value": "1.2"}]}],
    "BFDProfile": [{"detectMultiplier": 1}],
    "L2Advertisement": [{"nodeSelectors": BAD_SELECTOR}, {"ipAddressPools": ["p0", "p0"]}],
    "BGPAdvertisement": [
        {"communities": ["64512.700"]},
        {"communities": ["egde"], "nodeSelectors": [match(rack="3")]},
        {"aggregationLength": 16},
        {"aggregationLength": 33, "peers": ["nobody"]},
        {"ipAddressPoolSelectors": BAD_SELECTOR},
    ],
    "BGPPeer": [
        {"peerAddress": "10.9.0"},
        {"holdTime": "1s", "nodeSelectors": [match(rack="3")]},
        {"bfdProfile": "fsat"},
        {"passwordSecret": {"name": "misspelt"}},
        {"peerAddress": "10.9.0.9"},
    ],
}

IMPROVEMENTS = {
    "Community": {"communities": [{"name": "edge", "value": "large:7:8:9"}]},
    "BFDProfile": {"receiveInterval": 77},
    "L2Advertisement": {"interfaces": ["eth7"]},
    "BGPAdvertisement": {"nodeSelectors": [match(rack="2")]},
    "BGPPeer": {"holdTime": "33s"},
}

FIXED = (
    made("BGPPeer", "fixed", peerAddress="10.9.0.9", holdTime="99s", **ASNS),
    made("Secret", "key") | {"type": "kubernetes.io/basic-auth", "data": {"password": "d29yZA=="}},
)


def configuration(rng):
    def some(**fields):
        return {name: value for name, value in fields.items() if rng.random() < 0.5}

    def nodes():
        return some(nodeSelectors=[match(rack=rng.choice("12"))])

    yield made("Community", "names", communities=[{"name": "edge", "value": "1:2"}])
    yield made("BFDProfile", "fast", **some(receiveInterval=50))
    legacy = {"protocol": "bgp", "bgpAdvertisements": [some(localPref=5, communities=["3:4"])]}
    yield made("AddressPool", "old", addresses=["10.0.3.0/24"], **legacy)
    for n in range(3):
        yield made("IPAddressPool", f"p{n}", labels={f"for{n}": "y"}, addresses=[f"10.0.{n}.0/24"])
        password = rng.choice([{}, {"password": "inline"}, {"passwordSecret": {"name": "key"}}])
        session = some(bfdProfile="fast", holdTime="10s") | password | nodes()
        yield made("BGPPeer", f"r{n}", peerAddress=f"10.9.0.{n + 1}", **ASNS, **session)
        pools = {"ipAddressPoolSelectors": [match(**{f"for{n}": "y"})]}
        routes = some(aggregationLength=24, communities=["edge", "5:6"], peers=[f"r{n}"])
        yield made("BGPAdvertisement", f"a{n}", localPref=n, **pools, **routes, **nodes())
        more = some(ipAddressPools=[f"p{n}"], annotations={"ferrolb.io/failback": "90s"})
        yield made("L2Advertisement", f"l{n}", **more, **nodes())


def edited(obj, spec):
    return obj | {"spec": obj["spec"] | spec}


def commit(rng, objects):
    """Return the mistakes and the valid edits of one commit; each object occurs once."""
    mistakes, valid = [], []
    for obj in rng.sample(objects, rng.randint(2, 7)):
        kind, name = key_of(obj)
        luck = rng.random()
        if mistakes and luck < 0.3 and kind in IMPROVEMENTS:
            valid.append(edited(obj, IMPROVEMENTS[kind]))
        elif luck > 0.6 and kind in ("Community", "BFDProfile"):
            mistakes.append((kind, name))
        elif luck > 0.8 and kind == "IPAddressPool":  # too small for a summary
            mistakes.append(
                edited(obj, {"addresses": [*obj["spec"]["addresses"], f"172.16.0.{name[1]}/32"]})
            )
        elif luck > 0.6 and kind == "IPAddressPool":  # and with three local preferences
            labels = {f"for{n}": "y" for n in range(3)}
            mistakes.append(
                made(kind, f"{name}b", labels=labels, addresses=[f"172.17.0.{name[1]}/32"])
            )
        elif luck > 0.8:  # a copy with a typo
            copy = deepcopy(edited(obj, TYPOS[kind][0]))
            copy["metadata"]["name"] += "-copy"
            mistakes.append(copy)
        else:
            mistakes.append(edited(obj, rng.choice(TYPOS[kind])))
    return mistakes, valid


@pytest.mark.parametrize("seed", range(amount(20, long=300)))
def test_only_the_valid_part_of_a_commit_has_an_effect(seed):
    rng = random.Random(seed)
    objects = list(configuration(rng))
    mistakes, valid = commit(rng, objects)
    changes = [*mistakes, *valid]
    for _ in range(2):
        rng.shuffle(changes)
        cluster = Cluster(*FIXED, *objects)
        assert not any(speaker.errors for speaker in cluster.speakers)
        expected, applied = cluster.seen(*ADDRESSES), []
        assert {fact[1] for fact in expected} == {"session", "route", "layer2"}
        for change in changes:
            cluster.apply(change)
            if change in valid:
                applied.append(change)
                expected = Cluster(*FIXED, *objects, *applied).seen(*ADDRESSES)
            assert cluster.seen(*ADDRESSES) == expected, change
        assert cluster.unsaved() == set()
        cluster.restart()
        assert cluster.seen(*ADDRESSES) == expected
