"""The exceptions for failed Kubernetes API requests, mostly one for each HTTP status.

The HTTP library's exceptions appear only as `__cause__`. No message contains a bearer token: each
comes from the API's Status object or names an error class.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Final

import msgspec

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model.rbac import Right


class KubeError(Exception):
    """Base of this package's errors."""


class ConfigError(KubeError):
    """There is no usable cluster configuration: report it and exit."""


class CredentialsError(KubeError):
    """No credentials for the API server can be obtained right now; the text holds no secret."""


class ApiError(KubeError):
    """An API request failed: retry later, unless a subclass says otherwise."""

    default_reason: ClassVar[str] = ""

    def __init__(
        self,
        message: str,
        *,
        code: int = 0,
        reason: str = "",
        retry_after_s: float = 0.0,
    ) -> None:
        super().__init__(message)
        self.message = message
        self.code = code
        """HTTP status, 0 when there was no answer."""
        self.reason = reason or self.default_reason
        """`Status.reason`, as `NotFound`."""
        self.retry_after_s = retry_after_s
        """Seconds the server asks to wait, 0 if it did not say."""

    def wait_at_least(self, seconds: float) -> None:
        """Ask whatever retries the request to wait this long, or as long as the server asks."""
        self.retry_after_s = max(self.retry_after_s, seconds)


class UnreachableError(ApiError):
    """No answer, or none in time; a write may still have been done: look before repeating it."""

    default_reason = "Unreachable"


class SilentError(UnreachableError):
    """A watch delivered no data within its silence limit: open it again."""

    default_reason = "Silent"


class LoginError(UnreachableError):
    """The request was not sent for lack of credentials; `cause` says why, without a secret."""

    def __init__(self, message: str, *, cause: str) -> None:
        super().__init__(message)
        self.cause = cause


class UnendedLineError(UnreachableError):
    """A streamed response ended in the middle of a line; `rest` is that incomplete line.

    Readers of Pod logs catch this, because the kubelet appends its errors without a newline.
    """

    def __init__(self, message: str, *, rest: bytes) -> None:
        super().__init__(message)
        self.rest = rest


class BadAnswerError(ApiError):
    """An API response is not JSON of the expected shape: retry, a proxy may be broken."""

    default_reason = "BadAnswer"


class BadRequestError(ApiError):
    """400: the request has a form that this server does not understand; repeating is useless."""

    default_reason = "BadRequest"


class UnauthorizedError(ApiError):
    """401, after the token was read again: the credentials are not valid."""

    default_reason = "Unauthorized"


class ForbiddenError(ApiError):
    """403: the roles do not allow it, or admission refused it."""

    default_reason = "Forbidden"
    right: Right | None = None
    """The right that RBAC does not grant; None if admission control refused the request."""


class NotFoundError(ApiError):
    """404: the object, or the whole resource, does not exist."""

    default_reason = "NotFound"


class ConflictError(ApiError):
    """409: the object changed since it was read; look again."""

    default_reason = "Conflict"


class AlreadyExistsError(ApiError):
    """409 on create: there is an object of this name."""

    default_reason = "AlreadyExists"


class GoneError(ApiError):
    """410: the resourceVersion or page token is too old; list from the start.

    Also raised for the 504 that says that our resourceVersion is newer than the server's, as after
    etcd was restored from a backup.
    """

    default_reason = "Expired"


class InvalidError(ApiError):
    """422: the object breaks a rule of its schema or of admission; repeating is useless."""

    default_reason = "Invalid"


class TooManyRequestsError(ApiError):
    """429: wait `retry_after_s`, then repeat."""

    default_reason = "TooManyRequests"


class ServerError(ApiError):
    """5xx: the server failed; retry later, after `retry_after_s` if that is set."""

    default_reason = "InternalError"


_GATEWAY_CODES: Final = (502, 503, 504)
_OF_WEBHOOKS: Final = ('failed calling webhook "', 'admission webhook "')


def is_outage(error: BaseException) -> bool:
    """Return whether an error means that the API server is down: no response, or 502 to 504."""
    return isinstance(error, UnreachableError) or (
        isinstance(error, ServerError) and error.code in _GATEWAY_CODES
    )


def is_refusal(error: BaseException) -> bool:
    """Return whether admission, or the schema, refused what was to be written."""
    is_forbidden = isinstance(error, ForbiddenError) and error.right is None
    return is_forbidden or isinstance(error, BadRequestError | InvalidError)


def is_not_admitted(error: BaseException) -> bool:
    """Return whether a write was refused, or failed in an admission webhook: it had no effect.

    Only the message tells a webhook's failure, or its denial with a status of its own choice,
    from a fault of the server.
    """
    is_answer = isinstance(error, ApiError) and bool(error.code)
    return is_refusal(error) or (is_answer and any(mark in str(error) for mark in _OF_WEBHOOKS))


ERROR_BY_CODE: Final[dict[int, type[ApiError]]] = {
    400: BadRequestError,
    401: UnauthorizedError,
    403: ForbiddenError,
    404: NotFoundError,
    409: ConflictError,
    410: GoneError,
    422: InvalidError,
    429: TooManyRequestsError,
}
"""The error class by HTTP status; others are `ApiError` below 500, and else `ServerError`."""

MAX_MESSAGE_CHARS: Final = 2048
"""The most characters of an error response that are kept: an API message fits, a web page not."""

MAX_RETRY_AFTER_S: Final = 300.0
"""The longest wait that a response can ask for. API servers ask for up to 32 s."""

_VERSION_TOO_LARGE: Final = "ResourceVersionTooLarge"


class StatusCause(msgspec.Struct):
    """One of `Status.details.causes`."""

    reason: str = ""


class StatusDetails(msgspec.Struct):
    """`Status.details`, as far as we read it."""

    retryAfterSeconds: float = 0.0
    causes: list[StatusCause] | None = None


class Status(msgspec.Struct):
    """The `Status` object in which the Kubernetes API describes an error."""

    message: str = ""
    reason: str = ""
    code: int = 0
    details: StatusDetails | None = None


_STATUS: Final = msgspec.json.Decoder(Status)


def error_from_answer(code: int, body: bytes, headers: Mapping[str, str]) -> ApiError:
    """Make the error for an HTTP answer with a status of 400 or above."""
    return error_from_status(code, status_from(body), retry_after_s=_retry_after(headers))


def error_from_status(code: int, status: Status, *, retry_after_s: float = 0.0) -> ApiError:
    """Make the error for a `Status`, which may also stand in an ERROR event of a watch."""
    causes: list[StatusCause] = []
    if status.details is not None:
        retry_after_s = max(retry_after_s, status.details.retryAfterSeconds)
        causes = status.details.causes or []
    retry_after_s = min(retry_after_s, MAX_RETRY_AFTER_S)
    message = status.message[:MAX_MESSAGE_CHARS] or f"the server answered {code}"
    is_unborn = any(cause.reason == _VERSION_TOO_LARGE for cause in causes)
    error_class = GoneError if is_unborn else _error_class(code, status.reason)
    return error_class(message, code=code, reason=status.reason, retry_after_s=retry_after_s)


def status_from(body: bytes) -> Status:
    """Decode a `Status`; if the body is something else, its beginning becomes the message."""
    try:
        return _STATUS.decode(body)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        text = body[:MAX_MESSAGE_CHARS].decode(errors="replace")
        return Status(message=" ".join(text.split()))


def _error_class(code: int, reason: str) -> type[ApiError]:
    if code == 409 and reason == AlreadyExistsError.default_reason:
        return AlreadyExistsError
    return ERROR_BY_CODE.get(code, ServerError if code >= 500 else ApiError)


def _retry_after(headers: Mapping[str, str]) -> float:
    # the other form of Retry-After, a date, is not used by API servers
    text = headers.get("retry-after", "")
    return float(text) if text.isascii() and text.isdigit() else 0.0
