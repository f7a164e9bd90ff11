"""Reads the logs of controller and speaker Pods through the API server."""

from __future__ import annotations

import asyncio
from contextlib import aclosing
from dataclasses import replace
from typing import TYPE_CHECKING, Final, Protocol

from ferrolb.diagnostics.collect.progress import Progress, gather_reporting, unseen
from ferrolb.diagnostics.history import Log
from ferrolb.diagnostics.report import name_some
from ferrolb.platform.kube import PODS, ApiError, ForbiddenError, UnendedLineError

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Mapping

    from ferrolb.diagnostics.collect.reading import SnapshotReader
    from ferrolb.diagnostics.snapshot import ProgramPod
    from ferrolb.platform.kube import ApiClient

_SILENCE_S: Final = 5.0
"""How long a log may deliver nothing. The API server waits 30 s for a dead node."""

_NO_ANSWER: Final = f"no answer from the node in {_SILENCE_S:g} s"

_TOTAL_S: Final = 60.0
"""The time limit for reading all logs; what was read until then is used."""

AT_ONCE: Final = 32
"""Logs that are read side by side; each takes a connection from the API server to a kubelet."""

_NO_PREVIOUS: Final = 400
"""The HTTP status of a log request for a previous container that the kubelet has removed."""

_REMOVED: Final = ("unable to retrieve container logs", "failed to try resolving symlinks")
"""How the kubelet's error messages begin if the container whose log is requested was removed.

They arrive in place of the log, with HTTP status 200.
"""

_MAX_FAILURE_CHARS: Final = 200


class Lines(Protocol):
    """A receiver of log lines."""

    def add(self, line: str, /) -> object:
        """Receive one line of the log."""


async def read_pod_logs(
    reader: SnapshotReader, client: ApiClient, *, progress: Progress = unseen
) -> tuple[list[Log], list[str]]:
    """Return the logs of all controllers and speakers, and what could not be read."""
    pods = await reader.read_programs()
    logs = {pod.name: Log(pod.name) for pod in pods}
    failures = dict.fromkeys(logs, f"not finished in {_TOTAL_S:g} s")
    previous: list[Log] = []
    turn = asyncio.Semaphore(AT_ONCE)

    async def read(pod: ProgramPod) -> None:
        async with turn:
            log = logs[pod.name]
            failure = await read_log(client, pod, log)
            if failure != _NO_ANSWER:
                # rotation leaves a gap between the previous and the current log; show it
                earlier = Log(pod.name if log.has_start else f"{pod.name} (previous)")
                previous.append(earlier)
                failure = await read_previous(client, pod, earlier) or failure
            failures[pod.name] = failure

    try:
        async with asyncio.timeout(_TOTAL_S):
            await gather_reporting([*map(read, pods)], progress)
    except TimeoutError:
        pass  # `failures` names the unfinished logs
    absent = sorted({"controller", "speaker"} - {pod.component for pod in pods})
    if absent == ["controller"]:  # a lab's controller has no Pod, but a log of this name
        log = Log("controller")
        pod = replace(pods[0], name="controller", container="controller")
        if not await read_log(client, pod, log) and log.entries:
            logs[log.name] = log
            absent = []
    unknown = describe_failures(failures) + [
        f"no Pod of a {component} was found" for component in absent
    ]
    current = [log for log in logs.values() if log.entries or not failures[log.name]]
    return [*current, *(log for log in previous if log.entries)], unknown


async def read_previous(client: ApiClient, pod: ProgramPod, log: Log) -> str:
    """Add the log of a Pod's previous container, if any; return why that failed, or ""."""
    return await read_log(client, pod, log, previous="true") if pod.restarts else ""


async def read_log(client: ApiClient, pod: ProgramPod, log: Lines, **params: str) -> str:
    """Pass on each line of a container's log; return why not all could be read, or ""."""
    try:
        async with (
            asyncio.timeout(_SILENCE_S) as waiting,
            aclosing(log_lines(client, pod, params, silence_s=_SILENCE_S)) as lines,
        ):
            async for line in lines:
                waiting.reschedule(None)
                log.add(line)
    except TimeoutError:
        return _NO_ANSWER
    except ApiError as error:
        return "" if "previous" in params and error.code == _NO_PREVIOUS else failure_of(error, pod)
    return ""


async def log_lines(
    client: ApiClient, pod: ProgramPod, params: Mapping[str, str], *, silence_s: float
) -> AsyncGenerator[str]:
    """Yield "" to signal that a Pod's log stream has opened, and then the log's lines.

    Raises:
        ApiError: the log cannot be read.
    """
    path = PODS.path(pod.namespace, pod.name, "log")
    query = {"container": pod.container, **params}
    async with client.stream_lines(path, query, silence_s=silence_s) as lines:
        yield ""
        try:
            async for line in lines:
                yield line.decode(errors="replace")
        except UnendedLineError as error:
            # After the status line, the kubelet can only append its error, without a line end.
            rest = error.rest.decode(errors="replace")
            if not rest.startswith("{"):
                code = _NO_PREVIOUS if rest.startswith(_REMOVED) else 0
                raise ApiError(rest, code=code) from error
            yield rest  # a record that is still being written


def failure_of(error: ApiError, pod: ProgramPod) -> str:
    """Return why a log cannot be read."""
    if isinstance(error, ForbiddenError):
        return f"you may not get pods/log in {pod.namespace}"
    # the API server puts the kubelet's URL before the cause
    return error.message.rpartition('": ')[2].replace("the watch", "the log")[:_MAX_FAILURE_CHARS]


def describe_failures(failures: Mapping[str, str]) -> list[str]:
    """Return a message for each reason why logs cannot be read, naming the affected Pods."""
    names: dict[str, list[str]] = {}
    for name, failure in sorted(failures.items()):
        names.setdefault(failure, []).append(name)
    names.pop("", None)
    return [f"the log of {name_some(pods)} cannot be read: {why}" for why, pods in names.items()]
