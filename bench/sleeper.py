"""Sleeps in short steps until its input ends, and prints the latest wake-up in milliseconds."""

import select
import sys
import time
from typing import Final

_STEP_S: Final = 0.005


def main() -> None:
    latest_s, before = 0.0, time.monotonic()
    while not select.select([sys.stdin], [], [], _STEP_S)[0]:
        now = time.monotonic()
        latest_s, before = max(latest_s, now - before - _STEP_S), now
    print(1000 * latest_s)


if __name__ == "__main__":
    main()
