"""Runs `ferrolb status` and `ferrolb preflight`."""

import json
from typing import Any, NamedTuple

from click.testing import CliRunner
from tests.support.cluster import Kubectl, wait_until
from tests.support.short_answers import assert_short

from ferrolb.cli.root import root


class Output(NamedTuple):
    status: int
    text: str

    @property
    def first(self) -> str:
        return self.text.partition("\n")[0]


def ask(*words: str) -> Output:
    """Run a command in this process."""
    result = CliRunner().invoke(root, words, catch_exceptions=False)
    if not any(word.startswith("-o") for word in words):
        assert_short(result.output)
    return Output(result.exit_code, result.output)


def printed(cluster: Kubectl, *words: str) -> str:
    """Return a command's standard output. It runs in this process, which makes polling cheap."""
    arguments = [*words, f"--kubeconfig={cluster.kubeconfig}"]
    return CliRunner().invoke(root, arguments, catch_exceptions=False).stdout


def codes_of(answer: dict[str, Any]) -> set[str]:
    """Return the codes of all findings."""
    return {one["code"] for one in (answer, *answer["causes"])} - {"", "works"}


def wait_codes(cluster: Kubectl, command: str, *codes: str) -> dict[str, Any]:
    """Wait until the command has exactly these findings; return its JSON."""
    answer: dict[str, Any] = {}

    def check() -> bool:
        answer.update(json.loads(ask(command, "-ojson", f"--kubeconfig={cluster.kubeconfig}").text))
        return codes_of(answer) == set(codes)

    try:
        wait_until(f"{command} finds {codes}", check)
    except AssertionError as error:
        error.add_note(str(answer))
        raise
    return answer
