"""Who gets a reserved address: the rules in `decisions.config.reservations`."""

import pytest
from tests.support.builders import make_service
from tests.support.pool_rules import loaded, pool_object, several
from tests.support.world import World
from tests.unit.decisions.assign.used_addresses import report

from ferrolb.decisions.assign import reason_of
from ferrolb.model import IPFamilyPolicy, Reason

ONE, TWO, THREE = "10.0.0.1", "10.0.0.2", "10.0.0.3"
LINE = f"default/svc = {ONE}"
SPARE = pool_object("z", "10.9.0.0/30", "fd09::/126")
DUAL = [IPFamilyPolicy.PREFER_DUAL_STACK, IPFamilyPolicy.REQUIRE_DUAL_STACK]


def pools(reserve=LINE, *others, spec=(), **rules):
    pool = pool_object("p", f"{ONE}-{THREE}", "fd00::1-fd00::3", reserve=reserve, **rules)
    pool["spec"].update(spec)
    return loaded(pool, *others)


def world(*words, **fields):
    return World().configure(pools(*words, **fields))


def dual(policy, name="svc"):
    return make_service(name, cluster_ips="10.96.0.1,fd96::1", policy=policy)


def remark(w):
    (violation,) = w.engine.violations()
    return violation.text


def test_earlier_services_do_not_get_it_even_from_a_full_pool():
    w = world()
    assert w.usage("p").available_ipv4 == 2
    w.apply(*map(make_service, "abc"))
    assert [*map(w.ips, "abc")] == [[TWO], [THREE], []]
    assert "ferrolb.io/reserve" in w.told("c")[0]
    assert w.apply(make_service()).ips() == [ONE]
    assert (w.usage("p").assigned, w.usage("p").available_ipv4) == (3, 0)
    assert w.delete("svc").ips("c") == []


def test_it_needs_no_automatic_assignment():
    assert world(LINE, SPARE, spec={"autoAssign": False}).apply(make_service()).ips() == [ONE]


@pytest.mark.parametrize("owner", [[], [make_service(sharing="k")]])
def test_another_service_gets_it_neither_by_request_nor_by_sharing_key(owner):
    w = world().apply(*owner)
    w.apply(make_service("a", ip=ONE, sharing="k", ports=[1]))
    assert reason_of(w.last("a").verdict) is Reason.RESERVED
    assert 'reserved for "default/svc"' in w.told("a")[0]
    assert w.apply(make_service("b", sharing="k", ports=[2])).ips("b") == [TWO]
    assert w.configure(pools("")).ips("a") == [ONE]


@pytest.mark.parametrize(("key", "ips"), [("k", [ONE]), (None, [])])
def test_two_lines_with_one_address_need_the_right_to_share(key, ips):
    w = world(f"{LINE}\ndefault/b = {ONE}").apply(make_service(sharing="k"))
    assert w.apply(make_service("b", sharing=key, ports=[1])).ips("b") == ips


def test_a_sharer_that_has_it_already_keeps_it():
    w = world("").apply(make_service("a", sharing="k", ports=[1])).configure(pools())
    w.apply(make_service(sharing="k")).restart().wait(10)
    assert w.ips() == w.ips("a") == [ONE]


def test_the_named_service_waits_for_the_present_holder():
    w = world("").apply(make_service("a")).configure(pools()).apply(make_service())
    assert (w.restart().wait(10).ips("a"), w.ips()) == ([ONE], [])
    assert '"default/svc", but stays assigned to "default/a"' in remark(w)
    assert w.delete("a").ips() == [ONE]
    assert not w.engine.violations()


@pytest.mark.parametrize(
    ("fields", "ip"), [({"status": TWO}, TWO), ({"ip": TWO}, TWO), ({"pool": "z"}, "10.9.0.0")]
)
def test_what_the_named_service_has_or_requests_stays(fields, ip):
    w = world(LINE, SPARE).apply(make_service(**fields)).restart().wait(10)
    assert w.ips() == [ip]
    assert f'keeps "{ip}" instead of the reserved "{ONE}"' in remark(w)
    assert w.delete("svc").apply(make_service()).ips() == [ONE]


@pytest.mark.parametrize("policy", DUAL)
@pytest.mark.parametrize(("ip", "ips"), [(TWO, [TWO, "fd00::1"]), ("fd00::2", [ONE, "fd00::2"])])
def test_the_other_family_comes_from_the_same_pool(policy, ip, ips):
    w = world(f"default/svc = {ip}", SPARE, spec={"autoAssign": False})
    assert w.apply(dual(policy)).ips() == ips


@pytest.mark.parametrize("policy", DUAL)
def test_a_family_that_is_added_later_gets_its_reserved_address(policy):
    w = world(f"{LINE}, fd00::3").apply(make_service())
    assert (w.ips(), w.engine.violations()) == ([ONE], ())
    assert w.apply(dual(policy)).ips() == [ONE, "fd00::3"]


def test_external_ips_of_another_service_do_not_block_it():
    w = world().apply(several("a", external=ONE, load_balancer=False)).apply(make_service())
    assert w.ips() == [ONE]
    assert '"default/svc", but is also in spec.externalIPs of Service "default/a"' in remark(w)


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"exclude": ONE}, Reason.EXCLUDED),
        ({"retired": "true"}, Reason.POOL_RETIRED),
        ({"spec": {"serviceAllocation": {"namespaces": ["x"]}}}, Reason.PINNED_ELSEWHERE),
        ({"spec": {"addresses": ["10.0.0.1-"]}}, Reason.NOT_IN_POOL),
    ],
)
def test_the_service_waits_while_its_pool_forbids_the_address(fields, reason):
    w = world(LINE, SPARE, **fields).apply(make_service())
    assert (w.ips(), reason_of(w.last().verdict)) == ([], reason)
    assert w.configure(pools()).ips() == [ONE]


def test_it_is_not_replaced_when_another_host_answers():
    assert report(world().apply(make_service()), ONE).rerun().ips() == [ONE]


def test_the_holder_keeps_it_when_the_line_is_removed():
    w = world(f"default/svc = {THREE}").apply(make_service()).configure(pools(""))
    assert w.restart().wait(10).ips() == [THREE]


@pytest.mark.parametrize(("count", "number"), [(None, 2), (1, 1), (3, 3)])
def test_a_count_overrides_the_length_of_the_line(count, number):
    w = world(f"default/svc = {THREE}, {TWO}").apply(several(count=count))
    assert w.restart().ips() == [THREE, TWO, ONE][:number]


def test_several_addresses_outlast_a_typing_error_and_a_replaced_pool():
    good = pools(f"{LINE}, {THREE}", SPARE)
    w = World().configure(good).apply(make_service()).forget_history()
    w.configure(pools("oops")).restart().wait(10).configure(loaded(SPARE)).wait(1).configure(good)
    assert (w.wait(10).ips(), w.writes) == ([ONE, THREE], [])


@pytest.mark.parametrize("bad", [f"default/svc: {ONE}", f"svc = {ONE}", f"{LINE}/32", f"{LINE}, x"])
def test_only_the_service_of_a_bad_line_waits(bad):
    w = world(f"{bad}\ndefault/b = {THREE}", SPARE).apply(*map(make_service, ["a", "b", "svc"]))
    assert (w.ips("a"), w.ips("b"), w.ips()) == ([TWO], [THREE], [])
    assert reason_of(w.last().verdict) is Reason.RULE_UNREADABLE
    assert w.configure(pools()).ips() == [ONE]


@pytest.mark.parametrize("name", ["dns/web-1", "default/wbe-1", "default/web1", "web-1/default"])
def test_a_line_that_nearly_names_a_service_gets_a_remark(name):
    w = world(f"{name} = {ONE}").apply(make_service("web-1"))
    assert f'"{name}"' in remark(w)
    assert not w.apply(make_service(name)).engine.violations()


@pytest.mark.parametrize("name", ["default/web-2", "default/mail", "dns/wbe-1"])
def test_a_line_for_a_service_to_come_gets_none(name):
    assert not world(f"{name} = {ONE}").apply(make_service("web-1")).engine.violations()
