"""Saved Services with their Pods and NetworkPolicies."""

from tests.unit.diagnostics.explain.saved_objects import assigned, obj

HTTP = {"name": "http", "containerPort": 8080}


def web(*targets):
    found = assigned("web", "10.0.0.8")
    found["spec"]["ports"] = [{"port": 80 + n, "targetPort": one} for n, one in enumerate(targets)]
    return found


def backend(*ports, name="web-1", app="web", field="containers"):
    return obj("Pod", name, "default", {"app": app}, spec={field: [{"ports": ports}]})


def policy(*rules, name="limit", namespace="default", **spec):
    spec = {"podSelector": {}, "ingress": rules, **spec}
    return obj("networking.k8s.io/v1/NetworkPolicy", name, namespace, spec=spec)
