"""Checks the BGP passwords in a plan's input. The cluster's Secrets are never read."""

from __future__ import annotations

import base64
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ferrolb.decisions.config import PEER_KIND, Issue, find_password, password_flaw, read_peer
from ferrolb.diagnostics.forecast import Target
from ferrolb.diagnostics.plan.applying import RefusedError
from ferrolb.diagnostics.report import Cause, Severity
from ferrolb.model import object_at, quote_short, quote_some

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.diagnostics.forecast import Change
    from ferrolb.diagnostics.snapshot import Snapshot
    from ferrolb.model import BgpPeer, Json, JsonObject


@dataclass(slots=True)
class SecretCheck:
    """What a plan's input tells about the Secrets that BGPPeers name."""

    problems: list[Cause] = field(default_factory=list)
    invalid_peers: set[str] = field(default_factory=set)
    """The BGPPeers whose Secret is unusable, so that speakers would not apply them."""
    usable: set[str] = field(default_factory=set)
    unchecked: set[str] = field(default_factory=set)
    """The Secrets that applied BGPPeers name, and the input lacks."""

    def unknown(self) -> Iterator[str]:
        """Yield what only the cluster's Secrets could tell."""
        if names := sorted(self.unchecked):
            yield (
                f"whether Secret {quote_some(names)} exists and has a password (unchecked: it is "
                "not in the input)"
            )
        if names := sorted(self.usable):
            yield f"whether Secret {quote_some(names)} gets a new password, which restarts sessions"


def check_secrets(after: Snapshot, change: Change) -> SecretCheck:
    """Check the Secrets in a change against the BGPPeers that would exist after it."""
    found = SecretCheck()
    namespace = after.installation.namespace
    applied = {step.target.name for step in change.steps if step.target.kind == PEER_KIND}
    for peer, _ in map(read_peer, after.own(PEER_KIND)):
        if not (name := peer.password_secret):
            continue
        if (target := Target("Secret", namespace, name)) in change.secrets:
            problem = _problem(peer, target, change.secrets[target])
            found.problems += filter(None, [problem])
            if problem and problem.severity is Severity.ERROR:
                found.invalid_peers.add(peer.name)
            else:
                found.usable.add(name)
            continue
        if peer.name in applied:
            found.unchecked.add(name)
        text = f"BGPPeer {peer.name} reads its Secret only in the namespace {namespace}"
        found.problems += (_remark(other, text) for other in change.secrets if other.name == name)
    return found


def _problem(peer: BgpPeer, target: Target, written: JsonObject) -> Cause | None:
    try:
        password = find_password(
            peer, {target.name: _merge_string_data(written)}, namespace=target.namespace
        )
    except RefusedError as error:
        return Cause(str(target), str(error), "refused", severity=Severity.ERROR)
    if isinstance(password, Issue):
        subject = f"{PEER_KIND}/{peer.name}"
        text = "; ".join(password.text.splitlines())
        return Cause(subject, text, "invalidConfiguration", severity=Severity.ERROR)
    flaw = password_flaw(password)
    return _remark(target, f"the password {flaw}") if flaw else None


def _remark(target: Target, text: str) -> Cause:
    return Cause(str(target), text, "configurationRemark", severity=Severity.WARNING)


def _merge_string_data(secret: JsonObject) -> JsonObject:
    """Return a Secret as the API server would store it: with `stringData` merged into `data`."""
    data: JsonObject = {
        key: base64.b64encode(_content(part, key, value)).decode()
        for part in ("data", "stringData")
        for key, value in object_at(secret, part).items()
        if value is not None
    }
    return secret | {"data": data}


def _content(part: str, key: str, value: Json) -> bytes:
    if not isinstance(value, str):
        raise RefusedError(f"{part}: put the value of {quote_short(key)} in quotes")
    if part == "stringData":
        return value.encode(errors="replace")
    try:
        return base64.b64decode("".join(value.splitlines()), validate=True)
    except ValueError:
        text = f"data: the value of {quote_short(key)} is not base64; plain text goes in stringData"
        raise RefusedError(text) from None
