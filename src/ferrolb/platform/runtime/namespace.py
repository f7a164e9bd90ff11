"""Which namespace a program works in: `metallb-system` unless something names another."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    from collections.abc import Mapping

DEFAULT_NAMESPACE: Final = "metallb-system"
_ACCOUNT_FILE: Final = Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")


def own_namespace(
    flag: str, environment: Mapping[str, str], *, account_file: Path = _ACCOUNT_FILE
) -> str:
    """Return the namespace that the program works in.

    It is the first that is set of: the command-line `flag`, `METALLB_NAMESPACE`, the service
    account's namespace, and `metallb-system`.
    """
    if flag:
        return flag
    if environment.get("METALLB_NAMESPACE"):
        return environment["METALLB_NAMESPACE"]
    try:
        text = account_file.read_text(encoding="utf-8").strip()
    except OSError:
        text = ""
    if text:
        return text
    get_logger().info("no namespace given, using the default", namespace=DEFAULT_NAMESPACE)
    return DEFAULT_NAMESPACE
