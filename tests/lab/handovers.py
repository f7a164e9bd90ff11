"""Runs MetalLB's speaker on one node of a lab, and drops packets there."""

import os
import sys
from contextlib import contextmanager

import pytest

OURS = f"{sys.executable} -m ferrolb speaker"


def is_ready(cluster, node):
    return not cluster.lab.exec(node, ["curl", "-sf", "http://127.0.0.1:17472/readyz"]).returncode


@contextmanager
def dropping(cluster, node, match):
    chain = f"chain input {{ type filter hook input priority 0; {match} drop; }}"
    assert not cluster.lab.exec(node, ["nft", f"table inet host {{ {chain}; }}"]).returncode
    try:
        yield
    finally:
        cluster.lab.exec(node, ["nft", "delete table inet host"])


def beside_metallb(node):
    """Return the command that starts MetalLB's speaker on one node, and ours on the others."""
    programs = os.environ.get("FERROLB_METALLB_DIR")
    if not programs:
        pytest.skip("FERROLB_METALLB_DIR names no folder with MetalLB's speaker")
    theirs = f"{programs}/speaker"
    script = f'case "$*" in *--node-name={node}*) exec {theirs} "$@";; esac; exec {OURS} "$@"'
    return "sh", "-c", script, "speaker"
