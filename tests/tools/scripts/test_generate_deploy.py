"""The CRDs in deploy/ are those of the package."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.installers import ROOT

from ferrolb.model.crds import crd_names


def generate(script: Path, *arguments: str) -> int:
    return subprocess.run([sys.executable, script, *arguments], check=False).returncode


@pytest.mark.rule("C-31")
def test_deployed_definitions_are_those_of_the_package() -> None:
    assert generate(ROOT / "scripts" / "generate_deploy.py", "--check") == 0


def test_generating_writes_mends_and_removes(tmp_path: Path) -> None:
    script = tmp_path / "scripts" / "generate_deploy.py"
    for folder in ("scripts", "deploy", "charts"):
        shutil.copytree(ROOT / folder, tmp_path / folder, symlinks=True)
    crds = tmp_path / "deploy" / "crds"
    shutil.rmtree(crds)
    assert generate(script, "--check") == 1
    assert generate(script) == 0
    assert generate(script, "--check") == 0
    assert sorted(path.stem for path in crds.glob("*.yaml")) == list(crd_names())
    (crds / "communities.metallb.io.yaml").write_text("changed")
    (crds / "another.yaml").write_text("kind: Another")
    assert generate(script, "--check") == 1
    assert generate(script) == 0
    assert generate(script, "--check") == 0
    assert not (crds / "another.yaml").exists()
