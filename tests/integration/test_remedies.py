"""`ferrolb explain` names each mistake in the objects, and after its remedy the Service works.

`tests/lab/test_answers.py` has the faults that need a kernel, a router or traffic.
"""

import pytest
from tests.fakes.devserver import run_devserver
from tests.fakes.memory_platform import replace_platform
from tests.programs.scenario import running_scenario
from tests.support.lab_faults import SAMPLE
from tests.support.memory_trial import MemoryTenant, MemoryTrial, Mirror

pytestmark = pytest.mark.rule("ASK-1")


@pytest.fixture(scope="module")
def mirror(tmp_path_factory):
    with (
        run_devserver(tmp_path_factory.mktemp("devserver")) as server,
        pytest.MonkeyPatch.context() as monkeypatch,
    ):
        replace_platform(monkeypatch)
        with running_scenario() as scenario:
            yield Mirror(server, scenario)


@pytest.fixture(scope="module")
def bystander(mirror):
    tenant = MemoryTenant(mirror)
    tenant.add(())
    return tenant


@pytest.fixture
def tenant(mirror, bystander):
    tenant = MemoryTenant(mirror)
    yield tenant
    tenant.close()
    mirror.remove_configuration(but=bystander.name)


def assert_can_move(tenant):
    """A remedy must not tie the Service to one node."""
    scenario, [ip] = tenant.scenario, tenant.addresses()
    owner = scenario.owner(ip)
    scenario.annotate("nodes", owner, "ferrolb.io/maintenance", "true")
    scenario.wait(0.5)
    try:
        assert scenario.owner(ip) != owner
        assert tenant.is_served()
    finally:
        scenario.annotate("nodes", owner, "ferrolb.io/maintenance", None)


@pytest.mark.parametrize(
    "fault",
    [fault for fault in SAMPLE if fault.is_only_in_objects],
    ids=lambda fault: fault.name.replace(" ", "_"),
)
def test_a_mistake_is_named_and_its_remedy_works(only_errors_logged, tenant, bystander, fault):
    trial = MemoryTrial(name=fault.name, given=fault.given, faults=(fault,))
    trial.tenant = tenant
    trial.build()
    trial.inject()
    trial.observe()
    if fault.has_bystander:
        assert tenant.scenario.explain("web", bystander.name)["exit"] == 0
    trial.diagnose_and_repair()
    trial.wait_served()
    assert bystander.is_served()
    if trial.has_remedy:
        assert_can_move(tenant)
    assert [line for line in only_errors_logged if "exc_info" in line] == []
