"""What `status` says about the result of `ferrolb.io/placement: spread`."""

import pytest
from tests.fakes.memory_api import merge
from tests.support.cluster import advertisement, node, pool
from tests.unit.diagnostics.explain.annotated_objects import APART, MODERN, annotated
from tests.unit.diagnostics.explain.saved_objects import served

from ferrolb.diagnostics.explain.service_counts import MAX_EXPLAINED
from ferrolb.model import EXCLUDE_LABEL


def spread(**annotations):
    return annotated(advertisement(), placement="spread", **annotations)


def local(name, ip):
    service, *rest = served(name, ip)
    return [merge(service, {"spec": {"externalTrafficPolicy": "Local"}}), *rest]


TWO_ON_N1 = [*MODERN, *served("db", "10.0.0.10")]


@pytest.mark.parametrize("annotations", [{}, {"failback": "never"}])
def test_an_uneven_spread_is_a_remark_with_its_remedy(run, annotations):
    output = run([*TWO_ON_N1, spread(**annotations)], "status")
    assert output.status == 0
    assert "n1 has 2 and n2 has 0" in output.first
    assert "ferrolb.io/failback=10m" in output.text


def test_it_is_found_among_more_services_than_are_explained(run):
    many = [
        made for n in range(MAX_EXPLAINED) for made in served(f"s{n}", f"10.0.{1 + n % 2}.{n // 2}")
    ]
    objects = [*MODERN, pool("lan", "10.0.0.8-10.0.3.0"), *many, spread()]
    assert f"n1 has {MAX_EXPLAINED + 1} and n2 has 0" in run(objects, "status").first


EVEN_ENOUGH = {
    "a difference of one": [*MODERN, spread()],
    "no spread": TWO_ON_N1,
    "failback will even it out": [*TWO_ON_N1, spread(failback="10m")],
    "the other node is excluded": [*TWO_ON_N1, spread(), node("n2", **{EXCLUDE_LABEL: ""})],
    "no endpoints there": [*MODERN, spread(), *local("web", "10.0.0.8"), *local("db", "10.0.0.9")],
    "siblings would meet": [*APART, spread(), *local("a", "10.0.0.10"), *local("b", "10.0.0.11")],
}


@pytest.mark.parametrize("case", EVEN_ENOUGH)
def test_no_remark_where_the_remedy_would_change_nothing(run, case):
    assert run(EVEN_ENOUGH[case], "status").first.startswith("No fault found")
