"""Whether MetalLB runs, and whether it and FerroLB agree that the configuration is valid."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ferrolb.decisions.config import POOL_CONDITION, SPEAKER_CONDITION, read_conditions
from ferrolb.diagnostics.compare.rules import Rule
from ferrolb.diagnostics.compare.values import Comparison, Subject, different, not_comparable, same

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.config import ConfigError
    from ferrolb.diagnostics.snapshot import ProgramPod, Snapshot
    from ferrolb.model import JsonObject

_SUBJECT: Final = Subject.CONFIGURATION

_RULES: Final = {
    "native bgp mode": Rule.NATIVE_MODE,
    "bfd profiles section set": Rule.NATIVE_MODE,
    "asPathPrepend is only": Rule.NATIVE_MODE,
    "bfd echo enabled": Rule.BFD_ECHO,
}
"""Maps a phrase in a MetalLB configuration error to the documented reason why FerroLB accepts the
configuration."""

_SECRETS: Final = "MetalLB rejects a Secret, and the observer reads none"
_OBSTACLES: Final = {
    "secret ref not found": _SECRETS,
    "secret type mismatch": _SECRETS,
    "password not specified in the secret": _SECRETS,
    "general handler sync state error": "MetalLB could not apply its configuration",
}


class Acceptance(NamedTuple):
    """Whether one of MetalLB's programs and FerroLB agree that the configuration is valid."""

    comparison: Comparison
    is_stale: bool
    """Whether MetalLB's program has rejected the configuration, and still uses an earlier one."""


def compare_configuration(state: JsonObject | None, errors: Sequence[ConfigError]) -> Acceptance:
    """Compare a ConfigurationState of MetalLB with the errors that FerroLB finds."""
    types = (POOL_CONDITION, SPEAKER_CONDITION)
    condition = next(
        (condition for condition in read_conditions(state) if condition.type in types), None
    )
    if condition is None:
        obstacle = "no ConfigurationState is readable; MetalLB writes them since 0.15.3"
        if errors:
            obstacle = f"FerroLB rejects {errors[0].object}, and {obstacle}"
        return Acceptance(not_comparable(_SUBJECT, obstacle), is_stale=False)
    message = condition.message.lower()
    if condition.is_true != bool(errors):
        found = same(_SUBJECT)
    elif errors:
        found = different(_SUBJECT, metallb=["accepted"], ferrolb=[errors[0].summary])
    elif obstacles := [text for words, text in _OBSTACLES.items() if words in message]:
        found = not_comparable(_SUBJECT, obstacles[0])
    else:
        rule = next((rule for words, rule in _RULES.items() if words in message), None)
        found = different(_SUBJECT, metallb=[condition.message], ferrolb=["accepted"], rule=rule)
    return Acceptance(found, is_stale=not condition.is_true)


def find_obstacle(snapshot: Snapshot, pods: Iterable[ProgramPod], *, component: str) -> str:
    """Return why MetalLB's controller or speakers cannot be compared, such as none ready, or ""."""
    installation = snapshot.installation
    if snapshot.unread:
        return min(snapshot.unread.values())
    if not any(pod.is_ready for pod in pods):
        return f"no {component} of MetalLB is ready in the namespace {installation.namespace}"
    if not installation.is_metallb:
        return f"the Pods in the namespace {installation.namespace} do not all run MetalLB"
    return ""
