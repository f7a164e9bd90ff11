"""A release repeats the README's cases, and those whose program has changed."""

import subprocess
from dataclasses import replace

import pytest
from bench import saved
from bench.cases import CASES, Step
from bench.outdated import outdated_cases
from bench.trial import Product

OF_README = {"death", "clients", "connections", "large"}


def outdated_after(changed, root, commit="HEAD"):
    file = root / changed
    file.parent.mkdir(parents=True)
    file.write_text("before")
    for words in ("init", "add .", "-c user.name=a -c user.email=a@example.org commit -m first"):
        subprocess.run(["git", *words.split()], cwd=root, check=True, capture_output=True)
    file.write_text("after")
    run = saved.Run.read(saved.PUBLISHED)
    done = replace(next(iter(run.done.values())), commit=commit)
    steps = {Step(case, Product.FERROLB, 1): done for case in CASES}
    return set(outdated_cases(replace(run, done=steps), root))


@pytest.mark.parametrize(
    ("changed", "others"),
    [
        ("docs/bgp.md", set()),
        ("src/ferrolb/diagnostics/__init__.py", {"commands"}),
        ("src/ferrolb/controller/program.py", {"controller", "reservations", "takeover"}),
        ("src/ferrolb/platform/clock.py", set(CASES)),
        ("requirements/run.txt", set(CASES)),
        ("bench/rest.py", {"rest", "virtual"}),
        ("bench/quota.py", {"many", "thousand", "busy", "starved"}),
    ],
)
def test_only_the_cases_whose_code_has_changed_are_repeated(tmp_path, changed, others):
    assert outdated_after(changed, tmp_path) == OF_README | others


def test_samples_of_an_unknown_commit_are_repeated(tmp_path):
    assert outdated_after("docs/bgp.md", tmp_path, commit="0123abcd") == set(CASES)
