"""Builds the Go programs that tests talk to, so that no compiler runs beside a lab."""

from tests.peers.frr_judge import VERSIONS, build_judge, has_go
from tests.peers.gossip import build_memberlist

if __name__ == "__main__" and has_go():  # without it, their tests say what they miss
    build_memberlist()
    for version in VERSIONS:
        build_judge(version)
