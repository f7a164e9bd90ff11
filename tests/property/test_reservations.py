"""Reservations and new prefixes in the cluster of `test_allocation`.

Services appear in any order, writes are lost, caches lag and the leader changes.
"""

from typing import Any

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, multiple, rule
from tests.property.allocation_machine import (
    NAMES,
    PORTS,
    PREFER,
    REQUIRE,
    V4,
    V6,
    Cluster,
    passes,
    status,
)
from tests.support.builders import make_key
from tests.support.pool_rules import loaded, pool_object, several
from tests.support.repetitions import examples
from tests.support.world import written

from ferrolb.model import Service, ServiceKey

Lines = dict[ServiceKey, list[str]]

IPS = ("10.0.0.1", "10.0.0.2", "10.0.0.3", "fd0a::1", "fd0a::2", "fd0a::3")
reservations = st.dictionaries(
    st.sampled_from(NAMES).map(make_key),
    st.lists(st.sampled_from(IPS), min_size=1, max_size=3),
    max_size=3,
)
services = st.sampled_from(
    (
        {"cluster_ips": V4},
        {"cluster_ips": V4, "ip": IPS[1]},
        {"cluster_ips": V6},
        {"cluster_ips": f"{V4},{V6}", "policy": PREFER},
        {"cluster_ips": f"{V4},{V6}", "policy": REQUIRE},
    )
).flatmap(
    lambda fields: st.builds(
        several,
        st.sampled_from(NAMES),
        count=st.sampled_from((None, None, None, 1, 2)),
        sharing=st.sampled_from((None, "k")),
        ports=st.lists(st.sampled_from(PORTS), max_size=1),
        **{name: st.just(value) for name, value in fields.items()},
    )
)


class ReservingCluster(Cluster):
    prefix = "fd0a"

    @initialize(target=Cluster.keys, lines=reservations, made=st.lists(services, max_size=6))
    def start(self, lines: Lines, made: list[Service]) -> Any:
        self.set_pools(lines)
        for service in made:
            self.apply(service)
        return multiple(*self.services)

    @rule(target=Cluster.keys, service=services)
    def apply(self, service: Service) -> Any:
        return super().apply(service)

    @rule(lines=reservations)
    def set_pools(self, lines: Lines) -> None:
        self.come_to_rest()  # a write that is under way was decided by the former lines
        self.lines = lines
        text = "".join(f"{key} = {' '.join(ips)}\n" for key, ips in lines.items())
        ranges = ("10.0.0.1-10.0.0.5", f"{self.prefix}::1-{self.prefix}::5")
        super().set_pools(loaded(pool_object("p", *ranges, reserve=text)))

    def foreign_write(self) -> None:
        """No rule here: an address that another program wrote is adopted, reserved or not."""

    def addresses(self) -> Lines:
        """Return the statuses, written with the first prefix."""
        return {key: self.texts(status(one)) for key, one in self.services.items() if one.ingress}

    def texts(self, ips: set[Any]) -> list[str]:
        return sorted(str(ip).replace(self.prefix, "fd0a") for ip in ips)

    @rule(before=passes, after=passes)
    def rebuild(self, before: list[Any], after: list[Any]) -> None:
        self.come_to_rest()
        had = self.addresses()
        if any(self.services[key].load_balancer_ip not in ("", *had[key]) for key in had):
            return  # `ferrolb reservations` warns of an unmet request
        self.set_pools(had)
        self.services = {key: written(one, (), None) for key, one in self.services.items()}
        for some in (before, after):
            self.restart()
            self.make_passes(some)
        self.come_to_rest()
        assert all(set(ips) <= set(self.addresses()[key]) for key, ips in had.items())

    @rule(passes=passes, changes_leader=st.booleans())
    def change_prefix(self, passes: list[Any], changes_leader: bool) -> None:
        self.set_pools({})
        self.come_to_rest()
        had = self.addresses()
        self.prefix = f"{int(self.prefix, 16) + 1:x}"
        self.set_pools({})
        for _ in range(2):
            self.make_passes(passes)
            self.wait(5)
        if changes_leader:
            self.restart()
        self.come_to_rest()
        assert self.addresses() == had

    def check_write(self, before: Service, after: Service) -> None:
        for ip in self.texts(status(after) - status(before)):
            owners = [key for key, ips in self.lines.items() if ip in ips]
            assert not owners or after.key in owners


ReservingCluster.TestCase.settings = settings(
    Cluster.TestCase.settings, max_examples=examples(40), stateful_step_count=25
)
TestReservingCluster = ReservingCluster.TestCase
