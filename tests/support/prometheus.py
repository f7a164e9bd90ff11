"""A real Prometheus on loopback, which scrapes programs in other network namespaces by a relay."""

import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Final

import httpx2
import yaml
from tests.support.cluster import free_port, wait_until

MONITORING: Final = Path(__file__).parents[2] / "deploy" / "monitoring"
RULES: Final = yaml.safe_load((MONITORING / "rules.yaml").read_text())["groups"][0]["rules"]

_SAMPLE: Final = re.compile(r"^(\w+)(?:\{(.*)\})? (\S+)$", re.MULTILINE)

Targets = Mapping[str, Callable[[], str]]
"""By name of a Pod, a function that returns its metrics; "" if the program does not answer."""


class Prometheus:
    """The query API of a running server."""

    def __init__(self, client: httpx2.Client) -> None:
        self._client = client
        self._started = time.time()  # noqa: TID251 - the timestamps of Prometheus

    def is_ready(self) -> bool:
        with suppress(httpx2.TransportError):
            return self._client.get("/-/ready").is_success
        return False

    def wait(self, query: str) -> None:
        """Wait until the query has a result."""
        wait_until(f"{query} has a result", lambda: self._ask("query", query=query))

    def wait_alert(self, name: str, **labels: str) -> None:
        more = "".join(f',{label}="{value}"' for label, value in labels.items())
        self.wait(f'ALERTS{{alertname="{name}",alertstate="firing"{more}}}')

    def history(self, query: str) -> list[dict[str, str]]:
        """Return the labels of each series that has had a number since the start."""
        end = time.time() + 1  # noqa: TID251 - the last step must not precede the newest sample
        found = self._ask("query_range", query=query, start=self._started, end=end, step=0.1)
        return [one["metric"] for one in found if any(v != "NaN" for _, v in one["values"])]

    def _ask(self, path: str, **parameters: Any) -> Any:
        answer = self._client.get(f"/api/v1/{path}", params=parameters)
        assert answer.is_success, answer.text
        return answer.json()["data"]["result"]


@contextmanager
def running_prometheus(folder: Path, targets: Targets) -> Iterator[Prometheus]:
    """Start a server with our rules. They fire at once: the tests with promtool judge `for`."""
    rules = [{**rule, "for": "0s"} for rule in RULES]
    (folder / "rules.yaml").write_text(yaml.safe_dump({"groups": [{"name": "a", "rules": rules}]}))
    with _relay(targets) as relay:
        (folder / "prometheus.yml").write_text(yaml.safe_dump(_configuration(relay, targets)))
        address = f"127.0.0.1:{free_port()}"
        argv = ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data"]
        argv += [f"--web.listen-address={address}", "--log.level=warn"]
        with (
            httpx2.Client(base_url=f"http://{address}", trust_env=False, timeout=60) as client,
            subprocess.Popen(argv, cwd=folder) as process,
        ):
            try:
                server = Prometheus(client)
                wait_until("Prometheus is ready", server.is_ready)
                yield server
            finally:
                process.kill()


def lasting_alerts(folder: Path, metrics: Mapping[str, str]) -> set[str]:
    """Return the alerts after 20 minutes with these metrics by Pod, if each error recurs."""
    series = []
    for pod, text in metrics.items():
        for name, labels, value in _SAMPLE.findall(text):
            step = value if "error" in name + labels else 0
            selector = f'{name}{{namespace="lb",pod="{pod}",{labels}}}'
            series.append({"series": selector, "values": f"{value}+{step}x20"})
    return _alerts(folder, series, "ALERTS", step_s=60, end_s=1200)


def fired_alerts(folder: Path, scrapes: Sequence[Mapping[str, str]], *, step_s: int) -> set[str]:
    """Return the alerts that ever fire. Each step has the metrics of the Pods scraped in it.

    The metrics of a Pod that does not answer are "".
    """
    used = set(re.findall(r"\w+", " ".join(rule["expr"] for rule in RULES)))
    values: dict[tuple[str, str], dict[int, str]] = {}
    for step, metrics in enumerate(scrapes):
        for pod, text in metrics.items():
            for name, labels, value in _SAMPLE.findall(text):
                if name in used:
                    selector = f'{name}{{namespace="lb",pod="{pod}",{labels}}}'
                    values.setdefault((pod, selector), {})[step] = value
    series = []
    for (pod, selector), seen in values.items():
        words = (seen.get(step, "stale") if pod in one else "_" for step, one in enumerate(scrapes))
        series.append({"series": selector, "values": " ".join(words)})
    query = 'max_over_time(ALERTS{alertstate="firing"}[1d])'
    return _alerts(folder, series, query, step_s=step_s, end_s=step_s * len(scrapes))


def _alerts(
    folder: Path, series: list[dict[str, str]], query: str, *, step_s: int, end_s: int
) -> set[str]:
    no_alert = {"expr": query, "eval_time": f"{end_s}s", "exp_samples": []}
    test = {"interval": f"{step_s}s", "input_series": series, "promql_expr_test": [no_alert]}
    rules = {"rule_files": [f"{MONITORING}/rules.yaml"], "evaluation_interval": f"{step_s}s"}
    file = folder / "alerts.yaml"
    file.write_text(yaml.safe_dump(rules | {"tests": [test]}))
    argv = ["promtool", "test", "rules", file]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    found = set(re.findall(r'alertname="(\w+)"', done.stdout + done.stderr))
    assert found or done.returncode == 0, done.stdout + done.stderr
    return found


def _configuration(relay: str, targets: Targets) -> dict[str, Any]:
    pods = [
        {
            "targets": [relay],
            "labels": {"namespace": "lb", "pod": pod, "__metrics_path__": f"/{pod}"},
        }
        for pod in targets
    ]
    return {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": ["rules.yaml"],
        "scrape_configs": [{"job_name": "metallb", "honor_labels": True, "static_configs": pods}],
    }


@contextmanager
def _relay(targets: Targets) -> Iterator[str]:
    """Serve what the previous scrape read, so that a busy machine causes no scrape timeout."""
    latest = dict.fromkeys(targets, b"")
    reading = {pod: threading.Lock() for pod in targets}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            pod = self.path.removeprefix("/")
            body = latest[pod]
            with suppress(ConnectionError):
                self.send_response(200 if body else 503)
                self.send_header("Content-Type", "text/plain; version=0.0.4")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
            if reading[pod].locked():  # slow reads must not pile up
                return
            with reading[pod]:
                latest[pod] = targets[pod]().encode()

        def log_message(self, *_: object) -> None: ...

    class Server(ThreadingHTTPServer):
        daemon_threads = False  # closing waits for the last reads

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
