"""The generated files of the Helm chart: the data that its templates share with `deploy/`."""

import json
import re
from pathlib import Path
from typing import Any, Final

from deploy_components import COMPONENTS, DEPLOY, MONITORING, documents, generated, read, webhooks
from deploy_schema import LISTED_KINDS, added_values, known_values, values_schema
from version import RELEASED_VALUES

from ferrolb.model.crds import crd_names, crd_text
from ferrolb.model.rbac import (
    Program,
    dead_endpoints_manifest,
    frr_k8s_manifest,
    roles_manifest,
    troubleshoot_manifest,
    view_manifest,
)

CHART: Final = DEPLOY.parent / "charts" / "ferrolb"
DATA: Final = CHART / "generated"

_SCOPES: Final = {"Role": "namespace", "ClusterRole": "cluster"}
_RENAMED: Final = {
    ("secrets", "memberlist"): '{{ include "ferrolb.gossipSecret" . }}',
    ("deployments", "controller"): '{{ include "ferrolb.fullname" . }}-controller',
}
"""Objects that roles name, and whose names depend on the release."""


def chart_files() -> dict[Path, str]:
    """Return each file's text."""
    alerts = _alerts()
    metallb = read(CHART / "metallb-values.yaml")[0]
    defaults = read(CHART / "values.yaml")[0]
    added = added_values(defaults, read(RELEASED_VALUES / "0.4.0.yaml")[0])
    schema = values_schema(defaults, alerts, metallb=metallb, added=added)
    return {
        CHART / "values.schema.json": json.dumps(schema, indent=2) + "\n",
        DATA / "added-values.yaml": generated(added),
        DATA / "alerts.yaml": generated(alerts),
        DATA / "defaults.yaml": generated(defaults),
        DATA / "known-values.yaml": generated(known_values(schema)),
        DATA / "rules.yaml": generated(_rules()),
        DATA / "shared.yaml": generated(_shared()),
        **{DATA / one.name: one.read_text(encoding="utf-8") for one in MONITORING.glob("*.json")},
        **{DATA / f"crds/{name}.yaml": crd_text(name) for name in crd_names()},
        **{CHART / f"charts/crds/crds/{one}.yaml": crd_text(one) for one in LISTED_KINDS.values()},
    }


def _alerts() -> dict[str, Any]:
    """Return the alerts by their keys in the values: MetalLBBGPSessionDown is bgpSessionDown."""
    first_word = re.compile("^(?:Metal|Ferro)LB([A-Z]+(?=[A-Z])|[A-Z])")
    return {
        first_word.sub(lambda found: found[1].lower(), rule["alert"]): rule
        for group in read(MONITORING / "rules.yaml")[0]["groups"]
        for rule in group["rules"]
    }


def _rules() -> dict[str, Any]:
    rules = {str(program): _by_scope(documents(roles_manifest(program))) for program in Program}
    for rule in rules["controller"]["namespace"]:
        if names := rule.get("resourceNames"):
            rule["resourceNames"] = [_RENAMED.get((*rule["resources"], one), one) for one in names]
    rules["frrk8s"] = _by_scope(documents(frr_k8s_manifest()))
    # frr-k8s may be in a namespace that the speaker's own Role does not cover.
    rules["frrk8s"]["namespace"] += [
        rule for rule in rules["speaker"]["namespace"] if rule["apiGroups"] == ["frrk8s.metallb.io"]
    ]
    rules["deadEndpoints"] = _by_scope(documents(dead_endpoints_manifest()))
    rules["troubleshoot"] = _by_scope(documents(troubleshoot_manifest()))
    return rules | {"view": _by_scope(documents(view_manifest()))}


def _by_scope(objects: list[Any]) -> dict[str, Any]:
    return {_SCOPES[one["kind"]]: one["rules"] for one in objects if one["kind"] in _SCOPES}


def _shared() -> dict[str, Any]:
    constraints = read(COMPONENTS / "openshift/constraints.yaml")[0]
    del constraints["metadata"]
    return {
        "excludedInterfaces": read(DEPLOY / "base/speaker.yaml")[0]["data"],
        "prometheus": _by_scope(read(COMPONENTS / "prometheus/access.yaml")),
        "securityContextConstraints": constraints,
        "webhooks": webhooks(),
    }
