"""How the case `planned` counts losses, keeps them and shows them."""

import asyncio
import shutil
import socket
import struct
import subprocess
import threading
from contextlib import contextmanager

import pytest
from bench import __main__ as command
from bench.planned import run as planned
from bench.planned.builds import Build, build_server
from bench.planned.client import Client
from bench.planned.columns import COLUMNS
from bench.planned.notes import Kind
from bench.planned.results import Results, Sample
from bench.planned.table import to_parts, to_report
from bench.planned.targets import targets_of
from click.testing import CliRunner

from ferrolb.sandbox.demo.routers import await_true

WEB = "web-bgp-local/4"
PAIR = "pair-bgp-local/4"


def sample(column, lost=None, *, event="night", source="present", warnings=()):
    nothing = {target.name: 0 for target in targets_of(COLUMNS[column])}
    return Sample(
        column=column,
        event=event,
        version="1.2.3",
        source=source,
        date="2026-01-01",
        took_s=1,
        cores=2,
        busy_cores=1,
        warnings=list(warnings),
        lost=nothing | (lost or {}),
    )


def night_cells(samples, family, row="BGP, `Local`"):
    lines = to_parts(samples)[family].splitlines()
    [line] = (line for line in lines if line.startswith(f"| rolling reboots | {row} |"))
    return [cell.strip() for cell in line.split("|")[3:-1]]


@pytest.fixture
def server(tmp_path):
    """The application on loopback: its process and its address."""
    if not shutil.which("go"):
        pytest.skip("needs Go")
    program = build_server(tmp_path)
    with socket.create_server(("127.0.0.1", 0)) as free:
        host, port = address = free.getsockname()

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(address) == 0

    with subprocess.Popen([program, f"{host}:{port}"]) as process:
        try:
            await_true("the server listens", listens)
            yield process, address
        finally:
            process.kill()


def losses_around(stop, address):
    """Stop the server during a download and between two requests; return what the client lost."""
    notes = []
    client = Client(WEB, address, notes.append)

    async def use():
        await asyncio.gather(client.request(), client.datagram())
        assert not notes
        begun = asyncio.gather(client.download(), client.keep_alive(pause_s=2))
        await asyncio.sleep(1)
        stop()
        _, is_closed_in_order = await begun
        assert is_closed_in_order
        await asyncio.gather(client.request(), client.datagram())

    asyncio.run(use())
    return sorted(note.text.split(",")[0] for note in notes)


def test_a_server_that_stops_gracefully_costs_only_new_requests(server):
    process, address = server
    assert losses_around(process.terminate, address) == ["UDP", "new connection"]
    assert process.wait(timeout=10) == 0


def test_a_download_that_ends_with_its_server_is_not_excused(server):
    process, address = server
    assert losses_around(process.kill, address) == ["UDP", "download", "new connection"]


def test_a_kept_alive_connection_that_is_reset_is_one_loss():
    notes = []

    async def answer_once(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"end")
        await reader.readuntil(b"\r\n\r\n")
        no_linger = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, no_linger)
        writer.close()

    async def use():
        async with await asyncio.start_server(answer_once, "127.0.0.1", 0) as resetting:
            client = Client(WEB, resetting.sockets[0].getsockname(), notes.append)
            return await client.keep_alive(pause_s=0)

    assert not asyncio.run(use())
    assert [(note.kind, note.subject) for note in notes] == [(Kind.LOST, WEB)]


def test_a_cell_is_the_sum_of_its_two_addresses():
    samples = [sample("defaults", {WEB: 1, PAIR: 10})]
    assert night_cells(samples, "IPv4") == ["11"]
    assert night_cells(samples, "IPv4", "BGP, `Cluster`") == ["0"]
    assert night_cells(samples, "IPv6") == ["0"]


@pytest.mark.parametrize(
    ("ours", "cell"),
    [((0, 4, 0), "0 to 4"), ((5, 7, 9), "5 to 9"), ((6, 7, 9), "**6 to 9**"), ((6,), "**6**")],
)
def test_a_cell_is_bold_if_it_is_worse_beyond_the_spread_of_the_runs(ours, cell):
    samples = [sample("metallb", {WEB: lost}) for lost in (2, 3, 5)]
    samples += [sample("defaults", {WEB: lost}) for lost in ours]
    assert night_cells(samples, "IPv4") == ["2 to 5", cell]


def test_what_was_not_measured_does_not_look_flawless():
    samples = [sample("metallb"), sample("manual", event="scale")]
    assert night_cells(samples, "IPv6") == ["not supported", "?"]


def test_a_run_reports_its_warnings():
    assert "Warning claimed web" in to_report(sample("manual", warnings=["claimed web"]))


@pytest.fixture
def results(tmp_path):
    return Results(tmp_path / "planned.jsonl")


@pytest.fixture
def measure(results, tmp_path, monkeypatch):
    """Run a plan without labs; return whether it is complete, and what it has measured."""

    def run(*columns, events=("scale", "night"), runs=1, is_anew=False, labs=1, broken=None):
        measured = []
        all_labs = threading.Barrier(labs, timeout=10)

        @contextmanager
        def scene(*_):
            all_labs.wait()
            yield

        def take(_scene, *, column, event, build):
            if (column, event) == broken:
                raise OSError
            measured.append(f"{column} {event}")
            return sample(column, event=event, source=build.source)

        build = Build(tmp_path, tmp_path, "1.2.3", "present")
        monkeypatch.setattr(planned, "make_build", lambda *_, **__: build)
        monkeypatch.setattr(planned, "_scene", scene)
        monkeypatch.setattr(planned, "_measure_event", take)
        plan = planned.Plan(
            columns=columns,
            events=events,
            runs=runs,
            is_anew=is_anew,
            labs=labs,
            image=None,
            timelines=tmp_path,
        )
        return planned.run(plan, results), measured

    return run


def test_a_failed_column_ends_no_other_and_resumes(measure):
    first = measure("manual", "metallb", broken=("manual", "night"))
    assert first == (False, ["manual scale", "metallb scale", "metallb night"])
    assert measure("manual", "metallb") == (True, ["manual night"])
    assert measure("manual", runs=2) == (True, ["manual scale", "manual night"])


def test_samples_of_other_code_are_replaced_only_in_their_column_and_event(measure, results):
    others = [sample("manual", event="scale", source="old"), sample("metallb", source="old")]
    for one in (sample("manual", {WEB: 9}, source="old"), *others):
        results.add(one)
    measure("manual", events=["night"])
    assert results.read() == [sample("manual"), *others]


def test_anew_replaces_the_samples_of_the_present_code(measure, results):
    results.add(sample("manual", {WEB: 9}))
    measure("manual", events=["night"], is_anew=True)
    assert results.read() == [sample("manual")]


def test_columns_that_run_at_once_keep_all_samples(measure, results):
    assert measure("metallb", "defaults", runs=10, labs=2)[0]
    assert len(results.read()) == 40


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("--case=planned --case=bgp", "runs alone"),
        ("--event=night", "runs alone"),
        ("--anew", "`planned` also has --anew"),
        ("--case=planned --column=metallb", "needs FERROLB_METALLB_DIR"),
    ],
)
def test_an_impossible_choice_is_refused(words, complaint, monkeypatch):
    monkeypatch.setattr("signal.signal", lambda *_: None)
    result = CliRunner().invoke(command.main, words, env={"FERROLB_METALLB_DIR": None})
    assert result.exit_code == 2
    assert complaint in result.output
