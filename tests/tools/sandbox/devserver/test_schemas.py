import pytest

from ferrolb.model import Json
from ferrolb.sandbox.devserver.schemas import builtin_components, component_name, schema_for

SERVED = [
    ("", "v1", "ConfigMap"),
    ("", "v1", "Endpoints"),
    ("", "v1", "Event"),
    ("", "v1", "Namespace"),
    ("", "v1", "Node"),
    ("", "v1", "Pod"),
    ("", "v1", "Secret"),
    ("", "v1", "Service"),
    ("", "v1", "ServiceAccount"),
    ("", "v1", "Status"),
    ("", "v1", "DeleteOptions"),
    ("", "v1", "WatchEvent"),
    ("admissionregistration.k8s.io", "v1", "ValidatingWebhookConfiguration"),
    ("apiextensions.k8s.io", "v1", "CustomResourceDefinition"),
    ("apps", "v1", "DaemonSet"),
    ("apps", "v1", "Deployment"),
    ("apps", "v1", "ReplicaSet"),
    ("authentication.k8s.io", "v1", "SelfSubjectReview"),
    ("authentication.k8s.io", "v1", "TokenRequest"),
    ("authentication.k8s.io", "v1", "TokenReview"),
    ("authorization.k8s.io", "v1", "SelfSubjectAccessReview"),
    ("authorization.k8s.io", "v1", "SelfSubjectRulesReview"),
    ("authorization.k8s.io", "v1", "SubjectAccessReview"),
    ("coordination.k8s.io", "v1", "Lease"),
    ("discovery.k8s.io", "v1", "EndpointSlice"),
    ("events.k8s.io", "v1", "Event"),
    ("rbac.authorization.k8s.io", "v1", "ClusterRole"),
    ("rbac.authorization.k8s.io", "v1", "ClusterRoleBinding"),
    ("rbac.authorization.k8s.io", "v1", "Role"),
    ("rbac.authorization.k8s.io", "v1", "RoleBinding"),
]


def references(node: Json) -> set[str]:
    if isinstance(node, list):
        return {name for item in node for name in references(item)}
    if not isinstance(node, dict):
        return set()
    found = {name for item in node.values() for name in references(item)}
    reference = node.get("$ref")
    if isinstance(reference, str):
        found.add(reference.rsplit("/", 1)[1])
    return found


@pytest.mark.rule("C-32")
@pytest.mark.parametrize(("group", "version", "kind"), SERVED)
def test_served_kind_has_an_object_schema(group, version, kind):
    view = schema_for(group, version, kind)
    assert view.type == "object"
    assert view.property_names()


def test_kind_that_is_not_served_is_refused():
    with pytest.raises(LookupError, match="no built-in kind 'PersistentVolume' in '' 'v1'"):
        schema_for("", "v1", "PersistentVolume")
    assert component_name("apps", "v1", "Service") is None


def test_every_reference_leads_to_a_type():
    components = builtin_components()
    assert len(components) > 200
    assert references(dict(components)) <= set(components)
