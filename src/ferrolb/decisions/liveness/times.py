"""How long a node may be silent before it counts as dead: the defaults and the limits.

A move breaks open connections, while a pause only delays them. So an address gets the *long* time.
If its speaker has ended, the node is probably shutting down, and gets the *short* time of its kind
of machine. If it has only TCP and its node's connections are kept, a needless move is harmless, and
even a virtual machine gets at most `HARMLESS_FAILOVER_S`.
"""

from __future__ import annotations

from typing import Final, NamedTuple

LONG_FAILOVER_S: Final = 4.5
"""It outlasts the pauses that MetalLB outlasts, and ends before MetalLB's 5 to 7 s do.

A dead node's clients are then reset by Linux's fifth retransmission, after about 6.3 s.
"""

PHYSICAL_FAILOVER_S: Final = 0.3
"""The short time, and the least. In less, a few lost packets look like a node's death."""

VIRTUAL_FAILOVER_S: Final = 3.0
"""The short time on a virtual machine, which snapshots and live migrations pause."""

HARMLESS_FAILOVER_S: Final = 1.0
"""In generated weeks with pauses, this breaks no more kept connections than 3 s."""

REBOOT_S: Final = 1.0
"""No reboot takes less. With a longer failover time, one may pass for a pause."""

RECONNECT_S: Final = 3.0
"""After a link was down, failures prove nothing for so long.

The kernel repeats an ARP request once a second, and the forwarding check reports late.
"""

MAX_FAILOVER_S: Final = 30.0
"""Soon after this time, Kubernetes declares the node not ready."""

_HYPERVISORS: Final = (
    "alibaba cloud ecs",
    "amazon ec2",
    "apple virtualization",
    "bhyve",
    "bochs",
    "google compute engine",
    "hyper-v",
    "innotek",
    "kubevirt",
    "kvm",
    "openshift virtualization",
    "openstack",
    "ovirt",
    "parallels",
    "qemu",
    "rhev",
    "virtualbox",
    "vmw",
    "xen",
)
"""How a hypervisor's name begins, in any field."""

_VIRTUAL_PRODUCTS: Final = ("ahv", "droplet", "virtual machine", "vserver")
"""The virtual machines of makers that may also sell metal, such as Nutanix and Microsoft."""


class FailoverTimes(NamedTuple):
    """The two failover times of a node. A time that the user has set is both."""

    long_s: float = LONG_FAILOVER_S
    short_s: float = PHYSICAL_FAILOVER_S

    @classmethod
    def fixed(cls, seconds: float) -> FailoverTimes:
        """Return the times of a node whose user has set one."""
        return cls(seconds, seconds)

    @property
    def harmless_s(self) -> float:
        """The time for a verdict that breaks nothing if it is wrong."""
        return min(self.short_s, HARMLESS_FAILOVER_S) if self.short_s < self.long_s else self.long_s


class Firmware(NamedTuple):
    """A machine's DMI strings, by their file names in sysfs."""

    sys_vendor: str = ""
    product_name: str = ""
    board_vendor: str = ""
    bios_vendor: str = ""
    product_version: str = ""

    @property
    def hypervisor(self) -> str:
        """The text that shows this machine to be virtual; empty if there is none."""
        product = self.product_name.lower()
        if ".metal" in product:  # Amazon's instance types without a hypervisor
            return ""
        if product in _VIRTUAL_PRODUCTS:
            return f"{self.sys_vendor} {self.product_name}".strip()
        return next((text for text in self if text.lower().startswith(_HYPERVISORS)), "")
