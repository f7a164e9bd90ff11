"""The order in which the controller reconciles queued Services."""

from __future__ import annotations

from enum import IntEnum


class Urgency(IntEnum):
    """Lower values are reconciled first. Deleted Services lead, because they free addresses."""

    DELETED = 0
    ASKS_FOR_ADDRESS = 1
    RETURNS = 2
    ASKS_FOR_POOL = 3
    ASKS_FOR_NOTHING = 4
    HAS_ADDRESS = 5

    @classmethod
    def of(
        cls,
        *,
        address: str | None,
        pool: str | None,
        has_address: bool = False,
        returns: bool = False,
    ) -> Urgency:
        """Return a Service's queue priority, by whether it has or requests addresses or a pool.

        Services with a request come first, and those that return to their last address, or one
        that accepts any address could take theirs. One that has an address and requests nothing
        can wait: a new leader has to check all of those again, which must not delay new Services.
        """
        if address:
            return cls.ASKS_FOR_ADDRESS
        if returns:
            return cls.RETURNS
        if pool:
            return cls.ASKS_FOR_POOL
        return cls.HAS_ADDRESS if has_address else cls.ASKS_FOR_NOTHING
