import pytest
from tests.fakes.api_server import FakeApi
from tests.support.tls import serving, signed


@pytest.fixture
async def api():
    async with FakeApi() as server:
        yield server


@pytest.fixture
async def tls_api(tmp_path):
    """A server to which credentials are sent. Its certificate is not to be verified."""
    async with FakeApi(tls=serving(signed("127.0.0.1"), tmp_path)) as server:
        yield server
