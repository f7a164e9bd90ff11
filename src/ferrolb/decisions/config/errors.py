"""What is wrong with the configuration, or odd in it: collected, never raised."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from ferrolb.model import ObjectRef, clip, quote

MAX_MESSAGE_CHARS: Final = 1024
"""The length limit for a configuration error's message.

MetalLB's messages have under 300 characters unless they quote oversized input, at times twice.
"""

MAX_CAUSE_CHARS: Final = 512
"""The length limit for a configuration error's `cause`, which may quote the input twice."""

MAX_PATH_CHARS: Final = 256
"""Longest field path of one error; label keys of any length occur in it."""

MAX_ERRORS_PER_OBJECT: Final = 50
"""Errors kept of one object: a pool of 10,000 bad addresses needs no 10,000 lines to be fixed."""


@dataclass(frozen=True, slots=True)
class Issue:
    """One problem in a configuration object: the field's path, a message, and the cause.

    `transient` means that creating or changing another object may resolve it.
    """

    path: str
    message: str
    transient: bool = False
    cause: str = ""
    conflicts_with: str = field(default="", compare=False)

    @property
    def text(self) -> str:
        """The message followed by the cause; if that is too long, the message is shortened."""
        return _text(self.message, self.cause)


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigError:
    """One thing wrong with the configuration.

    `message` is MetalLB's where MetalLB has one, and `cause` what it leaves out: why, and what to
    write. `transient` means that the object may become valid without being changed, because what it
    refers to may still arrive.
    """

    object: ObjectRef
    path: str
    message: str
    transient: bool = False
    cause: str = ""
    conflicts_with: str = field(default="", compare=False)
    """The name of the object of the same kind with which it conflicts, if any."""

    @property
    def text(self) -> str:
        """The message followed by the cause; if that is too long, the message is shortened."""
        return _text(self.message, self.cause)

    @property
    def line(self) -> str:
        """The text in one line; some of MetalLB's messages have several."""
        return self.text.replace("\n", "; ")

    @property
    def summary(self) -> str:
        """The error's text, with the object's name appended unless it is already there."""
        name = self.object.name
        named = (f"address pool {name}:", f"pool {quote(name)}", f"{self.object}:")
        is_named = any(mention in self.message for mention in named)
        return self.text if is_named else f"{self.text} ({self.object})"


@dataclass(frozen=True, slots=True, kw_only=True)
class ConfigRemark:
    """A warning about configuration that is valid but may not do what its author expects."""

    object: ObjectRef
    path: str
    message: str


def errors_of(ref: ObjectRef, issues: list[Issue]) -> tuple[ConfigError, ...]:
    """Convert one object's issues to errors, limiting their number and length."""
    errors = [
        ConfigError(
            object=ref,
            path=clip(issue.path, MAX_PATH_CHARS),
            message=clip(issue.message, MAX_MESSAGE_CHARS),
            transient=issue.transient,
            conflicts_with=issue.conflicts_with,
            cause=clip(issue.cause, MAX_CAUSE_CHARS),
        )
        for issue in issues[:MAX_ERRORS_PER_OBJECT]
    ]
    left_out = len(issues) - len(errors)
    if left_out:
        text = clip(f"{ref}: {left_out} more errors", MAX_MESSAGE_CHARS)
        errors.append(ConfigError(object=ref, path="", message=text))
    return tuple(errors)


def remarks_of(ref: ObjectRef, issues: list[Issue]) -> tuple[ConfigRemark, ...]:
    """Convert one object's issues to remarks, limiting their number and length."""
    remarks = [
        ConfigRemark(
            object=ref,
            path=clip(issue.path, MAX_PATH_CHARS),
            message=clip(issue.message, MAX_MESSAGE_CHARS),
        )
        for issue in issues[:MAX_ERRORS_PER_OBJECT]
    ]
    left_out = len(issues) - len(remarks)
    if left_out:
        remarks.append(ConfigRemark(object=ref, path="", message=f"{left_out} more remarks"))
    return tuple(remarks)


def _text(message: str, cause: str) -> str:
    if not cause:
        return message
    cause = clip(cause, MAX_CAUSE_CHARS)
    return f"{clip(message, MAX_MESSAGE_CHARS - len(cause) - 2)}: {cause}"
