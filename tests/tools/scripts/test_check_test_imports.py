"""`make check` refuses a file that imports a test file, in each form of the statement."""

import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[3] / "scripts/check_test_imports.py"


def check(root, source):
    (root / "tests").mkdir()
    (root / "tests/test_a.py").write_text(source)
    return subprocess.run(
        [sys.executable, SCRIPT, root], capture_output=True, text=True, check=False
    )


@pytest.mark.parametrize(
    "source",
    [
        "from tests.lab.test_b import helper",
        "from tests.lab import helper, test_b as base",
        "import tests.lab.test_b",
        "from .test_b import helper",
        "def late():\n    from . import test_b",
    ],
)
def test_an_import_of_a_test_file_is_refused(tmp_path, source):
    done = check(tmp_path, source)
    assert done.returncode == 1
    assert "tests/test_a.py imports test_b;" in done.stderr


def test_shared_modules_and_text_are_allowed(tmp_path):
    done = check(tmp_path, 'from tests.support.lab import helper\nTEXT = "import tests.test_b"')
    assert (done.returncode, done.stderr) == (0, "")
