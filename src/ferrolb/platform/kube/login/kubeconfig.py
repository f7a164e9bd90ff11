"""Reads kubeconfig files, to find the cluster and credentials of a context.

Fields have the same meaning as in client-go. An unsupported setting causes an error that names it.
Errors never quote a file's content, because it holds secrets.
"""

from __future__ import annotations

import errno
import os
from difflib import get_close_matches
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from ferrolb.model import array_at, object_at
from ferrolb.platform.kube.decoding.yaml_documents import YamlError, decode_text, load_yaml
from ferrolb.platform.kube.errors import ConfigError

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ferrolb.model import Json, JsonObject

EXEC_GROUP: Final = "client.authentication.k8s.io"
"""The API group that credential plugins speak."""

EXEC_VERSIONS: Final = tuple(f"{EXEC_GROUP}/{version}" for version in ("v1", "v1beta1", "v1alpha1"))
"""The accepted API versions of plugins. client-go has dropped v1alpha1, whose format is the
same."""

MAX_FILE_BYTES: Final = 16 << 20
"""The largest kubeconfig, certificate or token file. A kubeconfig with 1,000 clusters has 6 MB."""

_SECTIONS: Final = {"clusters": "cluster", "users": "user", "contexts": "context"}
"""The lists of a kubeconfig, and the field that holds the content of their entries."""


class Extension(msgspec.Struct):
    """An entry of `extensions` in a kubeconfig: named data for other programs."""

    name: str = ""
    extension: Any = None


class Cluster(msgspec.Struct, rename="kebab"):
    """A kubeconfig's `cluster`: the server's address, and how to verify its certificate."""

    server: str | None = None
    tls_server_name: str | None = None
    insecure_skip_tls_verify: bool | None = None
    certificate_authority: str | None = None
    certificate_authority_data: str | None = None
    proxy_url: str | None = None
    disable_compression: bool | None = None
    """Only passed on to credential plugins; this client does not read it."""
    extensions: list[Extension] | None = None


class ExecVariable(msgspec.Struct):
    """A variable of a plugin's environment."""

    name: str
    value: str = ""


class ExecConfig(msgspec.Struct):
    """A kubeconfig user's `exec`: the command, arguments and environment of a credential plugin."""

    command: str | None = None
    apiVersion: str | None = None
    args: list[str] | None = None
    env: list[ExecVariable] | None = None
    installHint: str | None = None
    provideClusterInfo: bool | None = None
    interactiveMode: str | None = None


class AuthProvider(msgspec.Struct):
    """A kubeconfig user's `auth-provider`; as in current kubectl, only `oidc` is supported."""

    name: str = ""
    config: dict[str, str | None] | None = None


class User(msgspec.Struct, rename="kebab"):
    """A kubeconfig's `user`: the credentials, and the identity to impersonate."""

    client_certificate: str | None = None
    client_certificate_data: str | None = None
    client_key: str | None = None
    client_key_data: str | None = None
    token: str | None = None
    token_file: str | None = msgspec.field(name="tokenFile", default=None)
    username: str | None = None
    password: str | None = None
    exec: ExecConfig | None = None
    auth_provider: AuthProvider | None = None
    impersonated: str | None = msgspec.field(name="as", default=None)
    as_uid: str | None = None
    as_groups: list[str] | None = None
    as_user_extra: dict[str, list[str]] | None = None


class Context(msgspec.Struct):
    """A kubeconfig's `context`: the names of a cluster, a user and a namespace."""

    cluster: str | None = None
    user: str | None = None
    namespace: str | None = None


class UserEntry(NamedTuple):
    """A kubeconfig user's name and the file that defines it, where renewed tokens are saved."""

    file: Path
    name: str


class Login(NamedTuple):
    """The cluster, user and namespace that a kubeconfig's context selects."""

    cluster: Cluster
    user: User
    namespace: str
    entry: UserEntry | None = None


class _Found(NamedTuple):
    """A cluster, user or context of a kubeconfig, and the file that defines it."""

    content: Json
    file: Path


def read_kubeconfig(paths: Sequence[Path], *, context: str = "") -> Login:
    """Return a context's cluster and user from kubeconfig files; a name's first entry wins.

    Raises:
        ConfigError: a file cannot be read, or asks for what we do not do.
    """
    documents = [(path, _read(path)) for path in paths]
    named = (document.get("current-context") for _, document in documents)
    try:
        return _login(_entries(documents), context or next(filter(None, named), None))
    except ConfigError as error:
        names = ", ".join(str(path) for path in paths)
        raise ConfigError(f"kubeconfig {names}: {error}") from None


def read_provider_config(entry: UserEntry) -> dict[str, str]:
    """Read a user's `auth-provider.config` anew from the kubeconfig, or raise `ConfigError`."""
    user, _ = _entry(_entries([(entry.file, _read(entry.file))]), "users", entry.name, User)
    config = (user.auth_provider or AuthProvider()).config or {}
    return {name: value for name, value in config.items() if value}


def read_small_file(path: Path) -> bytes:
    """Return a file's content; raise `OSError` also if it exceeds `MAX_FILE_BYTES`."""
    content = bytearray()
    with path.open("rb") as file:
        while piece := file.read(1 << 16):
            content += piece
            if len(content) > MAX_FILE_BYTES:
                raise OSError(errno.EFBIG, f"larger than {MAX_FILE_BYTES >> 20} MiB")
    return bytes(content)


def _entries(documents: Sequence[tuple[Path, JsonObject]]) -> dict[str, dict[str, _Found]]:
    found: dict[str, dict[str, _Found]] = {section: {} for section in _SECTIONS}
    for path, document in documents:
        for section, inner in _SECTIONS.items():
            for entry in array_at(document, section):
                if isinstance(entry, dict) and isinstance(name := entry.get("name"), str):
                    found[section].setdefault(name, _Found(entry.get(inner), path.absolute()))
    return found


def _read(path: Path) -> JsonObject:
    try:
        content = load_yaml(decode_text(read_small_file(path)))
    except OSError as error:
        raise ConfigError(f"kubeconfig {path}: {error.strerror}") from error
    except YamlError as error:
        problem = error.problem or "not YAML"
        raise ConfigError(f"kubeconfig {path}: {problem} in line {error.line}") from None
    if content is None:
        return {}
    if not isinstance(content, dict):
        raise ConfigError(f"kubeconfig {path}: not a mapping")
    return content


def _login(found: dict[str, dict[str, _Found]], current: Json) -> Login:
    if not isinstance(current, str) or not current:
        raise ConfigError("current-context is not set")
    context, _ = _entry(found, "contexts", current, Context)
    cluster, file = _entry(found, "clusters", context.cluster or "", Cluster)
    if cluster.certificate_authority:
        cluster.certificate_authority = str(file.parent / cluster.certificate_authority)
    user = User()
    entry = None
    if context.user:
        user, file = _entry(found, "users", context.user, User)
        entry = UserEntry(file, context.user)
        _make_absolute(user, file.parent)
        try:
            _check(user)
        except ConfigError as error:
            raise ConfigError(f"user {context.user!r}: {error}") from None
    return Login(cluster, user, context.namespace or "", entry)


def _entry[Entry: (Cluster, User, Context)](
    found: dict[str, dict[str, _Found]], section: str, name: str, kind: type[Entry]
) -> tuple[Entry, Path]:
    label = f"{_SECTIONS[section]} {name!r}"
    if name not in found[section]:
        similar = get_close_matches(name, found[section], n=1)
        hint = f" (the most similar is {similar[0]!r})" if similar else ""
        raise ConfigError(f"there is no {label}{hint}")
    content, file = found[section][name]
    for field, value in object_at(content).items():
        if isinstance(value, str) and "\0" in value:  # no path, name or header can hold it
            raise ConfigError(f"{label}: {field} has a NUL character")
    try:
        # kubectl writes `user: null` for a user without credentials
        return msgspec.convert({} if content is None else content, kind), file
    except msgspec.ValidationError as error:
        raise ConfigError(f"{label}: {error}") from None


def _make_absolute(user: User, folder: Path) -> None:
    for name in ("client_certificate", "client_key", "token_file"):
        value = getattr(user, name)
        if value:
            setattr(user, name, str(folder / value))
    if user.exec is not None and user.exec.command and {"/", os.sep} & set(user.exec.command):
        user.exec.command = str(folder / user.exec.command)


def _check(user: User) -> None:
    if user.auth_provider is not None and user.auth_provider.name:
        _check_provider(user.auth_provider)
        if user.exec is not None:
            raise ConfigError("auth-provider and exec exclude each other")
    if not user.impersonated and (user.as_uid or user.as_groups or user.as_user_extra):
        raise ConfigError("as-uid, as-groups and as-user-extra need a user named by as")
    if user.exec is not None:
        _check_exec(user.exec)


def _check_provider(provider: AuthProvider) -> None:
    if provider.name != "oidc":
        raise ConfigError(f"auth-provider is not supported for {provider.name!r}; use exec")
    for name in ("idp-issuer-url", "client-id"):
        if not (provider.config or {}).get(name):
            raise ConfigError(f"auth-provider.config.{name} is missing")


def _check_exec(plugin: ExecConfig) -> None:
    if not plugin.command:
        raise ConfigError("exec.command is missing")
    if plugin.apiVersion not in EXEC_VERSIONS:
        raise ConfigError(
            f"exec.apiVersion {plugin.apiVersion!r} is none of {', '.join(EXEC_VERSIONS)}"
        )
