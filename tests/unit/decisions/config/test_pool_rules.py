"""The annotations of a pool, as people type them."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address, ip_network

import pytest
from tests.support.builders import make_key
from tests.support.pool_rules import pool_object

from ferrolb.decisions.config import ConfigurationObjects, Freed, freed_condition, read_freed
from ferrolb.model import served_classes


def load(before=None, addresses="10.0.0.0/24", **rules):
    objects = ConfigurationObjects(pools=[pool_object("p", addresses, **rules)])
    return objects.load_pools(before and before.accepted)


def rules_of(config):
    return config.pools.pools["p"].rules


@pytest.mark.parametrize(
    "text",
    [
        "10.0.0.1,10.0.0.4/30",
        "10.0.0.1/32; 10.0.0.4 - 10.0.0.7,",
        " 10.0.0.1\n10.0.0.5/30\n",
        "::ffff:10.0.0.1 10.0.0.4\u201310.0.0.7",
    ],
)
def test_spellings_of_exclusions(text):
    expected = (ip_network("10.0.0.1/32"), ip_network("10.0.0.4/30"))
    assert rules_of(load(exclude=text)).excluded == expected


def test_case_and_spaces_do_not_matter():
    config = load(
        reuse_after=" 1H 30m", retired="True ", external_ips="Request", classes="a/b; NONE"
    )
    rules = rules_of(config)
    assert (rules.reuse_after_s, rules.is_retired, rules.takes_external_ips) == (5400, True, True)
    assert rules.classes == {"a/b", ""}


@pytest.mark.parametrize(
    ("rule", "good", "bad", "remedy"),
    [
        ("exclude", "10.0.0.1", "10.0.0.1, 10.0.0.9-10.0.0.2", '"10.0.0.9-10.0.0.2"'),
        ("exclude", "10.0.0.1", "10.0.0.2-9", "write 10.0.0.2-10.0.0.9"),
        ("reuse_after", "10m", "10", "such as 90s"),
        ("reuse_after", "10m", "-1m", "such as 90s"),
        ("max_per_namespace", "3", "-1", "whole number"),
        ("retired", "false", "soon", 'write "true" or "false"'),
        ("external_ips", "request", "announce", 'write "request" or "ignore"'),
        ("classes", "a", " ", "remove it"),
        ("announce_classes", "a", "[a]", "not the name of a class"),
    ],
)
def test_an_unreadable_value_is_reported_and_the_last_valid_one_stays(rule, good, bad, remedy):
    valid = load(**{rule: good})
    broken = load(load(valid, **{rule: bad}), **{rule: bad})
    (error,) = broken.errors
    assert remedy in error.text
    assert rules_of(broken) == rules_of(valid)
    forbids = rule in ("exclude", "max_per_namespace", "retired", "classes")
    for before in (None, load()):
        assert rules_of(load(before, **{rule: bad})).is_closed is forbids
    assert not broken.pools.invalid


def test_rules_apply_while_the_last_valid_spec_is_in_force():
    assert rules_of(load(load(), addresses="nonsense", retired="true")).is_retired


def test_an_exclusion_outside_the_pool_gets_a_remark():
    (remark,) = load(exclude="10.0.0.1, 10.0.1.1").remarks
    assert 'no effect for "10.0.1.1/32", which' in remark.message


def test_a_misspelt_rule_gets_a_remark():
    (remark,) = load(excludes="10.0.0.1").remarks
    assert remark.message.endswith('did you mean "ferrolb.io/exclude"?')


@pytest.mark.parametrize(
    ("flag", "classes"), [("", ("",)), ("none", ("none",)), ("a, none", ("a", "")), ("a,", ("a",))]
)
def test_a_single_word_of_the_flag_is_a_class_as_before(flag, classes):
    assert served_classes(flag) == classes


def test_the_newest_freed_addresses_reach_a_controller_with_another_clock():
    wall, first = datetime(2026, 1, 1, tzinfo=UTC), ip_address("10.0.0.0")
    freed = [Freed(ip=first + n, service=make_key("web"), at=n) for n in range(2000)]
    condition = freed_condition(freed, wall=wall, now=2000)
    message = f"{condition.message}\nnonsense\n10.0.0.1 a/b 99Z"
    state = {"status": {"conditions": [{"type": condition.type, "message": message}]}}
    read = read_freed(state, wall=wall + timedelta(seconds=30), now=0)
    assert 600 < len(read) < 2000
    assert read[-1] == Freed(ip=first + 1999, service=make_key("web"), at=-31)


def test_yes_no_and_days_mean_what_they_say():
    rules = rules_of(load(retired="Yes", external_ips="yes", reuse_after="1d"))
    assert (rules.is_retired, rules.takes_external_ips, rules.reuse_after_s) == (True, True, 86400)
    assert not rules_of(load(retired="no")).is_closed


@pytest.mark.parametrize(
    ("exclude", "is_all"),
    [
        ("10.0.0.1/8", True),
        ("10.0.0.0-10.0.0.4, 10.0.0.5-10.0.0.7", True),
        ("10.0.0.1-10.0.0.7", False),
    ],
)
def test_an_exclusion_of_everything_gets_a_remark(exclude, is_all):
    remarks = load(addresses="10.0.0.0/29", exclude=exclude).remarks
    assert ["no IPv4 address" in remark.message for remark in remarks] == [True] * is_all
