"""What is said where there are no real nodes, or can be none."""

import asyncio
import os
import subprocess
import sys

import pytest

from ferrolb.sandbox.lab import RefusedError
from ferrolb.sandbox.lab.network.topology import plan
from ferrolb.sandbox.lab.supervising.faults import Faults

WITHOUT_RIGHTS = ("setpriv", "--bounding-set=-all,+setfcap", "--inh-caps=-all", "--no-new-privs")


def test_only_real_nodes_lose_power():
    faults = Faults(plan(2, ()), programs={}, relays={}, nodes={})
    with pytest.raises(RefusedError, match="`kill` and `port-down` come close"):
        asyncio.run(faults.make("power-off", "n1"))


def test_real_nodes_without_root_are_refused_with_what_to_do():
    without = [*WITHOUT_RIGHTS, "--"] if os.getuid() == 0 else []
    argv = [*without, sys.executable, "-m", "ferrolb", "lab", "up", "--kubelet=real"]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "real nodes need root" in done.stderr
    assert "use sudo" in done.stderr
