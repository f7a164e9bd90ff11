"""Output to pipes that nobody reads, that break, and to what is full."""

import os
import select
import subprocess
import sys
import textwrap
from time import monotonic

import pytest

from ferrolb.platform.telemetry.output import MAX_WAITING_BYTES, PatientOutput

PATIENCE_S = 20.0
MORE_THAN_FITS = 4 * MAX_WAITING_BYTES // 100
"""Lines of 100 bytes: too many for what waits, what is under way and the pipe together."""


class Pipe:
    """A pipe with our output at its other end."""

    def __init__(self):
        self.reader, self._writer = os.pipe()
        self.output = PatientOutput(self._writer, tell_gap=lambda count: f"{count} missing\n")

    def print(self, *lines):
        for line in lines:
            self.output.write(f"{line}\n".encode())

    def lines(self):
        """Read until nothing more comes."""
        text = b""
        while True:
            is_over = self.output.finish(until=0)  # asked first: what it has written is there then
            if select.select([self.reader], [], [], 0.01)[0]:
                text += os.read(self.reader, 1 << 16)
            elif is_over:
                return text.decode().splitlines()


@pytest.fixture
def pipe():
    return Pipe()  # its thread has it for as long as the tests run


def numbered(count):
    return [f"{number} ".ljust(99, ".") for number in range(count)]


def test_lines_come_out_in_order(pipe):
    pipe.print(*numbered(300))
    assert pipe.lines() == numbered(300)


def test_a_line_that_is_printed_in_pieces_stays_one(pipe):
    for piece in (b"a", b"b\nc", b"d", b"\n", b"the last"):
        pipe.output.write(piece)
    assert pipe.lines() == ["ab", "cd", "the last"]


def test_lines_dropped_on_a_full_pipe_are_counted_and_marked(pipe):
    pipe.print(*numbered(MORE_THAN_FITS))
    printed, missing = numbered(MORE_THAN_FITS), 0
    for line in pipe.lines():
        if line.endswith("missing"):  # as often as the writer fell behind
            count = int(line.split()[0])
            missing += count
            del printed[:count]
        else:
            assert line == printed.pop(0)
    assert printed == []
    assert missing == pipe.output.dropped > 0
    pipe.print("later")
    assert pipe.lines() == ["later"]


def test_a_line_without_end_does_not_grow_for_ever(pipe):
    for _ in range(8):
        pipe.output.write(b"." * MAX_WAITING_BYTES)
    assert pipe.output.dropped > 0
    pipe.lines()


def test_a_pipe_that_another_program_made_non_blocking_is_waited_for(pipe):
    os.set_blocking(pipe.output.fileno(), False)
    pipe.print(*numbered(2000))
    assert pipe.lines() == numbered(2000)


def test_a_pipe_whose_reader_has_gone_costs_nothing_but_the_lines(pipe):
    os.close(pipe.reader)
    pipe.print("one", "two")
    assert pipe.output.finish(until=monotonic() + PATIENCE_S)
    assert pipe.output.dropped == 2


def test_after_a_full_disk_the_file_says_what_is_missing(tmp_path):
    descriptor = os.open("/dev/full", os.O_WRONLY)
    output = PatientOutput(descriptor, tell_gap=lambda count: f"{count} missing\n")
    for line in (b"one\n", b"two\n"):
        output.write(line)
        assert output.finish(until=monotonic() + PATIENCE_S)
    with (tmp_path / "log").open("wb") as file:
        os.dup2(file.fileno(), descriptor)
    output.write(b"three\n")
    assert output.finish(until=monotonic() + PATIENCE_S)
    assert (tmp_path / "log").read_text() == "2 missing\nthree\n"
    assert output.dropped == 2


def program(body):
    """A program that logs; what it finds out it writes to the file that is its argument."""
    head = """
        import logging, sys, warnings
        from ferrolb.platform.telemetry import configure_logging, get_logger, new_registry, render

        configure_logging("info")
        log = get_logger()
        """
    return [sys.executable, "-c", textwrap.dedent(head) + textwrap.dedent(body)]


EVERYTHING = """
    for number in range(5000):
        log.info("a line", number=number)
        logging.getLogger("library").error("a line of a library")
        print("a line", file=sys.stderr)
    warnings.warn("a warning")
    metrics = render(new_registry())[0].decode()
    with open(sys.argv[1], "w") as found:
        found.write(next(line for line in metrics.splitlines() if line.startswith("ferrolb_log")))
    raise ValueError("a traceback at the end")
    """


@pytest.mark.parametrize("kind", ["unread", "broken", "full"])
def test_a_program_goes_on_and_ends_whatever_becomes_of_its_output(kind, tmp_path):
    reader, writer = os.pipe()
    if kind == "broken":
        os.close(reader)
    if kind == "full":
        writer = os.open("/dev/full", os.O_WRONLY)
    done = subprocess.run(
        [*program(EVERYTHING), str(tmp_path / "found")],
        stdout=writer,
        stderr=writer,
        timeout=PATIENCE_S,
        check=False,
    )
    assert done.returncode == 1  # as a traceback ends a program
    name, dropped = (tmp_path / "found").read_text().split()
    assert name == "ferrolb_log_lines_dropped_total"
    assert float(dropped) > 0


def test_a_program_whose_output_is_closed_from_the_start_keeps_its_descriptors(tmp_path):
    found = tmp_path / "found"
    body = """
        log.info("a line")
        with open(sys.argv[1], "w") as found:
            log.info("another")
            found.write(f"{found.fileno()}")
        """
    command = ["sh", "-c", 'exec "$@" >&- 2>&-', "sh", *program(body), str(found)]
    assert subprocess.run(command, timeout=PATIENCE_S, check=False).returncode == 0
    assert int(found.read_text()) > 2


def test_the_last_lines_come_out_where_somebody_reads():
    body = """
        for number in range(3000):
            log.info("a line", number=number)
        print("a word without an end", end="")
        raise ValueError("the traceback")
        """
    done = subprocess.run(
        program(body), capture_output=True, text=True, timeout=PATIENCE_S, check=False
    )
    assert '"number":2999' in done.stdout
    assert done.stdout.endswith("a word without an end")
    assert done.stderr.endswith("ValueError: the traceback\n")
