"""Asks the diagnostic commands about a cluster whose programs run in memory."""

from datetime import UTC, datetime

from tests.programs.objects import WEB, joined, locate, spec

from ferrolb.diagnostics.collect import (
    ApiSource,
    Explainer,
    SnapshotReader,
    ask_status,
    read_change,
)
from ferrolb.diagnostics.plan import answer_plan
from ferrolb.diagnostics.report import render_text
from ferrolb.model import ServiceKey


def containers(nodes=("n1", "n2"), *, has_gossip=True):
    """Return what the commands read of the speakers' Pods."""
    container = {"image": "ferrolb", "args": ["--ml-bindaddr=$(POD_IP)" if has_gossip else "-v"]}
    return joined(*(spec(f"Pod {name}", containers=[container]) for name in nodes))


def survey(cluster):
    cluster.server.server_time = datetime.now(UTC)
    return SnapshotReader(ApiSource(cluster.server))


async def explain(cluster, service=WEB):
    return await Explainer(survey(cluster)).service(ServiceKey(*locate(service)[1]))


async def explain_peer(cluster, name="r"):
    return await Explainer(survey(cluster)).peer(name)


async def explain_node(cluster, name):
    return await Explainer(survey(cluster)).node(name)


async def status(cluster, **options):
    return await ask_status(survey(cluster), **options)


async def plan(cluster, intent, **options):
    asked = survey(cluster)
    change = await read_change(asked, intent)
    return answer_plan(asked.snapshot(), change, **options)


def text_of(answer):
    return "\n".join(render_text(answer, is_wide=True))
