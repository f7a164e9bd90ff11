"""Builds and reads the status of a ConfigurationState: conditions, result and summary.

MetalLB's conditions keep MetalLB's words, which tools compare. What we add stands in conditions
of our own: the list is keyed by their types, so they disturb no other reader.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import ConfigError
from ferrolb.decisions.config.reading import Reader

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ferrolb.decisions.config.errors import ConfigRemark
    from ferrolb.model import Json, ObjectRef

POOL_CONDITION: Final = "poolReconcilerValid"
"""Type of the condition of the controller's pool reconciler."""

SPEAKER_CONDITION: Final = "configReconcilerValid"
"""Type of the condition of a speaker's configuration reconciler."""

FIELD_CONDITION: Final = "ferrolb.io/fieldsValid"
"""The type of the status condition that gives each configuration error's object and field."""

RIGHTS_CONDITION: Final = "ferrolb.io/rightsGranted"
"""The type of the status condition that lists the RBAC rights that the program lacks."""

DEFINITIONS_CONDITION: Final = "ferrolb.io/definitionsInstalled"
"""Type of our own condition that names missing CustomResourceDefinitions."""

REMARK_CONDITION: Final = "ferrolb.io/noRemarks"
"""Type of the condition that lists warnings about valid but surprising configuration."""

MAX_CONDITION_CHARS: Final = 32_768
"""Longest message of a condition that the schema of ConfigurationState admits."""

_PREFIX: Final = "configuration error: "

_CHECKED: Final = (
    "BFDProfile",
    "BGPPeer",
    "Community",
    "IPAddressPool",
    "L2Advertisement",
    "BGPAdvertisement",
)
"""The configuration kinds in the order in which MetalLB validates them, for sorting errors.

Errors in any other kind sort last.
"""

_LAST_LINE_CHARS: Final = 40
"""Room for the line that says how many were left out."""


class ConfigurationResult(StrEnum):
    """`status.result` of a ConfigurationState."""

    UNKNOWN = "Unknown"
    VALID = "Valid"
    INVALID = "Invalid"


class ConditionReason(StrEnum):
    """`reason` of a condition; only a configuration error makes the result Invalid."""

    RECONCILED = "Reconciled"
    CONFIGURATION_ERROR = "ConfigurationError"
    UNKNOWN_ERROR = "UnknownError"
    FIELD_ERRORS = "FieldErrors"
    MISSING_RIGHTS = "MissingRights"
    MISSING_DEFINITIONS = "MissingDefinitions"
    REMARKS = "Remarks"
    BGP_NOT_SERVED = "BGPNotServed"
    NODE_VALUE_MISSING = "NodeValueMissing"
    FRR_K8S = "FRRK8s"
    NATIVE_BGP = "NativeBGP"


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """One entry of `status.conditions`, without the time, which the writer adds."""

    type: str
    is_true: bool
    reason: str
    message: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigurationStatus:
    """`status` of a ConfigurationState."""

    result: ConfigurationResult
    error_summary: str
    conditions: tuple[Condition, ...]


def pool_condition(errors: Sequence[ConfigError], *, names_objects: bool = False) -> Condition:
    """Return the controller's status condition on whether the pools are valid.

    It has only the first error, exactly as MetalLB words it, and `status.errorSummary` is derived
    from it. `field_condition` lists all errors with their objects and causes. `names_objects` is
    ignored, and accepted only for compatibility.
    """
    del names_objects
    return _configuration_condition(POOL_CONDITION, errors)


def speaker_condition(errors: Sequence[ConfigError], *, names_objects: bool = False) -> Condition:
    """Return a speaker's `configReconcilerValid` condition, with the first error if any."""
    del names_objects
    return _configuration_condition(SPEAKER_CONDITION, errors)


def _configuration_condition(condition_type: str, errors: Sequence[ConfigError]) -> Condition:
    if not errors:
        return Condition(type=condition_type, is_true=True, reason=ConditionReason.RECONCILED)
    first = min(errors, key=_place)
    return Condition(
        type=condition_type,
        is_true=False,
        reason=ConditionReason.CONFIGURATION_ERROR,
        message=_join_within_limit(_PREFIX + first.message, []),
    )


def _place(error: ConfigError) -> int:
    """Return the rank of the error's kind in the order in which MetalLB checks objects."""
    kind = error.object.kind
    return _CHECKED.index(kind) if kind in _CHECKED else len(_CHECKED)


def field_condition(errors: Sequence[ConfigError]) -> Condition:
    """Return the `fieldsValid` condition, with a line per error: object, field and message."""
    if not errors:
        return Condition(type=FIELD_CONDITION, is_true=True, reason=ConditionReason.RECONCILED)
    lines = [_format_with_location(error) for error in errors]
    return Condition(
        type=FIELD_CONDITION,
        is_true=False,
        reason=ConditionReason.FIELD_ERRORS,
        message=_join_within_limit(lines[0], lines[1:]),
    )


def remark_condition(remarks: Sequence[ConfigRemark]) -> Condition:
    """Return the `noRemarks` condition, with a line per remark: object, field and message.

    It does not make the result Invalid: all of the configuration is in use.
    """
    if not remarks:
        return Condition(type=REMARK_CONDITION, is_true=True, reason=ConditionReason.RECONCILED)
    lines = [_format_with_location(remark) for remark in remarks]
    return Condition(
        type=REMARK_CONDITION,
        is_true=False,
        reason=ConditionReason.REMARKS,
        message=_join_within_limit(lines[0], lines[1:]),
    )


def rights_condition(lines: Sequence[str]) -> Condition:
    """Return the status condition that lists the RBAC rights that the program lacks.

    It does not make the result Invalid, which is about the configuration.
    """
    return listing_condition(RIGHTS_CONDITION, ConditionReason.MISSING_RIGHTS, lines)


def definitions_condition(lines: Sequence[str]) -> Condition:
    """Return the status condition that lists the missing CustomResourceDefinitions."""
    return listing_condition(DEFINITIONS_CONDITION, ConditionReason.MISSING_DEFINITIONS, lines)


def listing_condition(condition_type: str, reason: str, lines: Sequence[str]) -> Condition:
    """Return a condition that lists problems, and is true if there are none."""
    if not lines:
        return Condition(type=condition_type, is_true=True, reason=ConditionReason.RECONCILED)
    return Condition(
        type=condition_type,
        is_true=False,
        reason=reason,
        message=_join_within_limit(lines[0], list(lines[1:])),
    )


def configuration_status(conditions: Iterable[Condition]) -> ConfigurationStatus:
    """Derive `result` and `errorSummary` from the conditions, which have distinct types."""
    listed = tuple(conditions)
    failed = [
        condition.message
        for condition in listed
        if not condition.is_true and condition.reason == ConditionReason.CONFIGURATION_ERROR
    ]
    result = ConfigurationResult.INVALID if failed else ConfigurationResult.VALID
    return ConfigurationStatus(
        result=result if listed else ConfigurationResult.UNKNOWN,
        error_summary="\n".join(failed),
        conditions=listed,
    )


def read_conditions(raw: Json) -> tuple[Condition, ...]:
    """Read `status.conditions` of a ConfigurationState object; what is malformed is left out."""
    reader = Reader()
    status = reader.mapping(reader.mapping(raw, "").get("status"), "status")
    found: dict[str, Condition] = {}
    for item in reader.items(status.get("conditions"), "status.conditions"):
        entry = reader.mapping(item, "")
        kind = reader.text(entry.get("type"), "type")
        if kind:
            found[kind] = Condition(
                type=kind,
                is_true=entry.get("status") == "True",
                reason=reader.text(entry.get("reason"), "reason"),
                message=reader.text(entry.get("message"), "message"),
            )
    return tuple(found.values())


def reports_error(state: Json, ref: ObjectRef) -> bool:
    """Return whether a ConfigurationState object names an error in the object `ref`."""
    return bool(reported_errors(state, ref))


def reported_errors(state: Json, ref: ObjectRef) -> list[ConfigError]:
    """Return the errors in the object `ref` that a ConfigurationState object lists."""
    lines = (
        line.removeprefix(str(ref)).partition(": ")
        for condition in read_conditions(state)
        if condition.type == FIELD_CONDITION
        for line in condition.message.splitlines()
        if line.startswith((f"{ref} ", f"{ref}:"))
    )
    return [ConfigError(object=ref, path=path.strip(), message=text) for path, _, text in lines]


def _format_with_location(finding: ConfigError | ConfigRemark) -> str:
    text = finding.text if isinstance(finding, ConfigError) else finding.message
    return f"{finding.object} {finding.path}".rstrip() + ": " + "; ".join(text.splitlines())


def _join_within_limit(first: str, others: list[str]) -> str:
    """Join as many lines as fit into a condition, then say how many were left out."""
    lines = [first[:MAX_CONDITION_CHARS]]
    # room for the last line that says how many were left out
    room = MAX_CONDITION_CHARS - len(lines[0]) - _LAST_LINE_CHARS
    for index, line in enumerate(others):
        room -= len(line) + 1
        if room < 0:
            left_out = len(others) - index
            return "\n".join([*lines, f"and {left_out} more"])[:MAX_CONDITION_CHARS]
        lines.append(line)
    return "\n".join(lines)
