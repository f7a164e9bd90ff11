"""FerroLB as Pods on real nodes, installed as its users install it."""

import os
import subprocess
import sys
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from bench.figures import Case, Measurement
from bench.labs import running_lab
from bench.programs import ROOT, BenchError
from bench.servers import Server
from bench.usage import Usage, container_usage, usage_of
from ferrolb.cli.lab_options import find_kube_proxy, find_node_programs
from ferrolb.sandbox.lab import (
    ApiKind,
    KubeletKind,
    Lab,
    LabOptions,
    ProxyKind,
    Stage,
    failover,
    steadiness,
)

if TYPE_CHECKING:
    from bench.progress import Progress

LIMIT: Final = "100m"
"""Of CPU, for the controller's start: a tenth of a core, as small clusters give their add-ons."""

MEMORY_LIMIT: Final = "100Mi"

_FAILOVERS: Final = 10
_CRASHES: Final = 2
"""After each, a kubelet waits longer until it starts the speaker again."""
_LOSS_S: Final = 60
_SYSTEM: Final = "--namespace=metallb-system"
_PROGRAMS: Final = ("deployment/controller", "daemonset/speaker")
_EXAMPLE: Final = "scripts/cluster/web.yaml"
_SETTLE_S: Final = 6
"""A new address is announced repeatedly for 5 s."""
_TOP_S: Final = 20
"""Two periods of the liveness probe."""
_WAIT_S: Final = 120
_CROWD: Final = 10
_STEP: Final = 4
"""Beyond the first crowd, so many speakers start at a time: fifty at once overload two cores."""
_LATER: Final = "example.org/later:NoSchedule"
_CTR: Final = ("ctr", "--namespace=k8s.io")


def missing_nodes() -> str:
    """Return why real nodes cannot be measured here, empty if they can."""
    try:
        find_node_programs()
    except click.ClickException as error:
        return error.message
    return ""


def measure_pods(folder: Path, rest_s: float, progress: "Progress") -> Measurement:
    """Build the image, start three nodes, install FerroLB, and see what that takes.

    Raises:
        BenchError: something did not come up.
    """
    image = _build_image(folder, progress)
    progress.step("pods: three nodes")
    with running_lab(_options(folder, 3, image)) as lab:
        pods = _Pods(lab)
        progress.step("pods: installing")
        figures = {"image_mb": image.stat().st_size / 1e6, **pods.install(folder / "ferrolb.yaml")}
        progress.step("pods: at rest")
        figures |= pods.rest(rest_s)
        progress.step("pods: starting with little CPU")
        figures |= pods.start_limited()
        stage = Stage.of(lab)
        progress.step("pods: failovers")
        figures |= _failovers(stage, "failover")
        crashes = failover(stage, "crash", _CRASHES)
        figures["crash_max_ms"] = float(str(crashes["max"]))
        progress.step("pods: failovers with little CPU")
        pods.limit_speakers()
        figures |= _failovers(stage, "limited_failover")
        troubled = steadiness(stage, "loss", _LOSS_S)
        figures["limited_moves"] = float(str(troubled["moves"]))
    return Measurement(case=Case.PODS, services=0, figures=figures, server=Server.REAL)


def measure_pods_at_rest(folder: Path, nodes: int, progress: "Progress") -> Measurement:
    """Measure what `kubectl top` shows for our speakers, then for MetalLB's on the same nodes.

    Raises:
        BenchError: something did not come up.
    """
    images, manifests = [_build_image(folder, progress)], {"speaker": folder / "ferrolb.yaml"}
    if os.environ.get("FERROLB_METALLB_DIR"):
        archive, manifests["metallb"] = _pack_metallb(folder)
        images.append(archive)
    progress.step(f"pods: {nodes} nodes")
    figures: dict[str, float] = {}
    with running_lab(_options(folder, nodes, *images)) as lab:
        pods, installed = _Pods(lab), None
        for name, manifest in manifests.items():
            progress.step(f"pods: {manifest.name} at rest on {nodes} nodes")
            if installed is not None:
                pods.uninstall(installed)
            pods.install_gradually(installed := manifest)
            figures |= {f"{name}_{figure}": value for figure, value in pods.top().items()}
    return Measurement(case=Case.PODS_REST, services=nodes, figures=figures, server=Server.REAL)


def _build_image(folder: Path, progress: "Progress") -> Path:
    """Return the image, which is built once in a run; its manifest is beside it."""
    image = folder / "image.tar"
    if not image.exists():
        progress.step("pods: the image")
        _run([sys.executable, "scripts/image.py", f"--out={image}"])
    return image


def _pack_metallb(folder: Path) -> tuple[Path, Path]:
    """Return MetalLB's images and manifest."""
    from tests.nodes import real_metallb  # noqa: PLC0415 - it loads pytest and the tests' fixtures

    manifest = real_metallb.METALLB_MANIFEST
    if not manifest.exists():
        raise BenchError(f"{manifest} is missing; FERROLB_MANIFESTS names its folder")
    try:
        return real_metallb.write_metallb_images(folder), manifest
    except FileNotFoundError as error:
        raise BenchError(f"FERROLB_METALLB_DIR: {error.filename} is missing") from error


def _options(folder: Path, nodes: int, *images: Path) -> LabOptions:
    kubelet, backend = find_node_programs()
    return LabOptions(
        name=f"bench-pods-{nodes}",
        nodes=nodes,
        root=folder,
        api=ApiKind.REAL,
        kube_proxy=ProxyKind.REAL,
        kube_proxy_path=find_kube_proxy(ApiKind.REAL, ProxyKind.REAL),
        kubelet=KubeletKind.REAL,
        kubelet_path=kubelet,
        backend_path=backend,
        images=images,
    )


class _Pods:
    """FerroLB or MetalLB on a lab's real nodes."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    def install(self, manifest: Path) -> dict[str, float]:
        """Install it, then a Service with Pods, as `make cluster` does."""
        since = time.monotonic()
        self._kubectl("apply", "-f", str(manifest))
        self._await_rollout(*_PROGRAMS)
        ready_s = time.monotonic() - since
        self._apply_example(until=since + ready_s + _WAIT_S)
        path = "jsonpath={.status.loadBalancer.ingress[0].ip}"
        self._kubectl("wait", "service/web", f"--for={path}", f"--timeout={_WAIT_S}s")
        address = self._kubectl("get", "service/web", "-o", path)
        # a connection begun before kube-proxy has written its rules is lost
        ask = ["curl", "-sS", "--connect-timeout", "0.2", "--retry-delay", "0"]
        while self._lab.exec("client", [*ask, f"http://{address}"]).returncode:
            if time.monotonic() - since > _WAIT_S:
                raise BenchError(f"{address} is not reached")
        return {"pods_ready_s": ready_s, "reachable_s": time.monotonic() - since}

    def install_gradually(self, manifest: Path) -> None:
        """Install it on the first nodes, then admit the others step by step."""
        later = [node.name for node in self._lab.status().nodes[_CROWD:]]
        if later:
            self._kubectl("taint", "nodes", *later, _LATER)
        self.install(manifest)
        for first in range(0, len(later), _STEP):
            names = later[first : first + _STEP]
            self._kubectl("taint", "nodes", *names, f"{_LATER}-")
            ready = f"--for=jsonpath={{.status.numberReady}}={_CROWD + first + len(names)}"
            self._kubectl("wait", _PROGRAMS[1], _SYSTEM, ready, f"--timeout={_WAIT_S}s")

    def uninstall(self, manifest: Path) -> None:
        """Undo `install`."""
        for path in (_EXAMPLE, str(manifest)):
            self._kubectl("delete", "-f", path, "--ignore-not-found", f"--timeout={_WAIT_S}s")

    def top(self) -> dict[str, float]:
        """Return the highest CPU share and working set among the speakers' containers."""
        time.sleep(_SETTLE_S)
        speakers = self._processes("speaker")
        before = [container_usage(self._lab, *one) for one in speakers]
        time.sleep(_TOP_S)
        after = [container_usage(self._lab, *one) for one in speakers]
        pairs = zip(before, after, strict=True)
        return {
            "cpu_share": max(100 * (b.cpu_s - a.cpu_s) / (b.at - a.at) for a, b in pairs),
            "working_set_mib": max(one.working_set_mib for one in after),
            "uncached_mib": max(one.uncached_mib for one in after),
        }

    def rest(self, rest_s: float) -> dict[str, float]:
        """Let both programs do nothing; of the speakers the one that used the most counts."""
        before, since = self._usages(), time.monotonic()
        time.sleep(rest_s)
        after, took_s = self._usages(), time.monotonic() - since
        figures = {}
        for program, usages in after.items():
            used = [one.cpu_s - before[program][node].cpu_s for node, one in usages.items()]
            figures[f"{program}_rss_mb"] = max(one.rss_mb for one in usages.values())
            figures[f"{program}_cpu_share"] = 100 * max(used) / took_s
        return figures

    def start_limited(self) -> dict[str, float]:
        """Start another controller that may use little CPU."""
        controller = _PROGRAMS[0]
        self._kubectl("set", "resources", controller, _SYSTEM, f"--limits=cpu={LIMIT}")
        self._await_rollout(controller)
        ready = datetime.now(UTC)
        # the one before may be ending still
        started = max(self._started(node, pid) for node, pid in self._processes("controller"))
        log = self._kubectl("logs", _SYSTEM, controller, "--timestamps")
        first = datetime.fromisoformat(log.split(maxsplit=1)[0])
        return {
            "limited_line_s": (first - started).total_seconds(),
            "limited_ready_s": (ready - started).total_seconds(),
        }

    def limit_speakers(self) -> None:
        """Let speakers have no more than many clusters give them."""
        speaker = _PROGRAMS[1]
        limits = f"--limits=cpu={LIMIT},memory={MEMORY_LIMIT}"
        self._kubectl("set", "resources", speaker, _SYSTEM, limits)
        self._await_rollout(speaker)

    def _apply_example(self, *, until: float) -> None:
        """Wait for the webhooks: MetalLB's are reachable only some time after its Pod is ready."""
        while True:
            try:
                self._kubectl("apply", "-f", _EXAMPLE)
            except BenchError as error:
                if "failed calling webhook" not in str(error) or time.monotonic() > until:
                    raise
                time.sleep(1)
            else:
                return

    def _usages(self) -> dict[str, dict[str, Usage]]:
        return {
            program: {
                node: usage_of(self._lab, node, pid) for node, pid in self._processes(program)
            }
            for program in ("controller", "speaker")
        }

    def _processes(self, program: str) -> list[tuple[str, int]]:
        """Return the node, and the process there, of each running container of a program."""
        selector = f'labels."io.kubernetes.container.name"=={program}'
        found = []
        for node in self._lab.status().nodes:
            named = self._lab.exec(node.name, [*_CTR, "containers", "list", "-q", selector])
            tasks = self._lab.exec(node.name, [*_CTR, "tasks", "list"])
            for line in tasks.stdout.splitlines():
                container, pid, state = line.split()
                if container in named.stdout.split() and state == "RUNNING":
                    found.append((node.name, int(pid)))
        return found

    def _started(self, node: str, pid: int) -> datetime:
        """Return when a process started, by the clock that log lines have."""
        stat = self._lab.exec(node, ["cat", f"/proc/{pid}/stat"]).stdout
        ticks = int(stat.rpartition(")")[2].split()[19])
        age_s = time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")
        return datetime.now(UTC) - timedelta(seconds=age_s)

    def _await_rollout(self, *programs: str) -> None:
        for program in programs:
            self._kubectl("rollout", "status", program, _SYSTEM, f"--timeout={_WAIT_S}s")

    def _kubectl(self, *words: str) -> str:
        return _run(["kubectl", *words], KUBECONFIG=str(self._lab.kubeconfig))


def _failovers(stage: Stage, name: str) -> dict[str, float]:
    report = failover(stage, "port-down", _FAILOVERS)
    return {f"{name}_{one}_ms": float(str(report[one])) for one in ("p50", "max")}


def _run(argv: list[str], **environment: str) -> str:
    """Run a command of this machine's and return what it printed."""
    path = f"{Path(sys.executable).parent}:{os.environ.get('PATH', os.defpath)}"
    done = subprocess.run(
        argv,
        env={**os.environ, "PATH": path, **environment},
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise BenchError(f"{' '.join(argv[:3])}: {done.stderr.strip()}")
    return done.stdout
