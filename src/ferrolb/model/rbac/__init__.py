"""Rights in the cluster: which one a request needs, and which ones each program has.

The tables here are the only source: the roles below `deploy/rbac`, the tables of `docs/rbac.md` and
what a program says of a right that it misses are made from them. Nothing here asks the API.
"""

from __future__ import annotations

__lazy_modules__ = [  # no speaker uses it
    "ferrolb.model.rbac.manifest",
]

from ferrolb.model.rbac.manifest import (
    dead_endpoints_manifest,
    frr_k8s_manifest,
    frr_k8s_table,
    markdown_table,
    roles_manifest,
    troubleshoot_manifest,
    view_manifest,
)
from ferrolb.model.rbac.rights import Right, right_of
from ferrolb.model.rbac.rules import (
    LAST_VALID_NAME,
    LEASE_NAME,
    RULES,
    RULES_OF_DEAD_ENDPOINTS,
    RULES_OF_FRR_K8S,
    STATUS_RESOURCES,
    Program,
    Rule,
    effect_of,
    is_spare,
    stands_for,
)

__all__ = [
    "LAST_VALID_NAME",
    "LEASE_NAME",
    "RULES",
    "RULES_OF_DEAD_ENDPOINTS",
    "RULES_OF_FRR_K8S",
    "STATUS_RESOURCES",
    "Program",
    "Right",
    "Rule",
    "dead_endpoints_manifest",
    "effect_of",
    "frr_k8s_manifest",
    "frr_k8s_table",
    "is_spare",
    "markdown_table",
    "right_of",
    "roles_manifest",
    "stands_for",
    "troubleshoot_manifest",
    "view_manifest",
]
