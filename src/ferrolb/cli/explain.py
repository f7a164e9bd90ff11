"""`ferrolb explain`."""

from __future__ import annotations

import re
from ipaddress import ip_address
from typing import Final

import click

from ferrolb.answer import Answer, Severity
from ferrolb.cli.asking import Asking, asking_options, respond
from ferrolb.cli.live_names import complete_name, matching
from ferrolb.cli.past import at_option, respond_about_past
from ferrolb.config import explain_address
from ferrolb.history import Subject
from ferrolb.model import BadAddress, NodeName, PoolName, ServiceKey, parse_address, quote_short
from ferrolb.survey import Explainer, Survey, SurveyError

KINDS: Final = {
    word: kind
    for kind, others in {
        "service": ("services", "svc"),
        "address": ("addresses", "ip"),
        "pool": ("pools", "ipaddresspool", "ipaddresspools"),
        "node": ("nodes",),
        "peer": ("peers", "bgppeer", "bgppeers"),
    }.items()
    for word in (kind, *others)
}
"""The kind that each accepted word means."""

_NAME: Final = re.compile(r"[a-z0-9][a-z0-9.-]{0,252}")
_LIKE_ADDRESS: Final = re.compile(r"\d+\.\d+\.[\d./]*|.*:.*")


def _complete(context: click.Context, _argument: click.Parameter, incomplete: str) -> list[str]:
    match context.params.get("words") or ():
        case []:
            kinds = matching(KINDS.values(), incomplete)
            return kinds or complete_name(context, "service", incomplete)
        case [kind] if kind in KINDS:
            return complete_name(context, KINDS[kind], incomplete)
        case _:
            return []


@click.command(
    "explain",
    epilog="""\b
Examples:
  ferrolb explain service shop/web
  ferrolb explain 192.0.2.10 --connect
  ferrolb explain service shop/web --at 03:14
  ferrolb explain pool lan --from must-gather/ -o json

Exit status: 0 nothing is wrong, 1 something is wrong, 2 not known.
""",
)
@click.argument(
    "words", nargs=-1, metavar="[service|address|pool|node|peer] NAME", shell_complete=_complete
)
@click.option(
    "--connect", is_flag=True, help="Open a TCP connection from here to the Service's ports."
)
@at_option
@asking_options
def command(*, asking: Asking, words: tuple[str, ...], connect: bool, at: str | None) -> None:
    """Explain why a Service, address, pool, node or peer works or not, and what to do.

    A single argument is an address, NAMESPACE/NAME of a Service, or the name of any of the kinds.
    It changes nothing, and also works where MetalLB runs. Unlike `kubectl explain`, which describes
    the fields of a kind, it examines one object.
    """
    words = tuple(word.strip().lower() for word in words)
    if len(words) not in {1, 2} or (len(words) == 2 and words[0] not in KINDS):
        raise click.UsageError("give one name, or service, address, pool, node or peer and a name")
    if connect and asking.saved is not None:
        raise click.UsageError("--connect needs a running cluster, not --from")

    if connect and at is not None:
        raise click.UsageError("--connect tests the present, not --at")

    def subject(usual_namespace: str) -> Subject:
        namespace = (asking.namespace or usual_namespace or "default").strip().lower()
        kind = KINDS[words[0]] if len(words) == 2 else ""
        return _parse(words[-1], kind=kind, namespace=namespace)

    async def question(survey: Survey) -> Answer:
        asked = subject(survey.client.namespace if survey.client else "")
        return await _explain(Explainer(survey, connects=connect), asked)

    if at is not None:
        respond_about_past(asking, at, subject=subject, fail_on=Severity.WARNING)
    respond(asking, question, fail_on=Severity.WARNING)


def _parse(text: str, *, kind: str, namespace: str) -> Subject:
    if kind == "address" or (not kind and _LIKE_ADDRESS.fullmatch(text)):
        ip = parse_address(text.strip("[]"))
        if isinstance(ip, BadAddress):
            raise SurveyError(
                "badArgument", f"{quote_short(text)} is not an address: {explain_address(text)}."
            )
        return Subject("address", str(ip))
    if "/" in text and kind in {"", "service"}:
        kind, (namespace, text) = "service", text.split("/", 1)
    for part in (namespace, text):
        if not _NAME.fullmatch(part):
            raise SurveyError(
                "badArgument",
                f"{quote_short(part)} is not a name: names have at most 253 letters, "
                'digits, "-" and ".".',
            )
    return Subject(kind, text, namespace)


async def _explain(explainer: Explainer, subject: Subject) -> Answer:
    kind, text, namespace = subject
    key = ServiceKey(namespace, text)
    match kind or await explainer.kind_of(key):
        case "address":
            return await explainer.address(ip_address(text))
        case "pool":
            return await explainer.pool(PoolName(text))
        case "node":
            return await explainer.node(NodeName(text))
        case "peer":
            return await explainer.peer(text)
        case _:
            return await explainer.service(key)
