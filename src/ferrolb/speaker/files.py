"""Reads the speaker's files at its start: excluded interfaces, gossip secret and gossip timing."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import msgspec
import yaml

from ferrolb.platform.net import ExcludedNames
from ferrolb.platform.runtime import StartupError

if TYPE_CHECKING:
    from pathlib import Path

    from ferrolb.model import JsonObject

_EXCLUDE_KEY: Final = "announcedinterfacestoexclude"

_SECRET_FILE: Final = "secretkey"  # noqa: S105 - the name of a file, not what is in it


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
    expressions = _expressions(path, content)
    try:
        return ExcludedNames(expressions) if expressions else None
    except ValueError as error:
        raise StartupError(f"{path}: {error}") from error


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
