"""How many writes the API server has received."""

from prometheus_client.parser import text_string_to_metric_families

from ferrolb.platform.kube import ApiClient, ApiPath

_COUNTED = "apiserver_request_total{"
_WRITES = frozenset({"POST", "PUT", "PATCH", "DELETE", "APPLY"})
_OURS = frozenset(
    {
        "addresspools",
        "bfdprofiles",
        "bgpadvertisements",
        "bgppeers",
        "communities",
        "configurationstates",
        "events",
        "frrconfigurations",
        "ipaddresspools",
        "l2advertisements",
        "namespaces",
        "nodes",
        "pods",
        "secrets",
        "servicebgpstatuses",
        "servicel2statuses",
        "services",
        "endpointslices",
        "configmaps",
    }
)
"""What the programs ask for. A real API server also counts what it asks of itself."""


async def count_writes(client: ApiClient) -> int:
    """Ask the server; a real one needs a tenth of a second for that."""
    return writes_in((await client.get(ApiPath("/metrics"))).decode())


def writes_in(metrics: str) -> int:
    """Return the writes that a server's `/metrics` show, including refused ones."""
    # a real server shows two megabytes of other series
    lines = [line for line in metrics.splitlines() if line.startswith(_COUNTED)]
    return sum(
        int(sample.value)
        for family in text_string_to_metric_families("\n".join([*lines, ""]))
        for sample in family.samples
        if sample.labels["verb"] in _WRITES and sample.labels["resource"] in _OURS
    )
