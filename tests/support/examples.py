"""The manual's examples: a page's code blocks, and a reader who follows them from top to bottom.

The reader applies each `yaml` block and types each command of a `console` block. `$` is a terminal
with kubectl, `[HOST]$` a host of the lab. Where the page shows a command's output, the reader
waits for it, so such a command must change nothing. In that output, `…` stands for any part of a
line, or alone for any number of lines.
"""

import os
import re
import subprocess
import sys
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from tests.fakes.devserver import SHORT_LIVED
from tests.support.cluster import Kubectl, wait_until
from tests.support.installers import ROOT

from ferrolb.sandbox.lab import Lab

_HEADING_OR_BLOCK: Final = re.compile(
    r"^#+ (?P<heading>[^\n]+)|^(?P<indent> *)```(?P<language>\w*)\n(?P<text>.*?)^(?P=indent)```$",
    re.MULTILINE | re.DOTALL,
)
_PROMPT: Final = re.compile(r"^(?:\[(\w+)\])?\$ (.+)\n", re.MULTILINE)
_IN_SPEAKER: Final = "kubectl exec -n metallb-system daemonset/speaker -- "
"""The lab's speakers are no containers: what follows runs on n1."""


@dataclass(frozen=True)
class Block:
    heading: str
    language: str
    text: str


def blocks(page: str | Path) -> Iterator[Block]:
    """Return the code blocks of a page, named from the repository's root."""
    return _blocks_in((ROOT / page).read_text(encoding="utf-8"))


def _blocks_in(text: str, heading: str = "") -> Iterator[Block]:
    for found in _HEADING_OR_BLOCK.finditer(text):
        if found["heading"]:
            heading = found["heading"]
        else:
            yield Block(heading, found["language"], found["text"])


def section(page: str, heading: str) -> str:
    """Return the text below a heading, up to the next heading of the same or a higher level."""
    text = (ROOT / page).read_text(encoding="utf-8")
    headings = [one for one in _HEADING_OR_BLOCK.finditer(text) if one["heading"]]
    (own,) = (one for one in headings if one["heading"] == heading)
    level = own[0].index(" ")
    ends = (
        one.start() for one in headings[headings.index(own) + 1 :] if one[0].index(" ") <= level
    )
    return text[own.end() : next(ends, None)]


def is_shown(output: str, shown: str) -> bool:
    """Return whether the output is what a page shows, apart from spacing and empty lines."""

    def lines(text: str) -> list[str]:
        return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]

    pattern = "".join(
        r"(?:.*\n)*" if line == "…\n" else re.escape(line).replace("…", ".*")
        for line in lines(shown)
    )
    return re.fullmatch(pattern, "".join(lines(output))) is not None


@dataclass
class Reader:
    cluster: Kubectl
    lab: Lab | None = None
    instead: dict[str, str] = field(default_factory=dict)
    """What to type in place of these parts of a command."""

    def follow(self, page: str, *, skip: Collection[str] = ()) -> None:
        """Follow a page, except for the blocks right below these headings."""
        found = list(blocks(page))
        assert {one.heading for one in found} >= {*skip}
        self._follow(page, [one for one in found if one.heading not in skip])

    def follow_section(self, page: str, heading: str) -> None:
        """Follow one section of a page, with its subsections."""
        self._follow(page, list(_blocks_in(section(page, heading), heading)))

    def follow_until(self, page: str, heading: str) -> None:
        """Follow a page from its top, and stop at a heading."""
        before, found, _ = (ROOT / page).read_text(encoding="utf-8").partition(f"\n## {heading}\n")
        assert found, f"{page}: no heading {heading}"
        self._follow(page, list(_blocks_in(before)))

    def _follow(self, page: str, found: list[Block]) -> None:
        assert found, f"{page}: no example"
        for block in found:
            if block.language == "yaml":
                self.cluster.apply(block.text)
            elif block.language == "console":
                _, *parts = _PROMPT.split(block.text.replace("\\\n", ""))
                assert parts, f"{page}, {block.heading}: no command"
                for host, command, shown in zip(*[iter(parts)] * 3, strict=True):
                    self._type(host, command, shown, where=f"{page}, {block.heading}")

    def _type(self, host: str | None, command: str, shown: str, *, where: str) -> None:
        for old, new in self.instead.items():
            command = command.replace(old, new)
        if command.startswith(_IN_SPEAKER):
            host, command = "n1", command.replace(_IN_SPEAKER, f"{sys.executable} -m ")
        output = ""

        def answers() -> bool:
            nonlocal output
            status, output = self._run(host, command)
            return status == 0 and (not shown or is_shown(output, shown))

        try:
            assert wait_until("the page's output", answers) if shown else answers()
        except AssertionError as error:
            raise AssertionError(f"{where}: {command}\n{shown}but it printed:\n{output}") from error

    def _run(self, host: str | None, command: str) -> tuple[int, str]:
        argv = ["sh", "-c", command]
        if host:
            assert self.lab is not None
            done = self.lab.exec(host, argv)
        else:
            environment = {**os.environ, **SHORT_LIVED, **self.cluster.environment}
            done = subprocess.run(
                argv, env=environment, capture_output=True, text=True, timeout=200, check=False
            )
        return done.returncode, done.stdout + done.stderr
