"""What allows a request, and which bindings lead nowhere."""

import pytest

from ferrolb.sandbox.devserver.apimachinery import (
    Grants,
    ResourceRequest,
    User,
)

READ = {"verbs": ["get", "list"], "apiGroups": [""], "resources": ["services"]}
ANN = User(name="ann", groups=("dev",))


def role(name, *rules, namespace=""):
    kind = "Role" if namespace else "ClusterRole"
    return {
        "kind": kind,
        "metadata": {"name": name, **({"namespace": namespace} if namespace else {})},
        "rules": list(rules),
    }


def binding(name, role_name, *subjects, namespace="", kind="ClusterRole"):
    return {
        "kind": "RoleBinding" if namespace else "ClusterRoleBinding",
        "metadata": {"name": name, **({"namespace": namespace} if namespace else {})},
        "roleRef": {"kind": kind, "name": role_name},
        "subjects": list(subjects),
    }


def user(name):
    return {"kind": "User", "name": name}


def lists(namespace=""):
    return ResourceRequest(verb="list", resource="services", namespace=namespace)


def grants_of(*objects):
    grants = Grants()
    for obj in objects:
        grants.put(obj)
    return grants


def test_service_account_subject_without_namespace_matches_nobody():
    account = {"kind": "ServiceAccount", "name": "sa"}
    grants = grants_of(role("r", READ), binding("b", "r", account))
    assert not grants.decide(User(name="system:serviceaccount::sa"), lists()).is_allowed


def test_bindings_without_a_role_are_reported_once_and_ignored():
    lost = [binding(name, "gone", user("ann")) for name in ("a", "b")]
    odd = binding("c", "r", user("ann"), kind="Rule")
    grants = grants_of(role("r", READ), *lost, odd)
    missing = 'clusterrole.rbac.authorization.k8s.io "gone" not found'
    odd_kind = 'unsupported role reference kind: "Rule"'
    assert grants.decide(ANN, lists()).reason == f"RBAC: [{missing}, {odd_kind}]"
    assert grants.held(ANN, "").errors == (missing, missing, odd_kind)
    grants.put(binding("d", "r", user("ann")))
    assert grants.decide(ANN, lists()).is_allowed


@pytest.mark.parametrize(
    "broken",
    [
        {"kind": "ClusterRoleBinding", "metadata": None, "roleRef": 3, "subjects": "ann"},
        {"kind": "ClusterRole", "metadata": {"name": 7}, "rules": {"verbs": ["*"]}},
        {"kind": "ConfigMap", "metadata": {"name": "r"}},
        {},
    ],
)
def test_malformed_roles_and_bindings_grant_nothing(broken):
    grants = grants_of(broken)
    assert not grants.decide(ANN, lists()).is_allowed
    grants.remove(broken)
    assert grants == Grants()


def test_rules_held_are_as_written():
    rule = {**READ, "resourceNames": ["a"], "verbs": ["list", "get"]}
    grants = grants_of(role("r", rule), binding("b", "r", user("ann"), namespace="x"))
    held = grants.held(ANN, "x")
    assert held.rules == (rule,)
    assert held.parsed[0].names == {"a"}
    assert grants.held(ANN, "").rules == ()
