"""BFD's sockets and timers, in a child process of the speaker.

A thread would stop whenever the speaker collects garbage or decodes a long list. The speaker
imports only the messages; `net.BfdProcess` starts the process. This package must not import `net`,
which would triple the process's memory.
"""

from __future__ import annotations

from ferrolb.platform.bfd.messages import (
    MAX_BFD_SESSIONS,
    MAX_MESSAGE_BYTES,
    BfdPath,
    BfdReport,
    BfdStatus,
    Order,
)

__all__ = ["MAX_BFD_SESSIONS", "MAX_MESSAGE_BYTES", "BfdPath", "BfdReport", "BfdStatus", "Order"]
