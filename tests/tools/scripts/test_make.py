"""`make help`, the parts of `make test-all`, and the download of manifests."""

import hashlib
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.metallb_published import newest_release, with_manifest

ROOT = Path(__file__).parents[3]
MANIFEST = "metallb-v1.2.3-frr-k8s.yaml"


def run(*argv, cwd=ROOT, path="/usr/bin:/bin", **env):
    env["PATH"] = str(path)
    return subprocess.run(argv, cwd=cwd, env=env, capture_output=True, text=True, check=False)


def test_the_help_fits_one_screen():
    lines = run("make", "help").stdout.splitlines()
    assert 10 < len(lines) < 24
    assert max(map(len, lines)) <= 80


@pytest.mark.parametrize(
    ("first", "strict", "status", "ending"),
    [
        ("good", "1", 0, "== passed\ngood"),
        ("bad", "", 1, "== FAILED\nbad"),
        ("+waiting", "1", 0, "waiting: in the background"),
        ("+bad", "", 1, "== FAILED\nbad"),
        ("bad:go", "", 0, "== left out\nbad: needs Go"),
        ("bad:go", "1", 1, "== left out\nbad: needs Go"),
    ],
)
def test_no_part_stops_the_next(tmp_path, first, strict, status, ending):
    (tmp_path / "make").symlink_to(shutil.which("make"))
    waiting = "waiting: ; until [ -e ran ]; do :; done"
    (tmp_path / "Makefile").write_text(f"good: ; :\nbad: ; exit 1\nlast: ; : >ran\n{waiting}\n")
    argv = sys.executable, ROOT / "scripts/run_parts.py", first, "last"
    done = run(*argv, cwd=tmp_path, path=tmp_path, TMPDIR=str(tmp_path), FERROLB_TEST_STRICT=strict)
    assert (done.returncode, (tmp_path / "ran").exists()) == (status, True)
    assert ending in done.stdout


def test_the_summary_ends_with_the_failed_test_and_its_message(tmp_path):
    (tmp_path / "test_it.py").write_text("def test_loss(): raise OSError('3 requests\\nlost')")
    (tmp_path / "Makefile").write_text(
        f"bad: ; {sys.executable} -m pytest -p tests.support.outcomes\nlast: ; :\n"
    )
    argv = sys.executable, ROOT / "scripts/run_parts.py", "bad", "last"
    done = run(*argv, cwd=tmp_path, TMPDIR=str(tmp_path), PYTHONPATH=str(ROOT))
    last = done.stdout.splitlines()[-1]
    assert last.startswith("test_it.py::test_loss: ")
    assert last.endswith("OSError: 3 requests lost")


@pytest.mark.parametrize(
    ("calls", "passes"),
    [
        (["-k skipped"], False),
        (["-k skipped -p xdist.plugin -n 1"], False),
        (["-p xdist.plugin -n 1"], True),
        (["-k passed", "-k skipped"], True),
        (["--collect-only"], True),
    ],
)
def test_a_part_that_skips_every_test_fails(tmp_path, calls, passes):
    tests = "import pytest\ndef test_passed(): pass\ndef test_skipped(): pytest.skip()"
    (tmp_path / "test_it.py").write_text(tests)
    command = f"{sys.executable} -m pytest --disable-plugin-autoload -p tests.support.outcomes"
    recipe = " && ".join(f"{command} {call}" for call in calls)
    (tmp_path / "Makefile").write_text(f"other: ; {command}\npart: ; {recipe}\n")
    argv = sys.executable, ROOT / "scripts/run_parts.py", *([] if passes else ["other"]), "part"
    done = run(*argv, cwd=tmp_path, TMPDIR=str(tmp_path), PYTHONPATH=str(ROOT))
    assert (done.returncode == 0) == passes, done.stdout + done.stderr
    assert done.stdout.endswith("== FAILED\npart: every test was skipped\n") != passes


def test_a_second_run_waits_for_the_first(tmp_path):
    def start(part):
        argv = sys.executable, ROOT / "scripts/run_parts.py", part
        environment = {"PATH": "/usr/bin:/bin", "TMPDIR": str(tmp_path)}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        return subprocess.Popen(argv, cwd=tmp_path, env=environment, text=True, **pipes)

    (tmp_path / "Makefile").write_text("first: ; cat; touch ended\nsecond: ; test -e ended\n")
    with start("first") as first:
        assert first.stdout.readline() == "== make first\n"
        with start("second") as second:
            said = second.stdout.readline()
            first.communicate()
            second.communicate()
    assert "waiting for another suite" in said
    assert second.returncode == 0


def test_a_part_in_the_background_has_its_own_temporary_folder(tmp_path):
    (tmp_path / "Makefile").write_text("part: ; mktemp >made\n")
    argv = sys.executable, ROOT / "scripts/run_parts.py", "+part"
    assert run(*argv, cwd=tmp_path, TMPDIR=str(tmp_path)).returncode == 0
    folder = Path((tmp_path / "made").read_text()).parent
    assert folder.parent == tmp_path
    assert not folder.exists()


def fetch_manifests(tmp_path, *, served="", named="", names=(MANIFEST,), curl=""):
    """Run the script for manifests whose checksum is that of the text `right`."""
    script = shutil.copy(ROOT / "scripts/fetch_manifests.sh", tmp_path)
    checksum = hashlib.sha256(b"right").hexdigest()
    (tmp_path / "manifests.sha256").write_text("".join(f"{checksum}  {one}\n" for one in names))
    curl = curl or f'[[ "$*" = */v1.2.3/config/manifests/metallb-frr-k8s.yaml ]] && printf {served}'
    for name, text in {"go": "exit 1", "curl": curl}.items():
        (tmp_path / name).write_text(f"#!/bin/bash\necho {name} >>asked\n{text}\n")
        (tmp_path / name).chmod(0o755)
    return run(script, "out", cwd=tmp_path, path=f"{tmp_path}:/usr/bin", FERROLB_MANIFESTS=named)


@pytest.mark.parametrize(("status", "asked"), [(28, 1), (22, 3)], ids=["time-out", "not-found"])
def test_a_release_that_no_source_has_is_a_warning_after_one_time_out(tmp_path, status, asked):
    names = [f"metallb-{one}-native.yaml" for one in ("v1.0.0", "v1.9.0", "v1.10.0", "v2.0.0")]
    for name in names[1:3]:
        (tmp_path / name).write_text("right")
    names.append("metallb-v2.0.0-frr.yaml")
    done = fetch_manifests(tmp_path, named=".", names=names, curl=f"exit {status}")
    assert done.returncode == 0
    assert "warning: cannot get the manifests of MetalLB v1.0.0 v2.0.0;" in done.stderr
    assert done.stderr.endswith("the newest that is here: v1.10.0\n")
    assert (tmp_path / "asked").read_text().split() == ["curl"] * asked


def test_tests_take_the_newest_manifest_that_is_not_newer_than_the_programs(tmp_path):
    assert newest_release(folder=tmp_path) == "none"
    for release in ("v1.9.0", "v1.10.0"):
        (tmp_path / f"metallb-{release}-native.yaml").touch()
    assert newest_release(folder=tmp_path) == "v1.10.0"
    assert with_manifest("v1.10.0", folder=tmp_path) == "v1.10.0"
    assert with_manifest("v1.9.1", folder=tmp_path) == "v1.9.1 (manifest of v1.9.0)"


@pytest.mark.parametrize("named", ["mine", "out"])
def test_a_named_folder_gives_its_recordings_and_what_it_lacks_is_downloaded(tmp_path, named):
    (tmp_path / named / "operator").mkdir(parents=True)
    (tmp_path / named / "operator/native.yaml").write_text("recorded")
    assert fetch_manifests(tmp_path, served="right", named=named).returncode == 0
    assert (tmp_path / "out" / MANIFEST).read_text() == "right"
    assert (tmp_path / "out/operator/native.yaml").read_text() == "recorded"
    assert not (tmp_path / "mine" / MANIFEST).exists()


@pytest.mark.parametrize(
    ("served", "local", "error"),
    [
        ("right", "", ""),
        ("wrong", "", "checksum"),
        ("wrong", "right", ""),
        ("right", "wrong", "checksum"),
    ],
)
def test_a_manifest_is_kept_only_with_its_checksum(tmp_path, served, local, error):
    (tmp_path / MANIFEST).write_text(local)
    done = fetch_manifests(tmp_path, served=served, named="." if local else "")
    assert error in done.stderr
    assert (done.returncode == 0) == (tmp_path / "out" / MANIFEST).exists() == (not error)
