"""`ferrolb.io/share-with-other-pods`: who may share an address."""

import pytest
from tests.support.builders import make_pool, make_service
from tests.support.world import World

ONLY = "10.0.0.1"


def sharer(name, port, opt_in="true", **fields):
    annotations = {"ferrolb.io/share-with-other-pods": opt_in} if opt_in else {}
    fields = {"sharing": "k", "selector": {"app": name}} | fields
    return make_service(name, ports=[port], annotations=annotations, **fields)


def world(*services):
    return World().set_pools(make_pool("p", f"{ONLY}/32")).apply(*services)


@pytest.mark.parametrize("is_local", [False, True])
@pytest.mark.parametrize(
    ("first", "second", "shares"),
    [
        ("true", sharer("mail", 25, local=True), True),
        ("true", sharer("team/mail", 25, local=True), False),
        ("true", sharer("team/mail", 25, local=True, ip=ONLY), True),
        ("", sharer("mail", 25, local=True, ip=ONLY), False),
        ("true", sharer("mail", 25, "false", local=True, ip=ONLY), False),
        ("true", sharer("mail", 80, local=True, ip=ONLY), False),
        ("true", sharer("mail", 25, local=True, ip=ONLY, sharing="other"), False),
    ],
)
def test_both_must_opt_in_and_the_other_rules_remain(first, second, shares, is_local):
    w = world(sharer("web", 80, first, local=is_local)).apply(second).restart().wait(10)
    assert w.ips("web") == [ONLY]
    assert bool(w.ips(str(second.key))) == shares


@pytest.mark.parametrize("ip", ["", ONLY])
def test_sharers_opt_in_one_by_one_and_the_last_admits_the_waiting_service(ip):
    w = world(sharer("a", 80, ""), sharer("b", 81, ""))
    w.apply(sharer("mail", 25, local=True, ip=ip))
    w.apply(sharer("a", 80)).wait(10)
    assert (w.ips("a"), w.ips("b"), w.ips("mail")) == ([ONLY], [ONLY], [])
    assert w.apply(sharer("b", 81)).ips("mail") == [ONLY]


def test_who_opts_out_leaves():
    w = world(sharer("web", 80), sharer("mail", 25, local=True))
    w.apply(sharer("mail", 25, "", local=True)).wait(5)
    assert (w.ips("web"), w.ips("mail")) == ([ONLY], [])


@pytest.mark.parametrize("service", [sharer("web", 80, "ture"), sharer("web", 80, sharing=None)])
def test_an_opt_in_without_effect_is_reported(service):
    assert "AnnotationIgnored" in world(service).reasons("web")
