"""Finds out which object the arguments of `ferrolb explain` mean, and has it explained."""

from __future__ import annotations

import re
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.cli.live_names import KINDS
from ferrolb.decisions.config import explain_address
from ferrolb.diagnostics.collect import CollectError
from ferrolb.diagnostics.history import Subject
from ferrolb.model import BadAddress, NodeName, PoolName, ServiceKey, parse_address, quote_short

if TYPE_CHECKING:
    from ferrolb.diagnostics.collect import Explainer
    from ferrolb.diagnostics.report import Answer

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9.-]{0,252}")
_LIKE_ADDRESS: Final = re.compile(r"\d+\.\d+\.[\d./]*|.*:.*")


async def explain_words(
    explainer: Explainer, words: tuple[str, ...], *, chosen: str, usual: str
) -> Answer:
    """Explain the object that the arguments name; `subjects_of` describes the namespaces."""
    *literal, asked = subjects_of(words, usual, chosen=chosen)
    for subject in literal:
        if await explainer.has_service(ServiceKey(subject.namespace, subject.name)):
            return await _explain(explainer, subject, searches=False)
    is_qualified = f"{asked.namespace}/{asked.name}" in words[-1]
    return await _explain(explainer, asked, searches=not (chosen or is_qualified))


def subjects_of(words: tuple[str, ...], usual: str, *, chosen: str) -> list[Subject]:
    """Return the objects that the arguments of `ferrolb explain` may mean, best guess first.

    The caller explains the first that exists, or else the last. For example, `services/web` is read
    first as NAMESPACE/NAME, and then as KIND/NAME. The namespace is the one that is `chosen` by
    `-n`, or else the kubeconfig's `usual` one.
    """
    namespace = (chosen or usual or "default").strip().lower()
    if len(words) == 2:
        return [_parse(words[1], kind=KINDS[words[0]], namespace=namespace)]
    first, slash, rest = words[0].partition("/")
    if not slash or first not in KINDS:
        return [_parse(words[0], kind="", namespace=namespace)]
    literal = [Subject("service", rest, first)] if _NAME.fullmatch(rest) and not chosen else []
    if KINDS[first] == "address" and not _LIKE_ADDRESS.fullmatch(rest) and literal:
        return literal
    return [*literal, _parse(rest, kind=KINDS[first], namespace=namespace)]


def _parse(text: str, *, kind: str, namespace: str) -> Subject:
    if kind == "address" or (not kind and _LIKE_ADDRESS.fullmatch(text)):
        ip = parse_address(text.strip("[]"))
        if isinstance(ip, BadAddress):
            raise CollectError(
                "badArgument", f"{quote_short(text)} is not an address: {explain_address(text)}."
            )
        return Subject("address", str(ip))
    if "/" in text and kind in {"", "service"}:
        kind, (namespace, text) = "service", text.split("/", 1)
    for part in (namespace, text):
        if not _NAME.fullmatch(part):
            raise CollectError(
                "badArgument",
                f"{quote_short(part)} is not a name: names have at most 253 letters, "
                'digits, "-" and ".".',
            )
    return Subject(kind, text, namespace)


async def _explain(explainer: Explainer, subject: Subject, *, searches: bool) -> Answer:
    """Explain one object. With `searches`, also look for the Service in other namespaces."""
    kind, text, namespace = subject
    key = ServiceKey(namespace, text)
    located = await explainer.locate(key) if searches and kind in {"", "service"} else key
    match kind or await explainer.kind_of(key, elsewhere=located):
        case "address":
            return await explainer.address(ip_address(text))
        case "pool":
            return await explainer.pool(PoolName(text))
        case "node":
            return await explainer.node(NodeName(text))
        case "peer":
            return await explainer.peer(text)
        case _:
            return await explainer.service(located)
