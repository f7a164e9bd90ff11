import pytest


@pytest.fixture(scope="session", autouse=True)
def _needs_namespaces(namespaces):
    """Every test here starts a lab."""
