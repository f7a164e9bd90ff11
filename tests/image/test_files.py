"""The files that MetalLB's manifests and operator start, copy, and run inside an FRR image."""

import contextlib
import os
import signal
import ssl
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import httpx2
import pytest
from tests.image.conftest import BuiltImage
from tests.support.cluster import free_port
from tests.support.neighbours import NEIGHBOURS
from tests.support.netns import new_world

from ferrolb.platform.pki import make_authority, make_server_pair

COPYING = {
    "/cp-tool": ["/cp-tool", "/frr-metrics", "/run/frr-metrics"],
    "sh": ["/bin/sh", "-c", "cp -f /frr-metrics /run/"],
}


@pytest.mark.parametrize("copier", sorted({row.copier for row in NEIGHBOURS}))
def test_manifests_copy_files_out(image: BuiltImage, tmp_path: Path, copier: str):
    done = image.run(*COPYING[copier], volume=tmp_path, uid=0)
    assert (done.returncode, done.stderr) == (0, "")
    copied = tmp_path / "frr-metrics"
    assert copied.read_bytes() == (image.root / "frr-metrics").read_bytes()
    assert copied.stat().st_mode & 0o777 == 0o755


def test_copy_that_fails_is_seen(image: BuiltImage, tmp_path: Path):
    done = image.run("/cp-tool", "/frr-metrics", "/etc/frr-metrics", volume=tmp_path, uid=0)
    assert (done.returncode, done.stderr) == (1, "error: /etc/frr-metrics: Read-only file system\n")
    done = image.run("/cp-tool", "/frr-metrics", volume=tmp_path)
    assert (done.returncode, done.stderr) == (1, "error: this copies one file: cp-tool SRC DST\n")


@pytest.fixture
def exporter(image: BuiltImage, tmp_path: Path) -> Iterator[int]:
    """The container `frr-metrics` as MetalLB's DaemonSet starts it; yields its port."""
    image.run("/cp-tool", "/frr-metrics", "/run/frr-metrics", volume=tmp_path, uid=0)
    port = free_port()
    arguments = [f"--metrics-port={port}", "--metrics-bind-address=127.0.0.1"]
    with subprocess.Popen(
        [tmp_path / "frr-metrics", *arguments], stdout=subprocess.PIPE, text=True
    ) as program:
        assert "FerroLB does not use FRR" in program.stdout.readline()
        yield port
        program.terminate()
        assert program.stdout.read() == ""
    assert program.returncode == 0


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_frr_container_is_live_for_probes_of_every_version(exporter: int, scheme: str):
    with httpx2.Client(verify=False) as kubelet:  # as a kubelet, which checks no certificate
        for path, text in {"livez": "ok", "metrics": "# FerroLB does not use FRR\n"}.items():
            answer = kubelet.get(f"{scheme}://127.0.0.1:{exporter}/{path}")
            assert (answer.status_code, answer.text) == (200, text)


@pytest.mark.parametrize("flags", sorted({row.frr_metrics_flags for row in NEIGHBOURS}), ids=str)
def test_frr_container_listens_only_where_each_release_asks(image: BuiltImage, flags):
    with new_world() as world:
        program = world.start(str(image.root / "frr-metrics"), "--metrics-port=29151", *flags)
        program.stdout.readline()
        place = world.run("ss", "-Hlnt").split()[3]
    assert place == ("127.0.0.1:29151" if "--host=localhost" in flags else "0.0.0.0:29151")


def test_frr_container_serves_a_renewed_certificate(exporter: int, tmp_path: Path):
    now = datetime.now(UTC)
    pair = make_server_pair(make_authority(now=now), ["127.0.0.1"], now=now)
    (tmp_path / "frr-metrics.pem").write_bytes(pair.certificate_pem + pair.key_pem)
    assert ssl.get_server_certificate(("127.0.0.1", exporter)) == pair.certificate_pem.decode()


def test_frr_container_needs_only_the_python_of_the_oldest_frr_image(image: BuiltImage):
    """Vermin knows which release added each piece of syntax, module, function and argument."""
    command = [sys.executable, "-c", "import vermin; vermin.main()", "-t=3.6-", "--violations"]
    for source, status in {image.root / "frr-metrics": 0, Path(__file__): 1}.items():
        done = subprocess.run([*command, source], capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stdout + done.stderr


def test_reloader_waits_and_ends_when_told(image: BuiltImage):
    with subprocess.Popen(
        [image.root / "frr-reloader.sh"], stdout=subprocess.PIPE, text=True, start_new_session=True
    ) as program:
        assert "nothing to reload" in program.stdout.readline()
        assert program.poll() is None
        program.send_signal(signal.SIGTERM)
        assert program.wait(timeout=5) == 0
        with contextlib.suppress(ProcessLookupError):  # as the end of its container would
            os.killpg(program.pid, signal.SIGKILL)
