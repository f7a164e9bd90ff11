import asyncio

import pytest


@pytest.fixture
def disturb(monkeypatch):
    """Have the server delay or fail the requests with `part` in their path; return their cure."""

    def begin(cluster, method, part, *, error=None, delay_s=0):
        usual = getattr(cluster.server, method)

        async def answer(path, *arguments, **options):
            if part in path:
                await asyncio.sleep(delay_s)
                if error:
                    raise error
            return await usual(path, *arguments, **options)

        monkeypatch.setattr(cluster.server, method, answer)
        return lambda: monkeypatch.setattr(cluster.server, method, usual)

    return begin
