"""Runs the speaker of another release on one node of a lab, and drops packets there."""

import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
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


def beside(other, node, folder):
    """Return the command that starts MetalLB's speaker, or that of a commit, on one node."""
    if other != "MetalLB":
        archive = subprocess.check_output(["git", "archive", other, "src"], cwd=ROOT)
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        theirs = f"env PYTHONPATH={folder}/src {OURS}"
    elif programs := os.environ.get("FERROLB_METALLB_DIR"):
        theirs = f"{programs}/speaker"
    else:
        pytest.skip("FERROLB_METALLB_DIR names no folder with MetalLB's speaker")
    script = f'case "$*" in *--node-name={node}*) exec {theirs} "$@";; esac; exec {OURS} "$@"'
    return "sh", "-c", script, "speaker"
