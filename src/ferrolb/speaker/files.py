"""Reads the speaker's files at its start: excluded interfaces, gossip secret and gossip timing."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Final

import msgspec
import yaml

from ferrolb.decisions.config import ConfigError
from ferrolb.model import ObjectRef
from ferrolb.platform.runtime import StartupError
from ferrolb.speaker.matching import Search
from ferrolb.speaker.re2 import ExpressionError, UnsupportedError, parse

if TYPE_CHECKING:
    from pathlib import Path

    from ferrolb.model import JsonObject
    from ferrolb.speaker.matching import Part

_EXCLUDE_KEY: Final = "announcedinterfacestoexclude"
_EXCLUDE_MAP: Final = "metallb-excludel2"
"""The ConfigMap from which MetalLB's manifests mount the list of excluded interfaces."""

_SECRET_FILE: Final = "secretkey"  # noqa: S105 - the name of a file, not what is in it


@dataclass(frozen=True, slots=True, kw_only=True)
class ExcludedNames:
    """The name patterns of the interfaces that are excluded from layer 2 announcements."""

    parts: tuple[Part, ...]
    problems: tuple[str, ...] = ()
    """The exclusion patterns that are ignored, each with the reason; the others apply."""

    def search(self, name: str, /) -> bool:
        """Return whether any exclusion pattern matches somewhere in an interface's name."""
        return _is_any_found(self.parts, name)


@lru_cache(maxsize=4096)  # every link is looked at again whenever one changes
def _is_any_found(parts: tuple[Part, ...], name: str) -> bool:
    return any(map(Search(name).finds, parts))


def read_excluded(path: Path) -> ExcludedNames | None:
    """Read the patterns of the interfaces not to announce through; None excludes nothing.

    Raises:
        StartupError: the file is unreadable, is not YAML of the right shape, or holds an invalid
            regular expression.
    """
    try:
        text = path.read_text(encoding="utf-8")
    except FileNotFoundError:
        return None
    except (OSError, UnicodeDecodeError) as error:
        raise StartupError(f"cannot read {path}: {error}") from error
    try:
        content = yaml.load(text, Loader=yaml.CSafeLoader)
    except yaml.YAMLError as error:
        raise StartupError(f"{path}: no YAML: {error}") from error
    return _parse_exclusions(path, _expressions(path, content))


def excluded_errors(excluded: ExcludedNames | None, *, namespace: str) -> tuple[ConfigError, ...]:
    """Return a configuration error for each interface exclusion pattern that is ignored."""
    problems = () if excluded is None else excluded.problems
    where = ObjectRef("ConfigMap", namespace, _EXCLUDE_MAP)
    return tuple(
        ConfigError(object=where, path="announcedInterfacesToExclude", message=problem)
        for problem in problems
    )


def _expressions(path: Path, content: object) -> list[str]:
    if content is None:
        return []
    if not isinstance(content, dict):
        raise StartupError(f"{path}: not a map with the key announcedInterfacesToExclude")
    for key, value in content.items():
        if str(key).lower() != _EXCLUDE_KEY:
            continue
        if value is None:
            return []
        if isinstance(value, list) and all(isinstance(entry, str) for entry in value):
            return value
        raise StartupError(f"{path}: {key} is not a list of expressions")
    return []


def _parse_exclusions(path: Path, expressions: list[str]) -> ExcludedNames | None:
    parts: list[Part] = []
    problems: list[str] = []
    for expression in expressions:
        try:
            parts.append(parse(expression))
        except ExpressionError as error:
            raise StartupError(f"{path}: {expression!r} is no expression: {error}") from error
        except UnsupportedError as error:
            problems.append(f"{expression!r} excludes nothing: {error}")
    return ExcludedNames(parts=tuple(parts), problems=tuple(problems)) if expressions else None


def read_secret(folder: Path) -> bytes:
    """Return the content of `secretkey` in `folder`; empty means no encryption.

    Raises:
        StartupError: it cannot be read.
    """
    path = folder / _SECRET_FILE
    try:
        return path.read_bytes()
    except OSError as error:
        raise StartupError(
            f"cannot read the memberlist secret {path}: {error.strerror}; mount the Secret "
            "`memberlist` there, or leave --ml-secret-key-path empty to gossip unencrypted"
        ) from error


def read_tuning(path: Path) -> JsonObject | None:
    """Return the JSON object in the gossip's settings file; None if the file does not exist.

    Raises:
        StartupError: the file is unreadable, or holds no JSON object.
    """
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise StartupError(f"cannot read {path}: {error.strerror}") from error
    try:
        content: object = msgspec.json.decode(data)
    except msgspec.DecodeError as error:
        raise StartupError(f"{path}: no JSON: {error}") from error
    if not isinstance(content, dict):
        raise StartupError(f"{path}: not a JSON object")
    return content
