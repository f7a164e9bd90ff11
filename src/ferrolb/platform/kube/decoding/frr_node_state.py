"""Decodes FRRNodeState, in which frr-k8s reports whether it applied a node's configuration.

The object holds FRR's whole running configuration, often some MB. Only its prefixes are kept, and
only while frr-k8s reports an error. Without an error, FRR has all requested prefixes.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

import msgspec

from ferrolb.platform.kube.decoding.objects import Identity

if TYPE_CHECKING:
    from ferrolb.model import IPNetwork

_FINE: Final = ("", "success")
"""The result texts of frr-k8s that mean no error: nothing tried yet, or success."""

_MAX_CHARS: Final = 500
"""The longest error text that is kept; FRR's reloader appends its whole log."""

_NETWORK: Final = re.compile(r"^\s+network (\S+)", re.MULTILINE)
_COMPLAINT: Final = re.compile(r"^.*(?:%|[Ee]rror).*$", re.MULTILINE)


class FrrNodeStateObject(msgspec.Struct, frozen=True, gc=False):
    """An FRRNodeState: whether frr-k8s could merge and load one node's configuration."""

    metadata: Identity = Identity()
    conversion_error: str = ""
    """Why the FRRConfigurations cannot be merged, or not be turned into one of FRR."""
    reload_error: str = ""
    """Why FRR failed to reload the generated configuration; empty if it did not fail."""
    running: frozenset[str] = frozenset()
    """The prefixes in FRR's running configuration; kept only while frr-k8s reports an error."""

    def has(self, prefix: IPNetwork) -> bool:
        """Return whether FRR has loaded a prefix that we requested; assumed if it has no error."""
        return not (self.conversion_error or self.reload_error) or str(prefix) in self.running


class _Status(msgspec.Struct, frozen=True, gc=False):
    runningConfig: str = ""
    lastConversionResult: str = ""
    lastReloadResult: str = ""


class _State(msgspec.Struct, frozen=True, gc=False):
    metadata: Identity = Identity()
    status: _Status | None = None


_STATE: Final = msgspec.json.Decoder(_State)


def decode_frr_node_state(raw: msgspec.Raw) -> FrrNodeStateObject:
    """Decode an FRRNodeState from JSON.

    Raises:
        msgspec.DecodeError: it has another shape.
    """
    state = _STATE.decode(raw)
    status = state.status or _Status()
    conversion, reload = _error(status.lastConversionResult), _error(status.lastReloadResult)
    is_wrong = conversion or reload
    return FrrNodeStateObject(
        metadata=state.metadata,
        conversion_error=conversion,
        reload_error=reload,
        running=frozenset(_NETWORK.findall(status.runningConfig) if is_wrong else ()),
    )


def _error(result: str) -> str:
    """Return the error lines of a result of frr-k8s, or else all of it; "" for success."""
    text = result.strip()
    if text in _FINE:
        return ""
    return " ".join((" ".join(_COMPLAINT.findall(text)) or text).split())[:_MAX_CHARS]
