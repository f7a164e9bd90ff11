"""Measurements: latency, failover, drains, returns, cost at rest.

Each also checks the invariants of `judging` in the frames at the switch, and on a breach exits with
1 and keeps logs and frames. The speakers have `--restart-grace=0`, so that stopping one moves its
addresses. `drain` needs `net.core.rmem_max` of 4 MiB.
"""
