"""`pods/log`, from files that another program writes."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from starlette.responses import Response, StreamingResponse

from ferrolb.model import quote
from ferrolb.sandbox.devserver.handlers.reading import get_object
from ferrolb.sandbox.devserver.responses.errors import bad_request

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from pathlib import Path

    from ferrolb.sandbox.devserver.cluster import Cluster
    from ferrolb.sandbox.devserver.requests.calls import Call

_LOOK_S: Final = 0.1
"""How often a followed file is read."""

_CHUNK_BYTES: Final = 65_536


async def get_log(cluster: Cluster, call: Call, folder: Path) -> Response:
    """Answer with POD.log or POD.previous.log; of the other options only `follow` has an effect.

    A file is served even without its Pod, for a program that runs as a plain process.
    """
    suffix = ".previous.log" if call.query.get("previous") == "true" else ".log"
    path = folder / (call.path.name + suffix)  # a segment of a URL path has no slash
    try:
        path.stat()
    except (OSError, ValueError) as error:
        await get_object(cluster, call)  # raises 404
        raise bad_request(f"pod {quote(call.path.name)} has no such log") from error
    chunks = _chunks(path, follows=call.query.get("follow") == "true")
    return StreamingResponse(chunks, media_type="text/plain")


async def _chunks(path: Path, *, follows: bool) -> AsyncIterator[bytes]:
    offset = 0
    while (chunk := _read(path, offset)) or follows:
        offset += len(chunk)
        if chunk:
            yield chunk
        else:
            await asyncio.sleep(_LOOK_S)


def _read(path: Path, offset: int) -> bytes:
    with path.open("rb") as file:
        file.seek(offset)
        return file.read(_CHUNK_BYTES)
