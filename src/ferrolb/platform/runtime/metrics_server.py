"""Serves metrics by HTTPS, with the certificate of a folder or a self-signed one."""

from __future__ import annotations

import asyncio
import sys
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ferrolb.platform.runtime.connections import serve_http
from ferrolb.platform.runtime.tls import (
    TlsOptions,
    follow_certificate,
    new_server_context,
    show_certificate,
)
from ferrolb.platform.telemetry import get_logger

if TYPE_CHECKING:
    import socket
    import ssl
    from pathlib import Path

    from starlette.types import ASGIApp

    from ferrolb.platform.runtime.plain_metrics import PlainMetrics

_MAKER: Final = "ferrolb.platform.pki.self_signed"
"""The module that makes a self-signed certificate. It runs as a child process, because only an
exit frees the 5 to 12 MB that this takes."""

_MAX_CONNECTIONS: Final = 16
"""The most open connections to the metrics port; each scraper needs one."""

_PAUSE_S: Final = 10.0
"""Seconds until the next try after making a certificate has failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MetricsTls:
    """The certificate folder and TLS options for serving metrics by HTTPS."""

    folder: Path | None = None
    """The folder with `tls.crt` and `tls.key`.

    A self-signed certificate is used if this is None, or until the files exist.
    """
    options: TlsOptions = field(default_factory=TlsOptions)
    unless: PlainMetrics | None = None
    """Set if the flags leave open whether the manifest expects HTTPS."""


async def serve_https(app: ASGIApp, listener: socket.socket, tls: MetricsTls) -> None:
    """Serve `app` on `listener` until cancelled."""
    context = new_server_context(tls.options)
    is_shown = asyncio.Event()
    async with asyncio.TaskGroup() as group:
        if tls.folder is not None:
            group.create_task(follow_certificate(context, tls.folder, is_shown))
        await _wait_for_client(listener)  # without a scraper, nothing is made
        while not is_shown.is_set():
            await _show_self_signed(context, is_shown)
        await serve_http(app, listener, tls=context, max_connections=_MAX_CONNECTIONS)


async def _wait_for_client(listener: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    is_there = asyncio.Event()
    loop.add_reader(listener, is_there.set)
    try:
        await is_there.wait()
    finally:
        loop.remove_reader(listener)


async def _show_self_signed(context: ssl.SSLContext, is_shown: asyncio.Event) -> None:
    """Load a new self-signed certificate and set `is_shown`; on failure, return after a pause."""
    try:
        pem = await _run_maker()
        if not is_shown.is_set():  # meanwhile the folder may have had a better one
            show_certificate(context, pem, b"")
            is_shown.set()
    except (OSError, RuntimeError) as error:  # also where no process or thread may be started
        get_logger().error("no certificate for metrics could be made", error=str(error))
        with suppress(TimeoutError):
            async with asyncio.timeout(_PAUSE_S):
                await is_shown.wait()


async def _run_maker() -> bytes:
    words = (sys.executable, "-P", "-m", _MAKER)
    process = await asyncio.create_subprocess_exec(*words, stdout=asyncio.subprocess.PIPE)
    try:
        return (await process.communicate())[0]
    finally:
        if process.returncode is None:
            process.kill()
