"""The Secrets that BGPPeers may name, reduced to what a speaker needs of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import PASSWORD_TYPE
from ferrolb.model.rbac import LAST_VALID_NAME, LEASE_NAME
from ferrolb.platform.kube.decoding.objects import RawObject, decode_raw

if TYPE_CHECKING:
    import msgspec

    from ferrolb.model import JsonObject

PASSWORD_CANDIDATES: Final = (
    f"type!=helm.sh/release.v1,metadata.name!={LEASE_NAME},metadata.name!={LAST_VALID_NAME}"
)
"""The field selector for the Secrets that may hold BGP passwords.

It does not require the type for passwords, so that a BGPPeer's error can say "wrong type" instead
of "not found". It excludes only Helm's release Secrets, which are large, and the controllers'
own Secrets, which change often.
"""


def decode_password_secret(data: bytes | msgspec.Raw) -> RawObject:
    """Decode a Secret. Of another type than that for passwords, keep only the name and the type.

    Raises:
        msgspec.DecodeError: as for `decode_raw`.
    """
    secret = decode_raw(data)
    if secret.content.get("type") == PASSWORD_TYPE:
        return secret
    meta = secret.metadata
    content: JsonObject = {
        "metadata": {"namespace": meta.namespace, "name": meta.name},
        "type": secret.content.get("type"),
    }
    return RawObject(metadata=meta, content=content)
