"""Compares all that speakers log and show in a story with a file in `transcripts/`.

Alerts, log filters and `ferrolb explain` depend on these names and texts. After an intended change,
run the test with FERROLB_REWRITE_TRANSCRIPTS=1, and read the difference before you commit it.
Each step has its log lines, sorted, and then what has gone (-) and come (+).
"""

import json
import os
import re
from collections import defaultdict
from contextlib import asynccontextmanager
from difflib import unified_diff
from pathlib import Path

import structlog
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import REPORT_S, running

import ferrolb

FOLDER = Path(__file__).with_name("transcripts")
_BY_CHANCE = (
    "count",
    "fact * questions",
    "fact * lanes",
    "fact * probes",
    "fact * unsettled",
    "fact * gossip.needlessMoves.silentS",
)
"""These depend on the moment of a sample, or on whose turn it is."""
_FRACTION = re.compile(r"(?<![\d.])(\d+)\.\d+(?= s\b)")
_TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:]{8}Z")


class Transcript:
    def __init__(self, cluster):
        self.cluster = cluster
        self.lines = []
        self._logged = []
        self._seen = set()
        structlog.configure(
            wrapper_class=structlog.make_filtering_bound_logger("info"),
            processors=[self._on_log, *structlog.get_config()["processors"]],
        )

    def _on_log(self, _logger, level, line):
        fields = dict(line)
        message = fields.pop("event")
        fields |= fields.pop("record", {})
        fields.pop("ago", None)
        if "for" in fields:
            fields["for"] = "seconds" if 0 < fields["for"] < 60 else fields["for"]
        if "resource" not in fields:  # each watch has its own tests, and retries at random
            self._logged.append(f"{HOST.get().name} {level}: {message} {_text(fields)}".rstrip())
        return line

    async def step(self, title, *patches, for_s=REPORT_S):
        """Apply the patches, wait, and write down what is new. Return the whole sight."""
        self.cluster.change(*patches)
        sight = await self.cluster.after(for_s)
        seen = sight.lines - sight.matching(*_BY_CHANCE) | set(self._status_notes())
        self.lines += ["", f"# {title}", *sorted(self._logged)]
        self.lines += _grouped("-", self._seen - seen) + _grouped("+", seen - self._seen)
        self._logged.clear()
        self._seen = seen
        return sight

    def _status_notes(self):
        """Yield what speakers tell each other, and their successors, in a ServiceL2Status."""
        for obj in self.cluster.server.objects["servicel2statuses"].values():
            if notes := obj["metadata"].get("annotations"):
                yield f"status notes {obj.get('status', {}).get('node')} {_text(notes)}"

    async def skip(self, *patches, for_s=REPORT_S):
        """Take a step that another story tells."""
        before = len(self.lines)
        await self.step("", *patches, for_s=for_s)
        del self.lines[before:]

    def ask_bgp_status(self, name):
        self.lines += (
            f"ferrolb bgp: {x.decode().strip()}" for x in self.cluster[name].bgp_status()
        )

    def text(self):
        text = "\n".join(self.lines[1:]).replace(f"version={ferrolb.__version__}", "version=OURS")
        return _TIME.sub("TIME", _FRACTION.sub(r"\1.x", text)) + "\n"


def _text(fields):
    return " ".join(f"{name}={json.dumps(fields[name], sort_keys=True)}" for name in sorted(fields))


def _grouped(sign, lines):
    """Put the fields of one fact on one line."""
    groups = defaultdict(list)
    for line in sorted(lines):
        match = re.fullmatch(r"(fact \w+ \w+)\.(.*)", line)
        head, rest = match.groups() if match else (line, "")
        groups[head].append(rest)
    return [f"{sign} {head} {'; '.join(rests)}".rstrip() for head, rests in groups.items()]


@asynccontextmanager
async def transcribed(name, programs, *patches):
    """Yield the transcript of programs that are about to start."""
    async with running(programs, *patches, for_s=0) as cluster:
        transcript = Transcript(cluster)
        yield transcript
    path = FOLDER / f"{name}.txt"
    if os.environ.get("FERROLB_REWRITE_TRANSCRIPTS"):
        path.write_text(transcript.text())
    expected, found = path.read_text().splitlines(), transcript.text().splitlines()
    if found != expected:
        difference = unified_diff(expected, found, str(path), "this run", n=1, lineterm="")
        raise AssertionError("\n".join([*difference, "If intended: FERROLB_REWRITE_TRANSCRIPTS=1"]))
