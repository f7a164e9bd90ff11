"""Released import paths keep working."""

import importlib
import importlib.resources
import re
import subprocess
import sys
from pathlib import Path

import pytest

from ferrolb._compat.modules import _MOVED, _current

ROOT = Path(__file__).parents[2]
RELEASED = ROOT / "tests/vectors/released"

IMPORT_EACH = """
import importlib, importlib.util, sys
for name in sys.argv[1:]:
    try:
        if name.endswith(".__main__"):  # importing it would run it
            assert importlib.util.find_spec(name), name
        else:
            importlib.import_module(name)
    except ModuleNotFoundError:
        print(name)
"""


def python(*words):
    return subprocess.run([sys.executable, *words], capture_output=True, text=True, check=False)


def missing(modules):
    done = python("-c", IMPORT_EACH, *modules)
    assert done.stderr == ""
    return set(done.stdout.split())


def documented(words):
    """Return the modules in the paragraph or item of the manual that begins with these words."""
    text = (ROOT / "docs/api.md").read_text().split(words)[1].split("\n\n")[0]
    return set(re.findall(r"`(ferrolb[\w.]+)`", text))


def test_every_released_module_imports_unless_it_is_documented_as_removed():
    modules = (RELEASED / "modules.txt").read_text().split()
    assert len(modules) == 1027
    assert missing(modules) == documented("Removed modules:")


def test_every_name_that_a_package_exported_in_a_release_is_still_there():
    rows = [line.split() for line in (RELEASED / "names.txt").read_text().splitlines()]
    names = [(package, name) for package, *exported in rows for name in exported]
    assert len(names) == 731
    assert [one for one in names if not hasattr(importlib.import_module(one[0]), one[1])] == []


def test_the_example_of_a_path_that_is_not_kept_is_true():
    example = documented("Inner modules that moved before")
    assert missing(example) == example != set()


def test_old_and_new_path_give_the_same_module():
    for old in (*_MOVED, "devserver.journal.files", "kube.l2_status", "speaker.reunion"):
        module = importlib.import_module(f"ferrolb.{old}")
        assert module.__spec__.name == f"ferrolb.{_current(old)}" != f"ferrolb.{old}"
        assert module is sys.modules[module.__spec__.name]


def test_class_is_the_same_if_the_old_path_is_imported_first():
    code = (
        "import ferrolb.lab.judge; from ferrolb.sandbox.lab import Judge\n"
        "print(ferrolb.lab.judge.Judge is ferrolb.lab.Judge is Judge)"
    )
    assert python("-c", code).stdout == "True\n"


def test_module_runs_by_both_paths():
    old = python("-m", "ferrolb.lab.watching", "/no/such/lab")
    new = python("-m", "ferrolb.sandbox.lab.judging.watching", "/no/such/lab")
    assert "/no/such/lab/witness.json" in old.stderr
    assert old.stderr == new.stderr


def test_data_files_are_found_by_the_old_path():
    assert importlib.resources.files("ferrolb.demo").joinpath("manifests").is_dir()


def test_store_and_apimachinery_need_no_extra():
    code = "import sys; sys.modules['starlette'] = None; import ferrolb.store, ferrolb.apimachinery"
    assert python("-c", code).stderr == ""


def test_unknown_module_is_reported_by_the_name_that_was_asked_for():
    with pytest.raises(ModuleNotFoundError, match=r"'ferrolb\.lab\.nothing'"):
        importlib.import_module("ferrolb.lab.nothing")
