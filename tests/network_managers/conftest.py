import os

import pytest


@pytest.fixture(scope="session", autouse=True)
def _needs_root(namespaces):
    """Every test here starts a lab, and daemons in it."""
    if os.getuid() != 0:
        pytest.skip("systemd-networkd and the system bus need users of their own: run as root")
