"""What can go wrong with sockets."""

from __future__ import annotations

from typing import Final

REQUIRED_CAPABILITY: Final = "CAP_NET_RAW"


class NetError(Exception):
    """Base of the errors of `net`, `bpf` and `netlink`."""


class InterfaceGoneError(NetError):
    """No network interface has the given index; it may just have been deleted.

    The next list of interfaces from the kernel lacks it too.
    """


class PacketSocketError(NetError):
    """No packet socket could be opened; the reason may pass, so try again later."""


class MissingCapabilityError(PacketSocketError):
    """The program may not open packet sockets; only the administrator can change that."""

    def __init__(self) -> None:
        super().__init__(
            f"packet sockets need the capability {REQUIRED_CAPABILITY}, which this process lacks"
            " (securityContext.capabilities.add: NET_RAW, effective for uid 0 only)"
        )


class NetlinkError(NetError):
    """A netlink message from the kernel is unusable; the state must be read again."""
