"""Runs `ferrolb explain`, and pastes its remedies into a shell."""

import os
import subprocess
from dataclasses import dataclass

from click.testing import CliRunner
from tests.support.cluster import Kubectl, wait_until
from tests.support.short_answers import assert_short

from ferrolb.cli.root import root


@dataclass(frozen=True)
class Output:
    status: int
    text: str

    @property
    def first(self) -> str:
        return self.text.partition("\n")[0]

    @property
    def do(self) -> str:
        return self.text.partition("\nDo:\n")[2]


def explain(*words: str) -> Output:
    """Run the command in this process, which makes polling cheap."""
    result = CliRunner().invoke(root, ["explain", *words], catch_exceptions=False)
    if not any(word.startswith("-o") for word in words):
        assert_short(result.output)
    return Output(result.exit_code, result.output)


def wait_explained(cluster: Kubectl, subject: str, status: int, cause: str = "") -> Output:
    """Wait for this exit status, with the cause in the first line."""
    seen = []

    def check() -> bool:
        seen[:] = [explain(*subject.split(), f"--kubeconfig={cluster.kubeconfig}")]
        return seen[0].status == status and cause in seen[0].first

    try:
        wait_until(f"explain {subject} exits with {status}: {cause}", check)
    finally:
        print(*(one.text for one in seen))  # noqa: T201
    return seen[0]


def paste(cluster: Kubectl, output: Output) -> None:
    """Run the lines below `Do:` unchanged; each must succeed."""
    assert output.do, output.text
    paste_lines(cluster, output.do)


def paste_lines(cluster: Kubectl, lines: str) -> None:
    done = subprocess.run(
        ["sh", "-e"],
        input=lines,
        env={**os.environ, **cluster.environment},
        capture_output=True,
        text=True,
        timeout=200,
        check=False,
    )
    assert done.returncode == 0, f"{lines}\n{done.stderr}"
