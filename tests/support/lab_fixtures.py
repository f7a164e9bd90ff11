"""Labs for tests: fresh, owned by the test's process, skipped where the machine cannot run them."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from ferrolb.sandbox.lab import Lab, LabOptions, check_machine


@pytest.fixture(scope="session")
def namespaces() -> None:
    """Skip where there are no network namespaces to be had; the reason says what to do about it."""
    if problems := check_machine():
        why = "; ".join(f"{problem.text}: {problem.advice}" for problem in problems)
        pytest.skip(f"the lab was left out: {why}")


@pytest.fixture(scope="module")
def start_lab(
    namespaces: None, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., Lab]]:
    """Start labs by `LabOptions` fields; all of them end with the module's tests."""
    with ExitStack() as stack:

        def start(**fields):
            root = tmp_path_factory.mktemp("lab")
            return stack.enter_context(Lab.up(LabOptions(root=root, **fields)))

        yield start
