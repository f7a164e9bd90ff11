"""Each test gets a Debian 13 of its own, so that no command profits from what another installed."""

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.fresh_debian.workstation import (
    REPOSITORY,
    Workstation,
    add_python,
    bootstrap,
    clone_into,
)


@pytest.fixture(scope="session")
def debian(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The root of a system on which nothing has run."""
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(REPOSITORY / "scripts")
        from image_mirrors import main_mirrors  # noqa: PLC0415

    root = tmp_path_factory.mktemp("debian") / "root"
    bootstrap(root, main_mirrors()[0])
    yield root
    shutil.rmtree(root)


@pytest.fixture
def workstation(debian: Path, tmp_path: Path) -> Iterator[Workstation]:
    machine = Workstation(tmp_path / "root")
    subprocess.run(["cp", "--archive", debian, machine.root], check=True)
    add_python(machine.root)
    clone_into(machine.clone)
    yield machine
    shutil.rmtree(machine.root)
