"""A cable that is cut for longer than a pause would last."""

import time
from contextlib import contextmanager

from ferrolb.speaker.members.needless_moves import RETURN_S


@contextmanager
def without_cable(lab, node):
    """After an earlier return, the page would remark that the failover was needless."""
    lab.fault("port-down", node)
    repaired_at = time.monotonic() + RETURN_S + 1
    try:
        yield
        time.sleep(max(repaired_at - time.monotonic(), 0))
    finally:
        lab.heal("port-down", node)
