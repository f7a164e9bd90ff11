"""ConversionReview (apiextensions.k8s.io): BGPPeer and AddressPool from version to version.

Both AddressPools have the same fields. Of a BGPPeer, v1beta1 has fewer: the others are lost, as in
MetalLB. Timers that are absent stay absent: MetalLB makes them 0, which turns them off.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config import LEGACY_POOL_KIND, PEER_KIND
from ferrolb.model import object_at

if TYPE_CHECKING:
    from ferrolb.model import Json, JsonObject

_REVIEWS: Final = ("apiextensions.k8s.io/v1", "apiextensions.k8s.io/v1beta1")

_GROUP: Final = "metallb.io"
_VERSIONS: Final = {
    PEER_KIND: ("v1beta1", "v1beta2"),
    LEGACY_POOL_KIND: ("v1alpha1", "v1beta1"),
}

_FIRST_PEER: Final = "v1beta1"
_REQUIRED: Final[JsonObject] = {"myASN": 0, "peerASN": 0, "peerAddress": ""}
"""Fields that v1beta1 requires, with the defaults that MetalLB writes if v1beta2 omits them."""
_SHARED: Final = (
    *_REQUIRED,
    "sourceAddress",
    "peerPort",
    "holdTime",
    "keepaliveTime",
    "routerID",
    "nodeSelectors",
    "password",
    "bfdProfile",
    "ebgpMultiHop",
)


def convert_review(body: Json) -> JsonObject:
    """Return the response to a ConversionReview; it gives the reason if conversion fails.

    The response has the request's apiVersion. With MetalLB's CRDs that is v1beta1, because their
    `conversionReviewVersions` mistakenly lists the versions of BGPPeer. A ConversionReview has the
    same fields in v1beta1 and v1.
    """
    version = object_at(body).get("apiVersion")
    return {
        "apiVersion": version if version in _REVIEWS else _REVIEWS[0],
        "kind": "ConversionReview",
        "response": _response(body),
    }


def _response(body: Json) -> JsonObject:
    request = object_at(body).get("request")
    if not isinstance(request, dict):
        return _outcome("", "the body is no ConversionReview with a request")
    uid = request.get("uid")
    version = request.get("desiredAPIVersion")
    uid = uid if isinstance(uid, str) else ""
    objects = request.get("objects")
    if not isinstance(version, str) or not isinstance(objects, list):
        return _outcome(uid, "request: must have desiredAPIVersion and a list of objects")
    converted: list[Json] = []
    for index, raw in enumerate(objects):
        found = _convert(raw, version)
        if isinstance(found, str):
            return _outcome(uid, f"request.objects[{index}]: {found}")
        converted.append(found)
    return _outcome(uid, converted)


def _convert(raw: Json, version: str) -> JsonObject | str:
    """Return the object converted to `version`, or an error message."""
    if not isinstance(raw, dict):
        return "must be an object"
    kind = raw.get("kind")
    old = raw.get("apiVersion")
    known = _VERSIONS.get(kind) if isinstance(kind, str) else None
    if known is None:
        return f"no kind that is converted: {kind!r}"
    for api_version in (old, version):
        if api_version not in [f"{_GROUP}/{name}" for name in known]:
            return f"no version of {kind}: {api_version!r}"
    converted: JsonObject = {**raw, "apiVersion": version}
    spec = raw.get("spec")
    if kind == PEER_KIND and old != version and isinstance(spec, dict):
        is_reduced = version == f"{_GROUP}/{_FIRST_PEER}"
        converted["spec"] = _first_peer(spec) if is_reduced else _second_peer(spec)
    return converted


def _first_peer(spec: JsonObject) -> JsonObject:
    return {**_REQUIRED, **{name: spec[name] for name in _SHARED if name in spec}}


def _second_peer(spec: JsonObject) -> JsonObject:
    """Convert a BGPPeer's spec to v1beta2: drop `peerPort: 0`, which meant the default port."""
    return {name: value for name, value in spec.items() if (name, value) != ("peerPort", 0)}


def _outcome(uid: str, outcome: list[Json] | str) -> JsonObject:
    response: JsonObject = {"uid": uid}
    if isinstance(outcome, str):
        response["result"] = {"status": "Failure", "message": outcome}
    else:
        response |= {"result": {"status": "Success"}, "convertedObjects": outcome}
    return response
