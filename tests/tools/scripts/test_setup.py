"""What each target installs. apt-get, systemctl and id are stand-ins on a nearly empty PATH."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
LIGHT = {"test-accidents", "test-long", "test-ovn", "test-seeds", "test-simulation"}


@pytest.fixture
def machine(tmp_path):
    """The only folder of programs on a machine, whose user is root."""
    for name in ("bash", "dirname", "grep", "make", "sed", "find", "mktemp", "rm"):
        (tmp_path / name).symlink_to(shutil.which(name))
    add_program(tmp_path, "id", "echo 0")
    add_program(tmp_path, "uname", '[ "$1" = -s ] && echo Darwin || echo arm64')
    return tmp_path


def add_program(machine, name, script='echo "${0##*/} $*" >&2'):
    (machine / name).write_text(f"#!/bin/sh\n{script}\n")
    (machine / name).chmod(0o755)


def run(machine, *command, **variables):
    environment = {"PATH": str(machine), **variables}
    return subprocess.run(
        command, cwd=ROOT, env=environment, capture_output=True, text=True, check=False
    )


def groups(machine, *goals):
    """Return the groups of packages that make would install, in their order."""
    add_program(machine, "apt-get")
    plan = run(machine, "make", "--dry-run", "--no-builtin-rules", *goals).stdout
    calls = re.findall(r"^scripts/(?:setup.sh .venv|install_packages.sh) (.*)", plan, re.MULTILINE)
    return " ".join(calls).split()


@pytest.mark.parametrize(
    ("goals", "expected"),
    [
        ("run", "lab"),
        ("run MODE=bgp", "lab router"),
        ("test", "lab"),
        ("image", "image"),
        ("image push", "push image"),
        ("test-ovn", "lab tests ovn"),
        ("check", ""),
    ],
)
def test_a_first_step_installs_only_its_own_packages(machine, goals, expected):
    assert groups(machine, *goals.split()) == expected.split()


def test_every_other_suite_installs_all_that_tests_would_skip_without(machine):
    makefile = (ROOT / "Makefile").read_text()
    targets = set(re.findall(r"^(test-[a-z-]+):", makefile, re.MULTILINE)) - LIGHT
    assert len(targets) > 25
    for target in (*targets, "setup", "envtest", "cluster", "coverage", "bench", "profile"):
        assert {"lab", "tests", "servers", "nodes"} <= set(groups(machine, target)), target


def test_root_is_told_first_and_gets_no_service(machine):
    add_program(machine, "apt-get")
    add_program(machine, "systemctl", 'echo "$*"')
    done = run(machine, "scripts/install_packages.sh", "ovn")
    assert done.stderr.startswith("installing: ovn-central ovn-host")
    assert re.search("apt-get install .* ovn-central ovn-host", done.stderr)
    assert "disable --quiet ovn-host\nstop --quiet ovn-host\n" in done.stdout


@pytest.mark.parametrize(("strict", "status"), [("", 0), ("1", 1)])
def test_without_apt_get_a_missing_tool_is_named_and_fails_only_ci(machine, strict, status):
    done = run(machine, "scripts/install_packages.sh", "lab", FERROLB_TEST_STRICT=strict)
    assert done.returncode == status
    assert "curl" in done.stderr
    assert "apt-get" not in done.stderr


def test_another_user_hears_of_skopeo_before_the_build(machine):
    add_program(machine, "apt-get")
    add_program(machine, "id", "echo 1000")
    done = run(machine, "make", "image", "push", "REGISTRY=localhost:1/net")
    assert done.returncode
    assert "sudo apt-get install skopeo" in done.stderr
    assert "image.py" not in done.stdout


def test_without_debian_the_image_needs_only_a_container_tool(machine):
    assert "docker or podman" in run(machine, "make", "image").stderr
    add_program(machine, "docker")
    plan = run(machine, "make", "--dry-run", "--always-make", "image", "ARCH=amd64").stdout
    assert plan.split() == ["scripts/build_in_container.sh", f"{machine}/docker", "--arch", "amd64"]


def add_python(folder, name, version):
    """Add a program that runs Python code as if it had this version."""
    folder.mkdir(parents=True, exist_ok=True)
    pretence = f"import sys; sys.version_info = {version}; sys.executable = '{folder / name}'"
    add_program(folder, name, f'exec {sys.executable} -c "{pretence}; $2"')
    return folder / name


def test_python_is_found_in_pyenvs_folder_although_python3_is_another(machine):
    add_python(machine, "python3", (3, 98))
    wanted = add_python(machine / ".pyenv/versions/3.99.1/bin", "python3", (3, 99))
    settings = {"HOME": str(machine), "FERROLB_PYTHON_VERSION": "3.99"}
    assert run(machine, "scripts/find_python.sh", **settings).stdout == f"{wanted}\n"


def test_without_the_right_python_one_line_says_how_to_get_it(machine):
    python = add_python(machine, "python3", (3, 11))
    done = run(machine, "scripts/setup.sh", machine / "venv", "lab", PYTHON=str(python))
    [line] = done.stderr.splitlines()
    assert done.returncode == 1
    assert f"uv python install {(ROOT / '.python-version').read_text().strip()}`" in line


@pytest.mark.parametrize(("version", "is_replaced"), [((3, 11), True), ((3, 14), False)])
def test_a_venv_of_another_python_is_replaced_however_new(machine, version, is_replaced):
    add_python(machine / "venv/bin", "python", version)
    (machine / "venv/.set-up").touch()
    plan = run(machine, "make", "--dry-run", "kubectl", f"VENV={machine}/venv").stdout
    assert (f"scripts/setup.sh {machine}/venv\n" in plan) == is_replaced


def test_a_mac_gets_no_kubectl_for_linux(machine):
    done = run(machine, "scripts/fetch_kubectl.sh", machine)
    assert done.returncode == 0
    assert "install the one for Darwin arm64" in done.stderr
