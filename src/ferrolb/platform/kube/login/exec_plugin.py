"""Runs a credential plugin as client-go does: a program that prints an ExecCredential."""

from __future__ import annotations

import asyncio
import base64
import os
import shutil
import signal
from contextlib import closing, contextmanager, nullcontext, suppress
from dataclasses import dataclass, field
from datetime import datetime
from importlib.util import find_spec
from typing import TYPE_CHECKING, Annotated, Final, override

import msgspec

from ferrolb.platform.kube.errors import ConfigError, CredentialsError
from ferrolb.platform.kube.login.client_tls import Certificate, authority_pem
from ferrolb.platform.kube.login.kubeconfig import EXEC_GROUP

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ferrolb.model import JsonObject
    from ferrolb.platform.kube.login.kubeconfig import Cluster, ExecConfig

RUN_S: Final = 60.0
"""The time limit for an unattended credential plugin, which may call a remote identity provider."""

_GRACE_S: Final = 1.0
"""How long an interactive plugin may take to exit after Ctrl-C, before it is killed."""

MAX_ANSWER_BYTES: Final = 1024 * 1024
"""The most output accepted from a plugin; a token and some certificates have a few kB."""

_CONFIG: Final = f"{EXEC_GROUP}/exec"
"""The name of the cluster's extension in a kubeconfig whose content is passed to the plugin."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Credentials:
    """A token or client certificate from a plugin, with its expiry; the repr shows no secret."""

    token: str = field(default="", repr=False)
    certificate: Certificate | None = field(default=None, repr=False)
    expires: datetime | None = None

    def is_expired(self, *, now: datetime) -> bool:
        """Return whether the credentials' expiry time has passed."""
        return self.expires is not None and now > self.expires


class _Status(msgspec.Struct):
    token: str = ""
    clientCertificateData: str = ""
    clientKeyData: str = ""
    expirationTimestamp: Annotated[datetime, msgspec.Meta(tz=True)] | None = None


class _ExecCredential(msgspec.Struct):
    apiVersion: str = ""
    status: _Status | None = None


_ANSWER: Final = msgspec.json.Decoder(_ExecCredential)


class _Output(asyncio.SubprocessProtocol):
    """Collects what a process prints."""

    def __init__(self) -> None:
        self.data = bytearray()
        self.has_exited = asyncio.Event()
        self.is_complete = asyncio.Event()
        """The process has exited and its output has ended, or the output is too long."""

    @override
    def pipe_data_received(self, fd: int, data: bytes) -> None:
        if len(self.data) <= MAX_ANSWER_BYTES:
            self.data += data
        if len(self.data) > MAX_ANSWER_BYTES:
            self.is_complete.set()

    @override
    def process_exited(self) -> None:
        self.has_exited.set()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        self.is_complete.set()


class ExecPlugin:
    """Runs a kubeconfig's `exec` credential plugin. What it writes to stderr goes to ours.

    If `is_attended`, a person may have to log in: the plugin has unlimited time and shares our
    terminal. It gets standard input if that is a terminal, unless its `interactiveMode` is `Never`.

    Raises:
        ConfigError: there is no such program, or it needs a terminal and there is none.
    """

    def __init__(
        self,
        config: ExecConfig,
        cluster: Cluster,
        environ: Mapping[str, str],
        *,
        is_attended: bool = False,
    ) -> None:
        self._is_attended = is_attended
        self._is_interactive = is_attended and config.interactiveMode != "Never" and os.isatty(0)
        if config.interactiveMode == "Always" and not self._is_interactive:
            raise ConfigError("exec.interactiveMode 'Always' needs a terminal as standard input")
        self._command = config.command or ""
        self._arguments = config.args or []
        self._version = config.apiVersion
        spec: JsonObject = {"interactive": self._is_interactive}
        if config.provideClusterInfo:
            spec["cluster"] = _cluster_info(cluster)
        info = {"kind": "ExecCredential", "apiVersion": self._version, "spec": spec}
        self._environment = {
            **environ,
            **{variable.name: variable.value for variable in config.env or ()},
            "KUBERNETES_EXEC_INFO": msgspec.json.encode(info).decode(),
        }
        # the full name: on Windows it may end in .cmd, which only this search tries
        self.program = shutil.which(self._command, path=self._environment.get("PATH")) or ""
        if not self.program:
            hint = " ".join((config.installHint or "").split())
            raise ConfigError(f"exec.command {self._command!r} is not there. {hint}".rstrip(". "))

    async def run(self) -> Credentials:
        """Run the plugin once, and return the credentials that it prints.

        Raises:
            CredentialsError: it cannot be run, fails, or answers nothing of use.
        """
        try:
            async with asyncio.timeout(None if self._is_attended else RUN_S):
                with _restoring_terminal() if self._is_interactive else nullcontext():
                    output = await self._output()
        except TimeoutError:
            raise self._error(f"has not answered in {RUN_S:g} s") from None
        except OSError as error:
            raise self._error(f"cannot be run: {error.strerror}") from error
        return self._read(output)

    async def _output(self) -> bytes:
        process, output = await asyncio.get_running_loop().subprocess_exec(
            _Output,
            self.program,
            *self._arguments,
            env=self._environment,
            stdin=None if self._is_interactive else asyncio.subprocess.DEVNULL,
            stderr=None,
            # a session of its own has no terminal, and can be ended with all that it has started
            start_new_session=not self._is_attended,
        )
        try:
            await output.is_complete.wait()
        finally:
            with closing(process):
                await self._end(process, output)
        if len(output.data) > MAX_ANSWER_BYTES:
            raise self._error(f"answered more than {MAX_ANSWER_BYTES} bytes")
        if status := process.get_returncode():
            raise self._error(f"ended with status {status}")
        return bytes(output.data)

    async def _end(self, process: asyncio.SubprocessTransport, output: _Output) -> None:
        if self._is_attended:
            with suppress(TimeoutError):
                await asyncio.wait_for(output.has_exited.wait(), _GRACE_S)
        if output.has_exited.is_set():
            return
        with suppress(ProcessLookupError):
            if self._is_attended or not hasattr(os, "killpg"):
                process.kill()
            else:
                os.killpg(process.get_pid(), signal.SIGKILL)
        await output.has_exited.wait()

    def _read(self, output: bytes) -> Credentials:
        try:
            answer = _ANSWER.decode(output)
        except msgspec.DecodeError, UnicodeDecodeError:
            # the error may quote what was printed
            raise self._error("answered no ExecCredential") from None
        if answer.apiVersion != self._version:
            raise self._error(f"answered in {answer.apiVersion!r}, not in {self._version}")
        status = answer.status or _Status()
        if bool(status.clientCertificateData) != bool(status.clientKeyData):
            raise self._error("answered only one of certificate and key")
        if not status.token and not status.clientKeyData:
            raise self._error("answered neither a token nor a certificate")
        certificate = Certificate(
            status.clientCertificateData.encode(), status.clientKeyData.encode()
        )
        return Credentials(
            token=status.token,
            certificate=certificate if status.clientKeyData else None,
            expires=status.expirationTimestamp,
        )

    def _error(self, text: str) -> CredentialsError:
        return CredentialsError(f"plugin {self._command} {text}")


@contextmanager
def _restoring_terminal() -> Iterator[None]:
    """Restore the terminal after Ctrl-C: a plugin that dies at a password prompt leaves no echo."""
    if find_spec("termios") is None:  # Windows
        yield
        return
    import termios  # noqa: PLC0415

    settings = termios.tcgetattr(0)
    try:
        yield
    except asyncio.CancelledError:
        with suppress(termios.error):  # the terminal may have been closed
            if termios.tcgetattr(0) != settings:
                termios.tcsetattr(0, termios.TCSANOW, settings)
        raise


def _cluster_info(cluster: Cluster) -> JsonObject:
    """Return the cluster information for a plugin, if it asks for that."""
    configs = [entry.extension for entry in cluster.extensions or () if entry.name == _CONFIG]
    info: JsonObject = {
        "server": cluster.server,
        "tls-server-name": cluster.tls_server_name,
        "insecure-skip-tls-verify": cluster.insecure_skip_tls_verify,
        "certificate-authority-data": base64.b64encode(authority_pem(cluster)).decode(),
        "proxy-url": cluster.proxy_url,
        "disable-compression": cluster.disable_compression,
        "config": configs[0] if configs else None,
    }
    return {name: value for name, value in info.items() if value}
