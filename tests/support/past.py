"""Asks the commands about the past, and writes lines of a log for them to read."""

import json

from click.testing import CliRunner

from ferrolb.cli import explain, status


def ask(*words, command=explain.command):
    """Run `ferrolb explain`; return its JSON with the exit status."""
    result = CliRunner().invoke(command, [*map(str, words), "-ojson"], catch_exceptions=False)
    return json.loads(result.output) | {"exit": result.exit_code}


def ask_status(*words):
    return ask(*words, command=status.command)


FAILOVER = {
    "kind": "layer2",
    "by": "n1",
    "from": "n2",
    "to": "n1",
    "for": 0.31,
    "pool": "lan",
    "inputs": {"nodes": {"n1": "", "n2": "silent"}},
    "services": ["shop/web 192.0.2.1"],
}
"""A record of version 1, which later releases must still read."""


def line(time, **record):
    head = {"ts": f"2025-01-15T{time}Z", "level": "info", "caller": "decision_log.py:1"}
    return json.dumps(head | {"record": {"v": 1, **record}, "msg": "decision"}) + "\n"
