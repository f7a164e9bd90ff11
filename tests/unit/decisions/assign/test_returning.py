"""The order in which a pool hands out the addresses that Services have lost."""

from tests.support.builders import make_pool, make_service
from tests.support.world import World

from ferrolb.decisions.assign import returning
from ferrolb.decisions.ipam.space import AddressSpace


def freed_by(*names, addresses="10.0.0.0/30"):
    """Return a world in which these Services had the first addresses, and left in this order."""
    w = World().set_pools(make_pool("a", addresses), make_pool("b", "10.1.0.0/24"))
    for name in sorted(names):
        w.apply(make_service(name))
    for name in names:
        w.delete(name).wait(10)
    return w


def given_to(w, *names):
    return [w.apply(make_service(name)).ips(name)[0] for name in names]


def test_freed_addresses_come_last_and_oldest_first_but_before_the_next_pool():
    w = freed_by("shop/b", "shop/a")
    given = given_to(w, *(f"blog/{n}" for n in range(5)))
    assert given == ["10.0.0.2", "10.0.0.3", "10.0.0.1", "10.0.0.0", "10.1.0.0"]


def test_an_address_freed_in_one_of_many_full_pools_comes_before_the_next_pool():
    w = World().set_pools(*(make_pool(f"p{n:02}", f"10.0.0.{n}/32") for n in range(20)))
    assert given_to(w, *(f"shop/{n}" for n in range(18)))[-1] == "10.0.0.17"
    w.delete("shop/14").wait(10)
    assert given_to(w, "blog/a", "blog/b") == ["10.0.0.14", "10.0.0.18"]


def test_after_an_hour_a_freed_address_is_like_any_other():
    w = freed_by("shop/a")
    assert given_to(w.wait(3589), "blog/a") == ["10.0.0.1"]
    assert given_to(w.wait(1), "blog/b") == ["10.0.0.0"]


def test_an_address_belongs_to_the_namespace_that_has_freed_it_last():
    w = freed_by("shop/a").apply(make_service("blog/a", ip="10.0.0.0")).delete("blog/a").wait(10)
    assert given_to(w, "shop/a", "blog/b") == ["10.0.0.1", "10.0.0.0"]


def test_a_shared_address_is_kept_for_each_of_its_namespaces():
    w = freed_by()
    w.apply(
        make_service("blog/a", sharing="k", ports=[80]),
        make_service("shop/a", sharing="k", ports=[81]),
    )
    w.delete("blog/a").wait(10).delete("shop/a").wait(10)
    assert given_to(w, "mail/a", "blog/b") == ["10.0.0.1", "10.0.0.0"]


def test_beyond_the_limit_the_oldest_loss_is_forgotten(monkeypatch):
    monkeypatch.setattr(returning, "MAX_SET_ASIDE", 2)
    w = freed_by("shop/b", "shop/a", "shop/c")
    assert given_to(w, "blog/a", "blog/b") == ["10.0.0.1", "10.0.0.3"]


def test_a_search_does_not_walk_through_the_freed_addresses(monkeypatch):
    w = freed_by(*(f"shop/{n}" for n in range(60)), addresses="10.0.0.0/24")
    looked_at, address_at = [], AddressSpace._address_at
    monkeypatch.setattr(
        AddressSpace, "_address_at", lambda space, at: looked_at.append(at) or address_at(space, at)
    )
    assert given_to(w, "blog/a") == ["10.0.0.60"]
    assert len(looked_at) < 5
