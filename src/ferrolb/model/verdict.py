"""Why a Service got its addresses or was refused: one value for events and logs."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ferrolb.model.address import IPAddress
    from ferrolb.model.names import PoolName


class Reason(StrEnum):
    """Why a Service got, kept or was refused an address, or why a pool was ruled out for it."""

    CHOSEN = "chosen"
    KEPT = "kept"
    NOT_AUTO_ASSIGN = "notAutoAssign"
    PINNED_ELSEWHERE = "pinnedElsewhere"
    NO_FREE_ADDRESS = "noFreeAddress"
    NO_ADDRESS_OF_FAMILY = "noAddressOfFamily"
    NOT_IN_POOL = "notInPool"
    NOT_REQUESTED = "notRequested"
    ADDRESS_IN_USE = "addressInUse"
    SHARING_REFUSED = "sharingRefused"
    PORT_IN_USE = "portInUse"
    POOL_INVALID = "poolInvalid"
    POOL_DELETED = "poolDeleted"
    OWN_POOL_LOST = "ownPoolLost"
    """The pool that selected the Service is gone, or selects it no more."""
    NOT_OWN_POOL = "notOwnPool"
    AWAITING_POOLS = "awaitingPools"
    """The file that is being applied may have a more suitable pool, so the choice waits briefly."""
    NO_POOLS = "noPools"
    NO_CLUSTER_IP = "noClusterIP"
    NOT_LOAD_BALANCER = "notLoadBalancer"
    OTHER_CLASS = "otherClass"
    BAD_REQUEST = "badRequest"
    FAMILY_MISMATCH = "familyMismatch"
    NOT_ENOUGH_CLUSTER_IPS = "notEnoughClusterIPs"
    FROZEN = "frozen"
    KEPT_FOR_NOW = "keptForNow"
    """The Service's address is no longer allowed, but kept briefly in case that is temporary."""
    WAITING_FOR_ADOPTION = "waitingForAdoption"
    NO_SUITABLE_POOL = "noSuitablePool"
    MORE_PREFERRED = "morePreferred"
    EXCLUDED = "addressExcluded"
    RESERVED = "addressReserved"
    POOL_RETIRED = "poolRetired"
    NAMESPACE_LIMIT = "namespaceLimit"
    CLASS_NOT_ADMITTED = "classNotAdmitted"
    RULE_UNREADABLE = "ruleUnreadable"
    OLDER_SPEAKERS = "olderSpeakers"


class AddressRule(StrEnum):
    """Which address a Service gets, in order. The values are the words of docs/allocation.md."""

    REQUESTED = "the address that it requests"
    KEPT = "the address that it has"
    RESERVED = "the address that is reserved for it"
    RENUMBERED = "its address under the pool's new prefix"
    FORMER = "the address that it had before"
    NAMED_POOL = "the first available address of the pool that it names"
    ANY_POOL = "the first available address"


@dataclass(frozen=True, slots=True)
class PoolVerdict:
    """Why one pool was chosen or ruled out for a Service's address; `text` is a short sentence."""

    pool: PoolName
    reason: Reason
    text: str
    cause: str = field(default="", compare=False)
    """More detail on why the pool was ruled out for the Service, or the remedy."""

    @property
    def explanation(self) -> str:
        """Why the pool was chosen or ruled out for the Service, as `text: cause`."""
        return f"{self.text}: {self.cause}" if self.cause else self.text


@dataclass(frozen=True, slots=True, kw_only=True)
class Verdict:
    """The result of address allocation for one Service, with the reason, overall and per pool."""

    reason: Reason
    text: str = ""
    """The allocation error as MetalLB words it; empty on success."""
    explanation: str = field(default="", compare=False)
    """MetalLB's error text with our cause and remedy, as in the refusal's event."""
    cause: str = field(default="", compare=False)
    """The cause and remedy that we add to MetalLB's allocation error; may be empty."""
    addresses: tuple[IPAddress, ...] = ()
    pool: PoolName | None = None
    pools: tuple[PoolVerdict, ...] = ()
    shortfall: Verdict | None = None
    """Why a Service that asks for several addresses holds only some of them."""
    loss: str = field(default="", compare=False)
    """Why the Service loses addresses that its status shows."""
    rule: AddressRule | None = field(default=None, compare=False)
    """The rule that gave or refused the address; None if none was reached."""

    @property
    def is_assigned(self) -> bool:
        """True when the Service holds at least one address."""
        return bool(self.addresses)
