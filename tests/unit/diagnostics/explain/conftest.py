"""Fixtures that run the commands on saved objects."""

import asyncio
import json
from ipaddress import ip_address

import pytest
from tests.support.checking import ask
from tests.support.saved import ask_saved
from tests.unit.diagnostics.explain.request_steps import KEY

from ferrolb.diagnostics.collect import SnapshotReader, read_everything
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.explain import Connection, Examination, cluster_status, explain_service


@pytest.fixture
def run(tmp_path):
    """Of two objects with one name, the later counts."""

    def run(objects, *words):
        return ask_saved(tmp_path / "all.json", objects, lambda: ask(*words, f"--from={tmp_path}"))

    return run


@pytest.fixture
def connect(tmp_path):
    def connect(objects, error="", source="10.0.0.99", **fields):
        (tmp_path / "all.json").write_text(json.dumps({"kind": "List", "items": objects}))
        decisions = asyncio.run(read_everything(SnapshotReader(FileSource(tmp_path))))
        [ip] = decisions.snapshot.services[KEY].addresses_in_status
        tried = Connection(ip, 80, 0.0, error, ip_address(source), **fields)
        explained = explain_service(Examination(decisions), KEY, connections=[tried])
        return explained, cluster_status(decisions, connections={KEY: tried})

    return connect
