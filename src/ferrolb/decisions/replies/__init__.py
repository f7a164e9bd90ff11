"""Decides through which interface and router a node replies, for `ferrolb.io/reply-via`.

Writing the result into the kernel is the job of `platform.net`.
"""

from __future__ import annotations

from ferrolb.decisions.replies.marks import DEFAULT_MARK_MASK, MAX_MARK_BITS, MarkMask, number_hops
from ferrolb.decisions.replies.ovn import OVN_INTERFACE, read_ovn_gateway
from ferrolb.decisions.replies.routes import (
    NextHop,
    ReplyRoute,
    advertisements_in_force,
    has_reply_annotations,
    interfaces_to,
    next_hops,
)

__all__ = [
    "DEFAULT_MARK_MASK",
    "MAX_MARK_BITS",
    "OVN_INTERFACE",
    "MarkMask",
    "NextHop",
    "ReplyRoute",
    "advertisements_in_force",
    "has_reply_annotations",
    "interfaces_to",
    "next_hops",
    "number_hops",
    "read_ovn_gateway",
]
