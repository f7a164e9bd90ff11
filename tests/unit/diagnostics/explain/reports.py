"""Saved Warning events, and the same facts from two speakers."""

from tests.unit.diagnostics.explain.saved_objects import facts, obj


def on_both(**fields):
    return [facts("n1", **fields), facts("n2", **fields)]


def warning(kind, name, namespace, reason, api="v1"):
    about = {"kind": kind, "name": name, "namespace": namespace, "apiVersion": api}
    return obj(
        "Event",
        reason,
        namespace or "default",
        type="Warning",
        reason=reason,
        source={"component": "metallb-speaker"},
        message="m",
        involvedObject=about,
    )
