"""The size of the decision log, and what is omitted from it."""

import asyncio

import pytest
from tests.fakes.virtual_time import run_virtual
from tests.programs.night import Output
from tests.support.past import ask

from ferrolb.controller.decision_log import BYTES_PER_DAY as OF_CONTROLLER
from ferrolb.model import ServiceKey
from ferrolb.platform.runtime import DecisionLog
from ferrolb.speaker.decision_log import BYTES_PER_DAY as OF_SPEAKER

pytestmark = pytest.mark.rule("PAST-3")


def move(log, name, *, padding=0, **options):
    fields = {"kind": "layer2", "from": "n2", "to": "n1", "text": "x" * padding}
    log.add_service(ServiceKey("shop", name), ["192.0.2.1"], lambda: fields, **options)


def logged(work):
    async def run():
        log = DecisionLog(node="n1", bytes_per_day=OF_SPEAKER)
        await work(log)
        log.close()

    output = Output()
    run_virtual(run())
    return output


def test_a_day_of_changes_stays_within_the_budget_and_each_omission_is_counted():
    async def work(log):
        for number in range(1440):
            move(log, f"s{number}", padding=5000)
            await asyncio.sleep(60)

    output = logged(work)
    size = sum(len(line) + 1 for line in output.lines["speaker-n1"])
    assert OF_SPEAKER / 2 < size <= OF_SPEAKER <= 5_000_000 - OF_CONTROLLER
    assert sum(len(one.services) + one.count for _, one in output.logs()[0].entries) == 1440


async def flapping(log):
    for _ in range(590):
        move(log, "noise", padding=5000)
        await asyncio.sleep(1)


async def bulk(log):
    for number in range(500):
        move(log, f"s{number}", padding=5000 + number)
    await asyncio.sleep(590)


async def start(log):
    for number in range(10_000):
        move(log, f"s{number}", is_start=True)
    await asyncio.sleep(590)


@pytest.mark.parametrize("noise", [flapping, bulk, start])
def test_noise_does_not_displace_a_later_incident(noise, tmp_path):
    async def work(log):
        await noise(log)
        await asyncio.sleep(20)
        for number in range(20):
            move(log, f"web{number}", padding=5000 + number)

    logged(work).save(tmp_path)
    options = ("--from", tmp_path, "--at", "22:10Z")
    assert "22:10:10 UTC shop/web19 moved" in ask("shop/web19", *options)["verdict"]
    omitted = ask("shop/noise", *options)
    assert (omitted["exit"], omitted["unknown"][0][:10]) == (2, "n1 omitted")


def test_a_large_failover_is_written_afterwards_in_lines_that_no_runtime_splits():
    async def work(log):
        move(log, "first")
        await asyncio.sleep(0.4)
        for number in range(1000):
            move(log, f"{number:063}")

    output = logged(work)
    assert "22:00:00.4" in output.lines["speaker-n1"][0]
    assert max(map(len, output.lines["speaker-n1"])) < 16_384
    assert sum(len(one.services) for _, one in output.logs()[0].entries) == 1001


def test_a_defect_in_a_description_costs_only_its_record_and_is_logged_once():
    async def work(log):
        for name in ("a", "b"):
            log.add_service(ServiceKey("shop", name), [], lambda: {"text": object()})
        move(log, "web")

    output = logged(work)
    records = [one for log in output.logs() for _, one in log.entries]
    assert [one.services or one.count for one in records] == [("shop/web 192.0.2.1",), 2]
    assert str(output.lines).count("could not be recorded") == 1


@pytest.mark.parametrize("turns", [3, 100])
def test_many_records_are_built_in_pieces_and_none_is_lost_at_the_end(turns):
    built = []

    def describe():
        built.append(True)
        return {"kind": "layer2", "from": "n2", "to": "n1"}

    async def work(log):
        for number in range(300):
            log.add_service(ServiceKey("shop", f"s{number}"), ["192.0.2.1"], describe)
        for _ in range(turns):
            before = len(built)
            await asyncio.sleep(0)
            assert len(built) - before <= 20
        assert 0 < len(built) < 300 if turns == 3 else len(built) == 300

    names = [name for _, one in logged(work).logs()[0].entries for name in one.services]
    assert len(set(names)) == len(names) == 300
