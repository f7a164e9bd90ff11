"""Parses AdmissionReview requests (admission.k8s.io/v1) and builds the responses."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.model import clip, object_at

if TYPE_CHECKING:
    from ferrolb.decisions.config import ConfigError, Issue
    from ferrolb.model import Json, JsonObject

_OK: Final = 200
_FORBIDDEN: Final = 403
_BAD_REQUEST: Final = 400

MAX_REPORTED: Final = 10
"""Most refusals, and most warnings, in one response; others appear once these are fixed."""

MAX_REFUSAL_CHARS: Final = 2048
"""Longest text of one refusal; a longer one only quotes oversized input."""

MAX_WARNING_CHARS: Final = 256
"""The API server cuts each warning to this length if all together exceed 4096 characters."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionRequest:
    """An admission request: the operation, and the object before and after it."""

    uid: str
    operation: str
    """`CREATE`, `UPDATE`, `DELETE` or `CONNECT`."""
    namespace: str
    name: str
    new: Json = None
    """The object as it will be; nothing on DELETE."""
    old: Json = None
    """The object as it is; nothing on CREATE."""
    is_dry_run: bool = False


@dataclass(frozen=True, slots=True)
class BadReview:
    """The body is not a valid AdmissionReview, for this reason."""

    message: str
    uid: str = ""


@dataclass(frozen=True, slots=True)
class Refusal:
    """One reason to refuse: the field's path, if there is one, and the text for the user."""

    path: str
    message: str

    @classmethod
    def of(cls, error: ConfigError | Issue) -> Refusal:
        """Convert a configuration error to a refusal, shortening long texts."""
        return cls(clip(error.path, MAX_REFUSAL_CHARS), clip(error.text, MAX_REFUSAL_CHARS))


@dataclass(frozen=True, slots=True, kw_only=True)
class AdmissionResult:
    """The result of validation. The operation is admitted if there are no refusals."""

    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[str, ...] = field(default=())
    """Shown to the user by kubectl, whatever the decision is."""

    @property
    def is_allowed(self) -> bool:
        """Whether the operation is admitted: there are no refusals."""
        return not self.refusals


def read_review(body: Json) -> AdmissionRequest | BadReview:
    """Read the request of an AdmissionReview."""
    request = object_at(body).get("request")
    if not isinstance(request, dict):
        return BadReview("the body is no AdmissionReview with a request")
    uid = request.get("uid")
    operation = request.get("operation")
    if not isinstance(uid, str) or not uid:
        return BadReview("request.uid: must be a string that is not empty")
    if not isinstance(operation, str) or not operation:
        return BadReview("request.operation: must be a string that is not empty", uid)
    namespace, name = request.get("namespace"), request.get("name")
    return AdmissionRequest(
        uid=uid,
        operation=operation,
        namespace=namespace if isinstance(namespace, str) else "",
        name=name if isinstance(name, str) else "",
        new=request.get("object"),
        old=request.get("oldObject"),
        is_dry_run=request.get("dryRun") is True,
    )


def answer(review: AdmissionRequest, decision: AdmissionResult) -> JsonObject:
    """Return the AdmissionReview response that reports a decision."""
    response: JsonObject = {"uid": review.uid, "allowed": decision.is_allowed}
    if decision.warnings:
        response["warnings"] = [
            clip(text, MAX_WARNING_CHARS) for text in decision.warnings[:MAX_REPORTED]
        ]
    if decision.is_allowed:
        response["status"] = {"code": _OK}
        return _review(response)
    told = decision.refusals[:MAX_REPORTED]
    lines = [
        f"{refusal.message} ({refusal.path})" if refusal.path else refusal.message
        for refusal in told
    ]
    if left_out := len(decision.refusals) - len(told):
        lines.append(f"and {left_out} more")
    response["status"] = {
        "status": "Failure",
        "code": _FORBIDDEN,
        "reason": "Forbidden",
        "message": "\n".join(lines),
        "details": {
            "name": review.name,
            "causes": [{"field": refusal.path, "message": refusal.message} for refusal in told],
        },
    }
    return _review(response)


def answer_to_unreadable(bad: BadReview) -> JsonObject:
    """Return the AdmissionReview response (400) to a malformed request."""
    status: JsonObject = {"status": "Failure", "code": _BAD_REQUEST, "reason": "BadRequest"}
    return _review({"uid": bad.uid, "allowed": False, "status": {**status, "message": bad.message}})


def _review(response: JsonObject) -> JsonObject:
    return {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}
