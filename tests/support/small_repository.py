"""A repository with our Makefile and scripts, in which every part and suite takes no time."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
ENVIRONMENT = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
SCRIPTS = (
    "changelog",
    "image",
    "long_suites",
    "release",
    "release_gate",
    "results",
    "run_parts",
    "version",
)
ENTRY = f"""
GATE = test +site
OURS = --old-file=setup STAMP= BIN={Path(sys.executable).parent} RELEASE_PARTS='$(GATE)'
release test-long: ; @$(MAKE) --no-print-directory --file=Makefile $(OURS) $@
lock: ; @[ ! -e ../$@.sh ] || . ../$@.sh
.DEFAULT:
\t@echo $@$(MINUTES) >> ../ran; cp src/ferrolb/__init__.py ../tested
\t@[ ! -e ../$@.sh ] || . ../$@.sh
"""
"""Make prefers this GNUmakefile. A part notes its name, and runs its script if there is one."""
OWN_FILES = {
    "GNUmakefile": ENTRY,
    "README.md": "# FerroLB\n",
    "charts/ferrolb/values.yaml": "new: true\n",
    "requirements/run.txt": "library==1\n",
    "tests/results.tsv": "",
}


def run(folder, *command, check=True):
    environment = ENVIRONMENT | {"TMPDIR": str(folder.parent)}  # for its own lock of suites
    return subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=check
    )


def git(folder, *arguments):
    return run(folder, "git", *arguments).stdout.strip()


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def commit(folder, files):
    write(folder, files)
    git(folder, "add", ".")
    git(folder, "commit", "-m", "Change")


def make_repository(folder, files):
    git(folder.parent, "init", folder)
    git(folder, "config", "user.name", "Test")
    git(folder, "config", "user.email", "test@example.org")
    names = (
        "Makefile",
        ".gitignore",
        ".gitattributes",
        *(f"scripts/{name}.py" for name in SCRIPTS),
    )
    copies = {name: (ROOT / name).read_text() for name in names}
    commit(folder, copies | OWN_FILES | files)
    return folder


def set_recipe(folder, target, script):
    (folder.parent / f"{target}.sh").write_text(script)


def result_line(target, result, *, finished="2000-01-01T00:00:00Z"):
    """Return a line of tests/results.tsv, from a run on other files."""
    return f"{finished}\t{target}\t{result}\t1\t0a1b2c3d\tcode\tmanual\n"


def add_results(folder, *lines):
    """Append lines, as a merge does."""
    with (folder / "tests/results.tsv").open("a") as file:
        file.writelines(lines)


def targets_run_by(folder, *arguments, passes=True):
    """Run make, and return the parts or suites that it ran."""
    (log := folder.parent / "ran").write_text("")
    done = run(folder, "make", *arguments, check=False)
    assert (done.returncode == 0) == passes, done.stdout + done.stderr
    return log.read_text().split()
