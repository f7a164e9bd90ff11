"""Explains why `--keep-connections` cannot work with a speaker's settings or its kernel."""

from __future__ import annotations

from typing import Final

NO_GOSSIP: Final = "the speakers do not gossip"


def refusal(error: Exception) -> str:
    """Explain why the kernel refused the nftables rules or the dump of conntrack."""
    if isinstance(error, PermissionError):
        return "the speaker lacks the capability NET_ADMIN"
    return f"the kernel lacks nf_tables with dup or TEE, or conntrack's netlink ({error})"
