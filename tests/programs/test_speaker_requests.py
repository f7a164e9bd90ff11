"""What a speaker asks of the API server and of its kernel. The fakes ignore many arguments."""

from collections.abc import Iterable

from tests.fakes import memory_platform
from tests.fakes.memory_clients import Client
from tests.fakes.memory_hosts import HOST
from tests.programs.cluster import ONE_SPEAKER, SPEAKERS, in_virtual_time
from tests.programs.dual_stack import DUAL_STACK, WITH_IPV6
from tests.programs.objects import (
    BGP,
    FRR_K8S,
    KEEPING,
    LAYER2,
    LOCAL,
    SECRET_PASSWORD,
    WEB,
    flags,
    link,
    password,
    pods,
    spec,
)
from tests.programs.transcript import transcribed

QUESTIONS = (
    "answers_for_other_interfaces",
    "count_connections",
    "find_proxy",
    "foreign_sockets",
    "forwards_ipv4",
    "forwards_ipv6",
    "health_at",
    "is_listening",
    "is_proxy_alive",
    "is_proxy_healthy",
    "is_wireless",
    "policy_routed_interfaces",
    "read_rp_filter",
    "without_own_route",
)


def shown(value):
    is_collection = isinstance(value, Iterable) and not isinstance(value, str | range)
    return f"[{' '.join(sorted(map(str, value)))}]" if is_collection else str(value)


@in_virtual_time
async def test_questions_to_the_kernel(monkeypatch):
    asked = set()

    def noting(name, ask):
        def note(*arguments, **keywords):
            words = [*map(shown, arguments), *(f"{k}={shown(v)}" for k, v in keywords.items())]
            if HOST.get().name == "n1":
                asked.add(" ".join([name, *words]))
            return ask(*arguments, **keywords)

        return note

    for module, name in memory_platform._imports():
        if name in QUESTIONS:
            monkeypatch.setattr(module, name, noting(name, getattr(module, name)))
    given = (DUAL_STACK, WITH_IPV6, KEEPING, BGP, spec(LAYER2))
    async with transcribed("kernel_questions", SPEAKERS, *given) as story:
        await story.skip()
        await story.skip(LOCAL, spec(WEB, healthCheckNodePort=30000), pods("n1"), for_s=1)
        await story.skip(pods("n1", "n2", terminating=["n1"]), for_s=1)
        await story.skip(pods("n2"))
        await story.skip(link("n1", "kube-ipvs0", is_noarp=True))
        story.lines += ["", "# in a start, a rollout and a move", *sorted(asked)]


@in_virtual_time
async def test_watches_select_no_more_than_the_speaker_needs(monkeypatch):
    watched = set()
    watch = Client.stream_watch

    def note(client, path, options):
        watched.add(f"{path} {options.label_selector}{options.field_selector}".rstrip())
        return watch(client, path, options)

    monkeypatch.setattr(Client, "stream_watch", note)
    given = (FRR_K8S, SECRET_PASSWORD, password("one"), flags("speaker", frr_namespace="frr"))
    async with transcribed("watches", ONE_SPEAKER, *given) as story:
        await story.skip()
        story.lines += ["", "# with frr-k8s and a password", *sorted(watched)]
