"""How `make publish` reads a registry's answer about a repository that does not exist yet."""

import json
import shutil
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).parents[3] / "scripts"


@pytest.mark.skipif(not shutil.which("skopeo"), reason="needs skopeo")
@pytest.mark.parametrize(
    ("status", "code"), [(401, "UNAUTHORIZED"), (403, "DENIED"), (403, ""), (500, "UNKNOWN")]
)
def test_a_refusal_counts_as_a_new_repository_and_a_fault_does_not(status, code):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200 if self.path == "/v2/" else status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps({"errors": [{"code": code}]}).encode() if code else b"")

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        registry = f"Registry('127.0.0.1:{server.server_port}', True)"
        source = f"from publish_registry import Registry; print({registry}.digest_of('a', '1'))"
        argv = [sys.executable, "-c", source]
        done = subprocess.run(argv, cwd=SCRIPTS, capture_output=True, text=True, check=False)
        server.shutdown()
    assert done.stdout == ("" if status == 500 else "None\n"), done.stderr
