"""A model of OpenShift's admission of Pods by SecurityContextConstraints (SCC).

It has the fields that FerroLB's Pods and SCCs use. OpenShift tries the SCCs that a Pod's account
may use, the most restrictive first. The first that admits the Pod also fills in its defaults.
"""

from collections.abc import Iterable
from typing import Any, Final

from tests.roles.grants import grants_of
from tests.support.installers import Objects, of_kind

EXEMPT_NAMESPACES: Final = (
    "default",
    "kube-public",
    "kube-system",
    "openshift",
    "openshift-infra",
    "openshift-node",
)
"""OpenShift skips this admission there."""

_PLAIN_VOLUMES: Final = {"configMap", "downwardAPI", "emptyDir", "projected", "secret"}
_ANY: Final = {"type": "RunAsAny"}
_FREEDOM: Final = {"MustRunAs": 1, "MustRunAsRange": 2, "MustRunAsNonRoot": 3, "RunAsAny": 4}


def _built_in(name: str, **fields: Any) -> dict[str, Any]:
    return {
        "metadata": {"name": name},
        "allowPrivilegeEscalation": False,
        "requiredDropCapabilities": ["ALL"],
        "allowedCapabilities": ["NET_BIND_SERVICE"],
        "runAsUser": {"type": "MustRunAsRange"},
        "seLinuxContext": {"type": "MustRunAs"},
        "seccompProfiles": ["runtime/default"],
        "volumes": [*_PLAIN_VOLUMES, "persistentVolumeClaim"],
    } | fields


BUILT_IN: Final = (
    _built_in("restricted-v2"),
    _built_in("nonroot-v2", runAsUser={"type": "MustRunAsNonRoot"}),
    _built_in("hostnetwork-v2", allowHostNetwork=True, allowHostPorts=True),
    _built_in(
        "privileged",
        allowHostNetwork=True,
        allowHostPorts=True,
        allowPrivilegedContainer=True,
        allowPrivilegeEscalation=True,
        requiredDropCapabilities=[],
        allowedCapabilities=["*"],
        runAsUser=_ANY,
        seLinuxContext=_ANY,
        seccompProfiles=["*"],
        volumes=["*"],
    ),
)


def usable_by(account: str, objects: Objects, *also: str) -> list[Any]:
    """Return the SCCs that the objects grant to an account, and the built-in ones in `also`."""
    grants = grants_of(objects.values(), account)
    granted = (name for one in grants if one.verb == "use" for name in one.names)
    names = {"restricted-v2", *also, *granted}
    known = (*BUILT_IN, *of_kind(objects, "SecurityContextConstraints"))
    return [one for one in known if one["metadata"]["name"] in names]


def chosen(pod: Any, usable: Iterable[Any]) -> Any:
    """Return the SCC that a Pod's spec gets; None if OpenShift refuses it."""
    return min((one for one in usable if _admits(one, pod)), key=_rank, default=None)


def defaults_of(constraints: Any) -> dict[str, Any]:
    """Return what an SCC writes into a Pod that leaves these settings open."""
    escalation = ("allowPrivilegeEscalation", "defaultAllowPrivilegeEscalation")
    defaults = {
        "drop": constraints.get("requiredDropCapabilities"),
        "add": constraints.get("defaultAddCapabilities"),
        "no escalation": False in map(constraints.get, escalation),
        "seccomp": set(constraints.get("seccompProfiles", ())) - {"*"},
        "read-only": constraints.get("readOnlyRootFilesystem"),
        "user": constraints["runAsUser"]["type"] in {"MustRunAs", "MustRunAsRange"},
        "SELinux": constraints["seLinuxContext"] != _ANY,
    }
    return {name: value for name, value in defaults.items() if value}


def _admits(constraints: Any, pod: Any) -> bool:
    volumes = {kind for volume in pod.get("volumes", ()) for kind in volume} - {"name"}
    contexts = (
        pod.get("securityContext", {}) | container.get("securityContext", {})
        for container in pod["containers"]
    )
    has_host = constraints.get("allowHostNetwork") and constraints.get("allowHostPorts")
    return (
        (has_host or not pod.get("hostNetwork"))
        and _allows(constraints["volumes"], volumes)
        and all(_admits_container(constraints, context) for context in contexts)
    )


def _admits_container(constraints: Any, context: Any) -> bool:
    user = context.get("runAsUser")
    # No fixed user lies in the range of every namespace.
    allows_user = {"RunAsAny": True, "MustRunAsNonRoot": user != 0, "MustRunAsRange": user is None}
    added = context.get("capabilities", {}).get("add", ())
    profiles = ["runtime/default"] if "seccompProfile" in context else []
    return (
        allows_user[constraints["runAsUser"]["type"]]
        and _allows(constraints["allowedCapabilities"], added)
        and _allows(constraints.get("seccompProfiles", ()), profiles)
    )


def _allows(allowed: Iterable[str], wanted: Iterable[str]) -> bool:
    return "*" in allowed or set(wanted) <= set(allowed)


def _rank(constraints: Any) -> tuple[Any, ...]:
    """Return a sort key. Each part outweighs all later ones."""
    volumes = set(constraints["volumes"])
    return (
        -(constraints.get("priority") or 0),
        bool(constraints.get("allowPrivilegedContainer")),
        bool(constraints.get("allowHostPorts")),
        bool(constraints.get("allowHostNetwork")),
        not volumes.isdisjoint({"*", "hostPath"}),
        not volumes <= _PLAIN_VOLUMES,
        sum(_FREEDOM[constraints[name]["type"]] for name in ("runAsUser", "seLinuxContext")),
        "*" in constraints["allowedCapabilities"],
        not constraints.get("requiredDropCapabilities"),
        len(constraints.get("defaultAddCapabilities", ())),
        constraints["metadata"]["name"],
    )
