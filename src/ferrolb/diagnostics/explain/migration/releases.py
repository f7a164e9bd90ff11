"""The behaviour that MetalLB's releases have changed, also those that OpenShift ships."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.snapshot import Change

CUSTOM_RESOURCES: Final = Change((0, 13, 0), (4, 11))
"""IPAddressPools and advertisements replace the ConfigMap."""
NETWORK_CONDITION: Final = Change((0, 13, 10), (4, 14))
"""A node with `NetworkUnavailable` does not announce."""
LONG_GOSSIP_KEY: Final = Change((0, 14, 0), (4, 16))
"""The gossip key has 32 bytes instead of 16."""
EXCLUDE_LABEL: Final = Change((0, 14, 0), (4, 16))
"""A node with the exclude label does not announce."""
FRR_K8S: Final = Change((0, 14, 0), (4, 16))
"""frr-k8s can run the BGP sessions."""
LITERAL_TIMERS: Final = Change((0, 14, 9), (4, 17))
"""A hold time that is zero or unset no longer means 90 s."""
NEW_ANNOTATIONS: Final = Change((0, 14, 9), (4, 18))
"""Annotations may begin with `metallb.io/`."""
OPEN_ALLOCATION: Final = Change((0, 15, 0), (4, 19))
"""A `serviceAllocation` without namespaces and selectors selects every Service instead of none."""
ONE_FAMILY: Final = Change((0, 15, 0), (4, 20))
"""A BGP session carries only its own IP family, unless it has `dualStackAddressFamily`."""
AS_PATH_PREPEND: Final = Change((0, 16, 2), (5, 1))
"""`asPathPrepend` works with frr-k8s, and is an error in the other modes."""
UNKNOWN_CHANGES: Final = Change((0, 16, 3), (5, 1))
"""Whatever came after the releases that FerroLB knows. The operator of 4.23 calls itself 5.0."""
