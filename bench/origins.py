"""Which commit, programs and machine the samples come from."""

from collections.abc import Mapping

from bench.rows import SECTIONS
from bench.saved import Run
from bench.versions import Version


def to_origins(run: Run, apart: Mapping[str, Version]) -> str:
    """Return a sentence for each commit. `apart` has the cases with a file of their own."""
    measured = [case for case in SECTIONS if run.commit_of(case)]
    origin_of = {case: _origin(run, case) for case in measured}
    for name, version in apart.items():
        alike = (case for case in measured if run.circumstances_of(case).ferrolb == version)
        unknown = f"sources with the digest {version.source}"
        origin_of[name] = next((origin_of[case] for case in alike), unknown)
    cases_of: dict[tuple[Version, str], list[str]] = {}
    for case, origin in origin_of.items():
        version = apart.get(case) or run.circumstances_of(case).ferrolb
        cases_of.setdefault((version, origin), []).append(f"`{case}`")
    if len(cases_of) == 1:
        [(_, origin)] = cases_of
        return f"All samples come from {origin}."
    lines = (f"- {', '.join(cases)}: {origin}." for (_, origin), cases in cases_of.items())
    return "The samples come from these builds:\n\n" + "\n".join(lines)


def _origin(run: Run, case: str) -> str:
    """Name one commit for all cases with the same code, although later ones added samples."""
    own = run.circumstances_of(case)
    commit = next(
        done.commit
        for step, done in run.done.items()
        if run.circumstances_of(step.case).ferrolb == own.ferrolb
    )
    machine = "{cores} cores of {cpu} with {kernel}".format_map(own.machine)
    return (
        f"commit {commit}, beside MetalLB {own.metallb}, with {own.python} and {own.kubernetes}, "
        f"on {machine}"
    )
