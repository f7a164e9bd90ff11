"""The user's policy for credential plugins, from kubectl's preferences.

See https://kubernetes.io/docs/reference/kubectl/kuberc/. A policy that cannot be read allows none.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from ferrolb.model import array_at, object_at, text_at
from ferrolb.platform.kube.decoding.yaml_documents import YamlError, decode_text, load_yaml_stream
from ferrolb.platform.kube.errors import ConfigError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.model import JsonObject


def require_allowed(program: str, environ: Mapping[str, str]) -> None:
    """Raise `ConfigError` unless `credentialPluginPolicy` lets the program at this path run."""
    named = environ.get("KUBERC", "")
    home = environ.get("HOME") or environ.get("USERPROFILE")
    if named == "off" or environ.get("KUBECTL_KUBERC", "").lower() == "false":
        return
    path = Path(named) if named else Path(home or "", ".kube", "kuberc")
    if not (named or (home and os.access(path, os.F_OK))):
        return
    preferences = _read(path)
    policy = preferences.get("credentialPluginPolicy") or "AllowAll"
    allowlist = array_at(preferences, "credentialPluginAllowlist")
    if policy == "AllowAll" and not allowlist:
        return
    # Kubernetes 1.35 calls the field `name`
    commands = (text_at(entry, "command") or text_at(entry, "name") for entry in allowlist)
    found = (shutil.which(command, path=environ.get("PATH")) for command in commands)
    if policy != "Allowlist" or Path(program) not in map(Path, filter(None, found)):
        raise ConfigError(f"credentialPluginPolicy in {path} does not allow the plugin {program}")


def _read(path: Path) -> JsonObject:
    try:
        documents = load_yaml_stream(decode_text(path.read_bytes()))
    except OSError as error:
        raise ConfigError(f"kuberc {path} cannot be read: {error.strerror}") from error
    except YamlError as error:
        raise ConfigError(f"kuberc {path} is not valid YAML (line {error.line})") from error
    return next(
        (object_at(each) for each in documents if text_at(each, "kind") == "Preference"), {}
    )
