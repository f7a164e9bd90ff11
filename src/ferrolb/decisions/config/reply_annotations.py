"""Parses the advertisements' annotations `ferrolb.io/reply-via` and `ferrolb.io/answer-ping`."""

from __future__ import annotations

import re
from ipaddress import ip_interface
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.errors import Issue
from ferrolb.decisions.config.path_annotations import own_annotations
from ferrolb.decisions.config.typos import plain
from ferrolb.model import BadAddress, parse_address, quote_short, read_boolean

if TYPE_CHECKING:
    from ferrolb.model import IPInterface, Json

REPLY_VIA: Final = "ferrolb.io/reply-via"
ANSWER_PING: Final = "ferrolb.io/answer-ping"

_MAX_CHARS: Final = 256
"""The longest value of `reply-via` that is parsed; two routers need about 70 characters."""

_FORM: Final = "write a router's address with its prefix length, as in 192.0.2.1/24, 2001:db8::1/64"


def read_reply_via(raw: Json) -> tuple[tuple[IPInterface, ...] | None, list[Issue]]:
    """Return an L2Advertisement's routers, IPv4 first, and the issues; None if it is invalid."""
    value = own_annotations(raw).get(REPLY_VIA)
    routers = () if value is None else _routers(str(value))
    if isinstance(routers, str):
        return None, [_issue(REPLY_VIA, f"{routers}; {_FORM}")]
    return routers, []


def read_answer_ping(raw: Json) -> tuple[bool | None, list[Issue]]:
    """Return whether an advertisement's addresses answer ping, and the issues; None if invalid."""
    value = str(own_annotations(raw).get(ANSWER_PING, "false"))
    if (answers := read_boolean(plain(value))) is None:
        return None, [_issue(ANSWER_PING, f"{quote_short(value)} is neither true nor false")]
    return answers, []


def _routers(value: str) -> tuple[IPInterface, ...] | str:
    """Return the routers in a list, or what is wrong with it."""
    if len(value) > _MAX_CHARS:
        return f"it is longer than {_MAX_CHARS} characters"
    found: dict[int, IPInterface] = {}
    for word in re.findall(r"[^\s,;]+", re.sub(r"\s*/\s*", "/", plain(value))):
        router = _router(word)
        if isinstance(router, str):
            return f"{quote_short(word)} {router}"
        if found.setdefault(router.version, router) != router:
            return f"it has more than one IPv{router.version} router"
    return tuple(found[version] for version in sorted(found)) or "it is empty"


def _router(word: str) -> IPInterface | str:
    address, _, length = word.partition("/")
    ip = parse_address(address)
    if isinstance(ip, BadAddress):
        return "is no IP address"
    if ip.is_multicast or ip.is_loopback or ip.is_unspecified:
        return "cannot be a router"
    try:
        router = ip_interface(f"{ip}/{length}")
    except ValueError:
        return "has an invalid prefix length" if length else "lacks the prefix length"
    subnet = router.network
    if not subnet.prefixlen:
        return "has an invalid prefix length"
    if subnet.num_addresses > 2 and (ip == subnet[0] or (ip.version == 4 and ip == subnet[-1])):
        return "is the address of a subnet, not of its router"
    return router


def _issue(key: str, cause: str) -> Issue:
    return Issue(f"metadata.annotations[{key}]", f"annotation {key} is invalid: {cause}")
