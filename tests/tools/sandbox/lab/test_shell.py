import sys
from pathlib import Path

import pytest

from ferrolb.sandbox.lab import path_command

FOLDER = Path(sys.prefix) / "bin"


@pytest.mark.parametrize(
    ("path", "is_elsewhere", "is_needed"),
    [
        (f"{FOLDER}:/usr/bin", False, False),
        (f"{FOLDER}:/usr/bin", True, True),
        ("/nowhere", False, True),
        ("/nowhere", True, True),
    ],
)
def test_path_is_told_where_a_shell_lacks_it(monkeypatch, path, is_elsewhere, is_needed):
    monkeypatch.setenv("PATH", path)
    told = path_command(is_elsewhere=is_elsewhere)
    assert told == (f'export PATH={FOLDER}:"$PATH"' if is_needed else "")
