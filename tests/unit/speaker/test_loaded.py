"""What a speaker has in memory: most of it is code, so what is loaded by accident counts.

Tried for less memory, and not worth it: requests without httpx2 (1.7 MB), glibc's settings for
malloc (0.4 MB at most), `PYTHONMALLOC=malloc` (1.6 MB more).
pycryptodome is smaller than cryptography, but without AES-NI it encrypts by tables in memory,
which leak the key to any process that shares the cache.
"""

import json
import subprocess
import sys

import pytest

RUN = """
import asyncio, contextlib, json, sys
sys.modules.update(dict.fromkeys(sys.argv[1:]))  # importing these fails
before = set(sys.modules)
import ferrolb.cli
sys.argv[1:] = ["speaker", "--node-name=n1", "--kubeconfig=/dev/null"]
with contextlib.suppress(SystemExit):
    ferrolb.cli.main()
from ferrolb.platform.kube import Access, ApiClient, UnreachableError
from ferrolb.platform.net import ExcludedNames
from ferrolb.platform.runtime import Health, bind_socket, health_app, serve_http
from ferrolb.platform.telemetry import get_logger, new_registry, render

async def work():
    listener = bind_socket("127.0.0.1", 0)
    server = asyncio.create_task(serve_http(health_app(Health()), listener))
    reader, writer = await asyncio.open_connection(*listener.getsockname())
    writer.write(b"GET /livez HTTP/1.0\\r\\n\\r\\n")
    assert (await reader.read()).endswith(b"ok")
    server.cancel()
    await asyncio.wait({server})
    async with ApiClient(Access(server="http://127.0.0.1:1")) as client:
        try:
            await client.get("/")
        except UnreachableError:
            get_logger().error("failed", exc_info=True, path=listener)
    render(new_registry())
    ExcludedNames(["^veth"])

asyncio.run(work())
after = [name for name, module in sys.modules.items() if hasattr(module, "__builtins__")]
print(json.dumps(sorted(set(after) - before)))
"""
"""Loads what a speaker does, and has it answer and ask once: libraries load parts of them late."""

LIBRARIES = {
    *("anyio", "click", "h11", "hpack", "httpcore2", "httpx2", "idna", "msgspec", "socksio"),
    *(
        "prometheus_client",
        "re2",
        "structlog",
        "truststore",
        "typing_extensions",
        "uvicorn",
        "yaml",
    ),
}
"""A new one here costs every node of every cluster its memory: measure it first."""

NOT_IN_THE_IMAGE = ("greenlet", "h2", "rich", "sniffio")
"""Development tools bring these along, and our libraries load them where they are installed."""


@pytest.mark.rule("MEM-1")
def test_a_speaker_loads_no_more_than_it_uses():
    command = [sys.executable, "-c", RUN, *NOT_IN_THE_IMAGE]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    loaded = set(json.loads(done.stdout.splitlines()[-1]))
    others = {name.partition(".")[0] for name in loaded} - set(sys.stdlib_module_names)
    assert others - {"__mp_main__"} == {*LIBRARIES, "ferrolb"}
    unused = "controller decisions.assign decisions.ipam diagnostics platform.pki sandbox"
    assert not loaded & {f"ferrolb.{package}" for package in unused.split()}
