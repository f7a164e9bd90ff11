"""The build refuses an image whose programs cannot start."""

import importlib
import subprocess

import pytest
from tests.image.conftest import REPOSITORY


@pytest.fixture
def checks(monkeypatch):
    monkeypatch.syspath_prepend(REPOSITORY / "scripts")
    return importlib.import_module("image_check")


@pytest.fixture
def root(image, tmp_path):
    """A copy of the image, from which files may be deleted."""
    subprocess.run(["cp", "--archive", "--link", image.root, tmp_path / "root"], check=True)
    return tmp_path / "root"


@pytest.mark.parametrize("library", ["libzstd.so", "libgcc_s.so", "ld-linux"])
def test_a_missing_library_is_named_although_this_machine_has_it(checks, root, library):
    for file in root.glob(f"usr/lib/*/{library}*"):
        file.unlink()
    with pytest.raises(checks.ImageError, match=f"the image lacks .*{library}.*, needed by /usr/"):
        checks.check_libraries(root)


def test_a_missing_module_is_named(checks, root):
    [module] = root.glob("usr/lib/python3.*/ssl.py")
    module.unlink()
    with pytest.raises(checks.ImageError, match=r"does not start .* module 'ssl' was not found"):
        checks.start_programs(root)
