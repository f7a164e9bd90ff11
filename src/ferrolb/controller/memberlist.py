"""The secret that the speakers' gossip is encrypted with; the controller creates it once."""

from __future__ import annotations

import asyncio
import base64
import secrets
from typing import TYPE_CHECKING, Final

from ferrolb.model import object_at
from ferrolb.platform.kube import (
    DEPLOYMENTS,
    SECRETS,
    AlreadyExistsError,
    ApiError,
    ForbiddenError,
    NotFoundError,
    parse_object,
)
from ferrolb.platform.runtime import StartupError
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from ferrolb.model import JsonObject
    from ferrolb.platform.kube import ApiClient
    from ferrolb.platform.runtime import Health

_KEY_BYTES: Final = 16
"""The length of the gossip key: AES-128, as MetalLB creates it."""


RETRY_S: Final = 10.0
"""Seconds between two tries to create the Secret."""

_STEP: Final = "memberlist secret"
_NO_RIGHT: Final = "the roles do not allow to look for it, or to create it"


class MemberlistSecret:
    """Creates the Secret with the gossip's key if it does not exist."""

    def __init__(self, client: ApiClient, *, namespace: str, name: str, deployment: str) -> None:
        self._client = client
        self._namespace = namespace
        self._name = name
        self._deployment = deployment
        self._obstacle = _NO_RIGHT

    async def ensure(self) -> bool:
        """Create the Secret unless it exists; return False if the API refuses or fails.

        Raises:
            StartupError: the Deployment that is to own it does not exist.
        """
        try:
            await ensure_memberlist_secret(
                self._client,
                namespace=self._namespace,
                name=self._name,
                deployment=self._deployment,
            )
        except ApiError as error:
            if isinstance(error, ForbiddenError) and error.right is not None:
                self._obstacle = _NO_RIGHT
            else:
                self._obstacle = "the API refuses or fails; the log says why"
                get_logger().warning("cannot create the memberlist secret", error=str(error))
            return False
        return True

    async def insist(self, health: Health) -> None:
        """Retry creating the gossip key's Secret until it exists; fail `/readyz` meanwhile."""
        is_there = False
        while not is_there:
            health.failing(_STEP, self._obstacle)
            await asyncio.sleep(RETRY_S)
            is_there = await self.ensure()
        health.recovered(_STEP)


async def ensure_memberlist_secret(
    client: ApiClient, *, namespace: str, name: str, deployment: str
) -> None:
    """Create the Secret `name` with a new gossip key, unless it exists.

    Its owner is the Deployment `deployment`, if one is named, so that both are deleted together.

    Raises:
        StartupError: the Deployment that is to own it does not exist.
        ApiError: the API refused or could not be reached.
    """
    try:
        await client.get(SECRETS.path(namespace, name))
    except NotFoundError:
        pass
    else:
        return
    metadata: JsonObject = {"name": name, "namespace": namespace}
    if deployment:
        metadata["ownerReferences"] = [await _owner(client, namespace, deployment)]
    body: JsonObject = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": metadata,
        "data": {"secretkey": base64.b64encode(_new_key()).decode()},
    }
    try:
        await client.create(SECRETS.path(namespace), body)
    except AlreadyExistsError:
        return
    get_logger().info("memberlist secret created", namespace=namespace, secret=name)


async def _owner(client: ApiClient, namespace: str, deployment: str) -> JsonObject:
    try:
        answer = await client.get(DEPLOYMENTS.path(namespace, deployment))
    except NotFoundError as error:
        text = (
            f"deployment {namespace}/{deployment}, which is to own the memberlist secret, "
            "does not exist: set --deployment, or leave --ml-secret-name empty"
        )
        raise StartupError(text) from error
    uid = object_at(parse_object(answer), "metadata").get("uid")
    return {"apiVersion": "apps/v1", "kind": "Deployment", "name": deployment, "uid": uid}


def _new_key() -> bytes:
    """Return a random gossip key as the speakers read it: base64 without padding."""
    return base64.b64encode(secrets.token_bytes(_KEY_BYTES)).rstrip(b"=")
