"""The status condition in which a speaker lists newly assigned addresses that other hosts use.

The controller reads it from the speaker's ConfigurationState: with MetalLB's RBAC roles, that is
the only kind that every speaker may write and the controller may watch. Other releases parse the
lines of the condition's message, so keep their format.
"""

from __future__ import annotations

import re
from itertools import islice
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.config.state import listing_condition, read_conditions
from ferrolb.model import BadAddress, MacAddress, parse_address

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ferrolb.decisions.config.state import Condition
    from ferrolb.model import IPAddress, Json

_TYPE: Final = "ferrolb.io/newAddressesFree"
_LINE: Final = re.compile(r"(\S{1,45}) is used by the host ([0-9a-f]{2}(?::[0-9a-f]{2}){5})")

MAX_REPORTED: Final = 256
"""The most addresses that a speaker reports as used by other hosts; the newest are kept.

This many always fit into the message of a status condition.
"""


def used_addresses_condition(hosts: Mapping[IPAddress, MacAddress]) -> Condition:
    """Return the status condition that lists assigned addresses which other hosts already use.

    `hosts` maps each address to that host's MAC address, the oldest entry first.
    """
    newest = islice(reversed(list(hosts)), MAX_REPORTED)
    lines = [f"{ip} is used by the host {hosts[ip].hex(':')}" for ip in newest]
    return listing_condition(_TYPE, "AddressesInUse", lines)


def read_used_addresses(state: Json) -> dict[IPAddress, MacAddress]:
    """Return the addresses that a ConfigurationState reports as used, with each host's MAC."""
    message = next(
        (condition.message for condition in read_conditions(state) if condition.type == _TYPE), ""
    )
    hosts: dict[IPAddress, MacAddress] = {}
    for found in map(_LINE.fullmatch, message.splitlines()[:MAX_REPORTED]):
        if found and not isinstance(ip := parse_address(found[1]), BadAddress):
            hosts[ip] = MacAddress(bytes.fromhex(found[2].replace(":", "")))
    return hosts
