"""The schema of the chart's values.

A value has the type of its default; `_SPECIAL` lists the exceptions. The listed custom resources
take the fields of their definitions. The values of MetalLB's earlier charts come from
`metallb-values.yaml`. MetalLB's chart ignores unknown keys, so its maps accept them here too.
"""

from collections.abc import Iterable
from typing import Any, Final

from deploy_components import documents

from ferrolb.cli.tls_options import CURVES, SUITE_PATTERN
from ferrolb.model.crds import crd_text
from ferrolb.platform.telemetry import LOG_LEVELS

type Schema = dict[str, Any]

LISTED_KINDS: Final = {
    "pools": "ipaddresspools.metallb.io",
    "l2": "l2advertisements.metallb.io",
    "bgp": "bgpadvertisements.metallb.io",
    "peers": "bgppeers.metallb.io",
    "bfdProfiles": "bfdprofiles.metallb.io",
}
"""The values that list custom resources, with their definitions."""


def _object(properties: Schema, *required: str) -> Schema:
    schema = {"type": "object", "properties": properties}
    return schema | {"required": list(required)} if required else schema


def _closed(properties: Schema, *required: str) -> Schema:
    return _object(properties, *required) | {"additionalProperties": False}


def _list_of(patterns: Iterable[str]) -> str:
    return f"^[, ]*(({'|'.join(patterns)}) *(,[, ]*|$))*$"


_LABEL: Final = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
_NAME: Final = rf"{_LABEL}(\.{_LABEL})*"
_TIME_UNITS: Final = "ms|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?"
_OCTET: Final = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
_ADDRESS: Final = rf"{_OCTET}(\.{_OCTET}){{3}}|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*(%.+)?"
_STRINGS: Final = {
    "type": ["object", "null"],
    "additionalProperties": {"type": ["string", "number", "boolean", "null"]},
}
_MAP: Final = {"type": ["object", "null"]}
_PERCENT: Final = {"type": "integer", "minimum": 0, "maximum": 100}

_SPECIAL: Final[dict[str, Schema]] = {
    name: schema
    for names, schema in {
        "labels additionalLabels annotations podAnnotations nodeSelector": _STRINGS,
        "securityContext tlsConfig": _MAP,
        "resources": _object({"requests": _MAP, "limits": _MAP, "claims": {}}) | _MAP,
        "port mlBindPort apiPort": {"type": "integer", "minimum": 1, "maximum": 65535},
        "metricsPort": {"type": "integer", "minimum": 0, "maximum": 65535},
        "maxSurge maxUnavailable": {"type": ["integer", "string"], "minimum": 0, "pattern": "%$"},
        "nameOverride fullnameOverride namespace": {"type": "string", "pattern": f"^({_LABEL})?$"},
        "name secretName": {"type": "string", "pattern": f"^({_NAME})?$"},
        "gratuitousARPInterval": {"type": ["integer", "null"], "minimum": 0, "maximum": 2**31 - 1},
        "revisionHistoryLimit": {"type": ["integer", "null"], "minimum": 0, "maximum": 2**31 - 1},
        "replyMarkMask": {
            "type": ["string", "integer", "null"],
            "minimum": 1,
            "maximum": 2**32 - 1,
            "pattern": "^0[xX][0-9a-fA-F]{1,8}$",
        },
        "keepConnections cordonIsMaintenance": {"type": ["boolean", "null"]},
        "restartGrace keepConnectionsFor": {
            "type": ["string", "integer", "null"],
            "minimum": 0,
            "pattern": rf"^([0-9]+(\.[0-9]+)? ?({_TIME_UNITS})? ?)+$",
        },
        "curvePreferences": {
            "anyOf": [
                {"type": "string", "pattern": _list_of(CURVES)},
                {"enum": [*map(int, CURVES)]},
            ]
        },
        "cipherSuites": {"type": ["string", "null"], "pattern": _list_of([SUITE_PATTERN])},
        # the kubelet replaces $(NAME) by that variable
        "mlBindAddrOverride": {"type": ["string", "null"], "pattern": rf"^({_ADDRESS}|\$\(.+\))?$"},
        "logLevel": {"enum": list(LOG_LEVELS)},
        "pullPolicy": {"enum": ["", "Always", "IfNotPresent", "Never", None]},
        "webhookMode": {"enum": ["enabled", "disabled", "onlywebhook"]},
        "validationFailurePolicy": {"enum": ["Ignore", "Fail"]},
        "dropDeadEndpoints": {
            "type": ["array", "null"],
            "items": {"type": "string", "pattern": f"^{_LABEL}$"},
        },
        "failoverProfile": {"enum": ["", "fast", "metallb"]},
        "forwardingCheck": {
            "enum": ["", "move", "report", "off", False]
        },  # YAML reads off as false
        "failoverTime": {
            "type": ["string", "number", "null"],
            "minimum": 0.3,
            "maximum": 30,
            # The same range as text, in seconds or in milliseconds.
            "pattern": r"^((0?\.[3-9][0-9]{0,8}|([1-9]|[12][0-9])(\.[0-9]{1,9})?|30(\.0{1,9})?)s?"
            "|(([3-9]|[1-9][0-9]|[12][0-9]{2})[0-9]{2}|30000)ms)$",
        },
        "minVersion": {"enum": ["", "VersionTLS12", "VersionTLS13"]},
        "strategy.type": {"enum": ["RollingUpdate", "Recreate"]},
        "updateStrategy.type": {"enum": ["RollingUpdate", "OnDelete"]},
        "thresholds": {
            "type": "array",
            "items": _object({"percent": _PERCENT, "labels": _STRINGS}, "percent"),
        },
    }.items()
    for name in names.split()
}
"""By a value's name, or by `parent.name`."""

_OPTIONAL: Final = ("rollingUpdate", "startupProbe", "timeoutSeconds")
"""Values that null may remove."""

_BY_TYPE: Final[dict[type, Schema]] = {
    bool: {"type": "boolean"},
    int: {"type": "integer", "minimum": 0},
    str: {"type": ["string", "null"]},
    list: {"type": ["array", "null"], "items": {"type": "object"}},
    dict: _MAP,
    type(None): {},
}


def values_schema(
    defaults: dict[str, Any],
    alerts: Iterable[str],
    *,
    metallb: dict[str, Any],
    added: Iterable[str],
) -> Schema:
    """Return the schema for these defaults, keys of alerts, and values of MetalLB's charts.

    It does not require the `added` values. Helm checks it before the templates can supply them.
    """
    schema = _infer("", "", defaults)
    for path in added:
        _make_optional(schema, path.split("."))
    _accept_null(schema, defaults)
    top = schema["properties"]
    # Helm adds `global` to subcharts; `enabled` is the usual condition in a parent chart.
    top["global"] = top["crds"]["properties"]["global"] = _MAP
    top["enabled"] = _BY_TYPE[bool]
    # A misspelt key would install a second load balancer, or remove the advertisements.
    for name in ("observe", "advertisements"):
        top[name]["additionalProperties"] = False
    for key in alerts:
        top["prometheus"]["properties"]["prometheusRule"]["properties"].setdefault(
            key, _object({"enabled": _BY_TYPE[bool], "labels": _STRINGS})
        )
    for path in metallb["ignored"]:
        _siblings(schema, path)[path.rpartition(".")[2]] = {}
    for path, (present, *_) in metallb["renamed"].items():
        same = _siblings(schema, present)[present.rpartition(".")[2]]
        _siblings(schema, path)[path.rpartition(".")[2]] = {"anyOf": [same, {"enum": [None, ""]}]}
    return {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "$comment": "Generated by `make deploy`.",
        **schema,
    }


def added_values(
    defaults: dict[str, Any], first: dict[str, Any], prefix: str = ""
) -> dict[str, Any]:
    """Return the defaults that the first chart lacks, by a path such as `speaker.frr`."""
    added = {}
    for name, default in defaults.items():
        if name not in first:
            added[prefix + name] = default
        elif isinstance(default, dict):
            added |= added_values(default, first[name], f"{prefix}{name}.")
    return added


def _make_optional(schema: Schema, path: list[str]) -> None:
    """Require neither the value at this path, nor any below it."""
    name, *rest = path
    part = schema.get("properties", {}).get(name, {})
    if rest:
        _make_optional(part, rest)
        return
    if required := [one for one in schema.pop("required", ()) if one != name]:
        schema["required"] = required
    for child in part.get("properties", ()):
        _make_optional(part, [child])


def _accept_null(schema: Schema, defaults: dict[str, Any]) -> None:
    """Let each optional value be null. With `--reuse-values`, Helm does not remove a null."""
    properties = schema.get("properties", {})
    for name in defaults.keys() & properties.keys():
        if isinstance(defaults[name], dict):
            _accept_null(properties[name], defaults[name])
        if name not in schema.get("required", ()):
            properties[name] = _or_null(properties[name])


def _or_null(schema: Schema) -> Schema:
    for key, null in (("type", "null"), ("enum", None), ("anyOf", {"type": "null"})):
        if key in schema:
            choices = schema[key] if isinstance(schema[key], list) else [schema[key]]
            return schema if null in choices else schema | {key: [*choices, null]}
    return schema


def known_values(schema: Schema, prefix: str = "") -> dict[str, str]:
    """Return the keys of each map that has fixed ones, by a prefix such as `speaker.image.`."""
    if "properties" not in schema:
        return {}
    known = {prefix: " ".join(schema["properties"])}
    for name, part in schema["properties"].items():
        known |= known_values(part, f"{prefix}{name}.")
    return known


def _siblings(schema: Schema, path: str) -> Schema:
    """Return the properties of the map that has the value `a.b.c`, adding maps that are missing."""
    for name in path.split(".")[:-1]:
        schema = schema["properties"].setdefault(name, _object({}) | _MAP)
    return schema["properties"]


def _infer(parent: str, name: str, default: object) -> Schema:
    if name in LISTED_KINDS:
        return {"type": "array", "items": _entry(LISTED_KINDS[name])}
    for key in (f"{parent}.{name}", name):
        if key in _SPECIAL:
            return _SPECIAL[key]
    if default and isinstance(default, dict):
        properties = {key: _infer(name, key, value) for key, value in default.items()}
        return _object(properties, *(key for key in default if _is_needed(key, properties[key])))
    return _BY_TYPE[type(default)]


def _is_needed(name: str, schema: Schema) -> bool:
    """Return whether the templates need a value. Helm removes a value that is set to null."""
    if "enum" in schema:
        return "" not in schema["enum"]
    return schema.get("type") in ("object", "boolean", "integer") and name not in _OPTIONAL


def _entry(definition: str) -> Schema:
    versions = documents(crd_text(definition))[0]["spec"]["versions"]
    [version] = (one for one in versions if one["storage"])
    spec = _fields(version["schema"]["openAPIV3Schema"]["properties"]["spec"])
    name = {"type": "string", "pattern": f"^{_NAME}$"}
    metadata = {"name": name, "labels": _STRINGS, "annotations": _STRINGS}
    # The template checks myASN, which an annotation can replace, and says why it takes no password.
    if "password" in spec["properties"]:
        spec["properties"]["password"] = {}
    required = [field for field in spec.get("required", ()) if field != "myASN"]
    return _closed(metadata | spec["properties"], "name", *required)


def _fields(schema: Schema) -> Schema:
    """Return the names, types and ranges of an OpenAPI schema."""
    if "properties" in schema:
        properties = {name: _fields(one) for name, one in schema["properties"].items()}
        return _closed(properties, *schema.get("required", ()))
    kept = {key: schema[key] for key in ("type", "enum", "minimum", "maximum") if key in schema}
    nested = ("items", "additionalProperties")
    return kept | {key: _fields(schema[key]) for key in nested if key in schema}
