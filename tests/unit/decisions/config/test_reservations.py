"""`ferrolb.io/reserve` as people type it, and what the webhook says about it."""

import pytest
from tests.support.last_valid import Cluster
from tests.support.pool_rules import pool_object
from tests.unit.decisions.admission.judging import judged

from ferrolb.decisions.config import ConfigurationObjects

RANGES = ("10.0.0.0/16", "fd00::/64")
CLEAN = "dns/pihole = 10.0.0.53, fd00::a\nshop/web = 10.0.0.1\n"


def reserving(text):
    return pool_object("p", *RANGES, reserve=text)


def load(*pools, accepted=None):
    return ConfigurationObjects(pools=pools).load_pools(accepted)


def lines(config):
    return {str(key): [*map(str, one.ips)] for key, one in config.pools.reserved.items()}


def many(count):
    return "".join(f"a/s{n} = 10.0.{n // 256}.{n % 256}\n" for n in range(count))


@pytest.mark.parametrize(
    "text",
    [
        CLEAN,
        CLEAN.upper(),
        CLEAN.replace(" ", ""),
        CLEAN.replace(" ", "\t\u00a0"),
        CLEAN.replace(",", "").replace("/", " / "),
        CLEAN.replace("\n", " \r\n\r\n"),
        CLEAN.replace("\n", ",\r"),
        "\ufeff# für a/b = 10.0.0.9\n" + CLEAN.replace("\n", " # x = y\n"),
        CLEAN.replace(",", "\ndns/pihole ="),
        CLEAN * 2,
    ],
)
def test_lines_as_people_type_them(text):
    config = load(reserving(text))
    assert lines(config) == {"dns/pihole": ["10.0.0.53", "fd00::a"], "shop/web": ["10.0.0.1"]}
    assert config.errors == config.remarks == ()


UNREADABLE = {
    'line 2: "web" does not name a Service': "\nweb = 10.0.0.1",
    "namespace/name = address": "a/b: 10.0.0.1",
    '"10.0.0.256"': "a/b = 10.0.0.256",
    "without a length": "a/b = 10.0.0.1/24",
    "give each Service a line": CLEAN.replace("\n", " "),
    "limit of 16": "a/b = " + " ".join(f"10.0.0.{n}" for n in range(17)),
    "limit of 4000": many(4001),
}


@pytest.mark.parametrize("cause", UNREADABLE)
def test_a_bad_line_is_refused_or_leaves_the_others_in_force(cause):
    assert cause in judged(reserving(UNREADABLE[cause]))["status"]["message"]
    config = load(reserving(f"x/y = 10.0.99.9\n{UNREADABLE[cause]}"))
    assert lines(config)["x/y"] == ["10.0.99.9"]
    assert config.errors
    assert not config.pools.pools["p"].rules.is_closed


@pytest.mark.parametrize("bad", ["shop/web = 10.0.0.256", "shop web = 10.0.0.1", "shop/web"])
def test_a_bad_line_keeps_its_last_reservation_while_others_change(bad):
    cluster = Cluster(reserving(CLEAN))
    cluster.apply(reserving(f"{bad}\nx/y = 10.0.0.9"))
    cluster.restart()
    config = cluster.configuration().load_pools(cluster.speakers[0].accepted.pools)
    assert lines(config) == {"shop/web": ["10.0.0.1"], "x/y": ["10.0.0.9"]}


@pytest.mark.parametrize(
    ("text", "remarks"),
    [
        ("# namespace/name = addresses a/b = 10.0.0.1", 1),
        ("a/b = 10.0.0.1 # the web a/c = fd00::1\n", 1),
        ("# a/b = 10.0.0.1", 0),
        ("# namespace/name = addresses", 0),
    ],
)
def test_lines_that_yaml_has_folded_into_a_comment_get_a_remark(text, remarks):
    assert len(load(reserving(text)).remarks) == remarks


def test_the_last_valid_lines_outlast_a_restart():
    cluster = Cluster(reserving(CLEAN))
    cluster.apply(reserving("oops"))
    cluster.restart()
    config = cluster.configuration().load_pools(cluster.speakers[0].accepted.pools)
    assert config.pools == load(reserving(CLEAN)).pools


def test_the_limit_itself_is_accepted():
    assert len(lines(load(reserving(many(4000))))) == 4000


def test_outside_the_pool_ipv6_follows_the_prefix_and_ipv4_gets_a_remark():
    pool = reserving("a/b = 10.9.0.1\na/c = 2001:db8::1:2:3:4")
    config = load(pool)
    assert lines(config) == {"a/c": ["fd00::1:2:3:4"]}
    assert not config.pools.pools["p"].rules.is_closed
    (warning,) = judged(pool)["warnings"]
    assert 'no effect for "10.9.0.1" of "a/b"' in warning


def test_a_service_in_two_pools_is_an_error_of_the_younger():
    old, new = reserving(CLEAN), pool_object("a", "10.1.0.0/24", reserve="shop/web = 10.1.0.1")
    old["metadata"]["creationTimestamp"] = "2026-01-01T00:00:00Z"
    new["metadata"]["creationTimestamp"] = "2026-01-02T00:00:00Z"
    config = load(new, old)
    assert [error.object.name for error in config.errors] == ["a"]
    assert lines(config)["shop/web"] == ["10.0.0.1"]
    assert '"shop/web", and so does pool "p"' in judged(new, old)["status"]["message"]
