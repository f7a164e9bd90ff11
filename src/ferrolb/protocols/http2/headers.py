"""Encodes and decodes header blocks (HPACK, RFC 7541) with the library `hpack`."""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING, Final, cast

import hpack

from ferrolb.protocols.http2.errors import Http2Error

if TYPE_CHECKING:
    from collections.abc import Iterable

type Header = tuple[bytes, bytes]

TABLE_BYTES: Final = 4096
"""The size of the dynamic table, unless the two ends agree on less (RFC 9113, 6.5.2)."""

MAX_LIST_BYTES: Final = 65_536
"""The size limit for one response's decoded headers; HPACK can expand one byte to 4 kB."""

NO_TABLE: Final = b"\x20"
"""The HPACK instruction that sets the dynamic table's size to 0 (RFC 7541 section 6.3).

It belongs at the start of a header block.
"""


def encode_headers(headers: Iterable[Header]) -> bytes:
    """Encode every header as "never indexed" (section 6.2.3), because some are secrets."""
    return b"".join(map(_encode_header, headers))


@lru_cache(maxsize=32)
def _encode_header(header: Header) -> bytes:
    """Encode one header, with a cache: only the path and the length change between requests."""
    # not `Encoder.encode`: it logs the whole block, with the token, at debug level
    return hpack.Encoder().add(header, sensitive=True)


class HeaderDecoder:
    """Decodes the blocks of one connection. It must see all: each may refer to earlier ones."""

    def __init__(self) -> None:
        self._decoder = hpack.Decoder(max_header_list_size=MAX_LIST_BYTES)

    def decode(self, block: bytes) -> list[Header]:
        """Return the headers of one block.

        Raises:
            Http2Error: the block is invalid or too large; no later one can be decoded.
        """
        try:
            return cast("list[Header]", list(self._decoder.decode(block, raw=True)))
        except hpack.OversizedHeaderListError as error:
            raise Http2Error(f"headers of more than {MAX_LIST_BYTES} bytes") from error
        except hpack.HPACKError:  # its text may quote the block
            raise Http2Error("headers that are not valid HPACK") from None
