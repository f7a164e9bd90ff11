"""A command that cannot run here says why in one line."""

import re
import subprocess
import sys
import tomllib

import pytest
from tests.support.checking import ask
from tests.support.installers import ROOT

from ferrolb.cli import extras

PIP = f"{sys.executable} -m pip install"


@pytest.mark.parametrize(
    ("words", "extra", "status"),
    [
        ("ui", "ui", 2),
        ("devserver", "devserver", 1),
        ("demo", "devserver", 1),
        ("lab up", "devserver", 1),
    ],
)
def test_a_missing_extra_gives_the_command_that_installs_it(words, extra, status):
    source = (
        "import sys; sys.modules['starlette'] = None; import ferrolb.cli.extras as e; "
        "e.NEWEST_FOR_CEL = (4, 0); import ferrolb.cli; ferrolb.cli.main()"
    )
    done = subprocess.run(
        [sys.executable, "-c", source, *words.split()], capture_output=True, text=True, check=False
    )
    [text] = done.stderr.splitlines()
    assert (done.returncode, f'needs the extra "{extra}". Run: {PIP} "' in text) == (status, True)
    assert text.endswith(f'"{extras.EXTRAS[extra]["starlette"]}"')


@pytest.mark.parametrize("has_uv", [False, True])
def test_the_command_works_where_there_is_no_pip(monkeypatch, tmp_path, has_uv):
    for module in ("pip", "jinja2"):
        monkeypatch.setitem(sys.modules, module, None)
    (tmp_path / "uv").touch(0o755 if has_uv else 0o644)
    monkeypatch.setenv("PATH", str(tmp_path))
    wanted = f"uv pip install --python {sys.executable}" if has_uv else f"ensurepip && {PIP}"
    assert ask("ui").first.endswith(f'{wanted} "jinja2>=3.1.6"')


def test_a_python_that_is_too_new_for_the_dev_server_is_named(monkeypatch):
    monkeypatch.setitem(sys.modules, "cel_expr_python", None)
    monkeypatch.setattr(extras, "NEWEST_FOR_CEL", (3, 10))
    text = ask("demo").text
    assert "needs Python 3.10, because the library cel-expr-python" in text
    assert re.search(r"un: uv tool install --force --python 3.10 '\S+\[ui,devserver]'$", text)


def test_only_excluded_interfaces_need_re2(tmp_path):
    (tmp_path / "excluded.yaml").write_text("announcedInterfacesToExclude: [a]")
    source = (
        "import sys; sys.modules['re2'] = None; from pathlib import Path; "
        "import ferrolb.diagnostics.collect, ferrolb.speaker.files as files; "
        "print(files.read_excluded(Path('absent'))); files.read_excluded(Path('excluded.yaml'))"
    )
    done = subprocess.run(
        [sys.executable, "-c", source], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert (done.stdout, 'needs the extra "speaker"' in done.stderr) == ("None\n", True)
    assert "re2" not in str(
        tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    )


def test_the_named_libraries_are_those_of_the_package():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    for extra, modules in extras.EXTRAS.items():
        declared = project["optional-dependencies"][extra]
        assert [one.partition(";")[0] for one in declared] == list(modules.values())
    marker = f"python_version < '3.{extras.NEWEST_FOR_CEL[1] + 1}'"
    assert marker in project["optional-dependencies"]["devserver"][0]


@pytest.mark.parametrize("system", ["darwin", "win32"])
@pytest.mark.parametrize(
    "words",
    [
        "controller",
        "speaker --node-name=n1",
        "devserver",
        "envtest",
        "lab up",
        "bgp",
        "demo --help",
    ],
)
def test_a_program_for_linux_says_so(monkeypatch, system, words):
    monkeypatch.setattr("sys.platform", system)
    assert ask(*words.split()) == (1, f"Error: ferrolb {words.split()[0]} runs only on Linux.\n")
