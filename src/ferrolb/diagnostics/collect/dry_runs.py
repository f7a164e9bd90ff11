"""Asks the API server whether it would admit a speaker with `NET_ADMIN`. Nothing is stored."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.diagnostics.explain import NetAdminTrial, trial_pod
from ferrolb.platform import kube

if TYPE_CHECKING:
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import JsonObject

_FALLBACK: Final = "default"
"""Stands for a namespace that the installation has yet to create."""


async def try_net_admin(client: kube.ApiClient, snapshot: Snapshot) -> NetAdminTrial:
    """Create a speaker's Pod as a dry run; if it is refused, also one without the capability."""
    namespace = snapshot.installation.namespace
    if snapshot.namespaces and namespace not in snapshot.namespaces:
        namespace = _FALLBACK
    refusal = await _refusal(client, namespace, trial_pod(snapshot, has_net_admin=True))
    control = refusal and await _refusal(
        client, namespace, trial_pod(snapshot, has_net_admin=False)
    )
    return NetAdminTrial(namespace=namespace, with_it=refusal, without_it=control)


async def _refusal(client: kube.ApiClient, namespace: str, pod: JsonObject) -> str:
    try:
        await client.create(kube.PODS.path(namespace), pod, is_dry_run=True)
    except kube.ApiError as error:
        return error.message or error.reason
    return ""
