"""`ferrolb get`: lists Services, BGP sessions, pools or nodes, as kubectl lists objects."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.asking import Asking, asking_options, complete_name, fail
from ferrolb.cli.output import print_object

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ferrolb.model import Json, JsonObject

_KINDS: Final = {
    "services": ("service", "svc"),
    "sessions": ("session", "peers", "peer", "bgppeers", "bgppeer"),
    "pools": ("pool", "ipaddresspools", "ipaddresspool"),
    "nodes": ("node", "no"),
}
"""Each list, and its other names."""

_COLUMNS: Final = {
    "services": ("namespace name addresses ports pool nodes state why", "code"),
    "sessions": ("node peer address myASN peerASN state why", "since bfd"),
    "pools": ("name addresses assigned available state autoAssign quota namespaces why", "code"),
    "nodes": ("name version services state why", "code"),
}
"""The columns of each list, and those that `-o wide` adds."""

_MAX_NODES: Final = 8
"""The most nodes that a row names without `-o wide`. With BGP, every node may announce it."""

_MAX_EXACT: Final = 2**32
"""The most available addresses that a table shows as a number."""


def _complete_kind(_context: click.Context, _argument: click.Parameter, typed: str) -> list[str]:
    return [kind for kind in _KINDS if kind.startswith(typed)]


def _complete_name(context: click.Context, option: click.Parameter, typed: str) -> list[str]:
    kind = _kind_of(context.params.get("kind") or "") if option.name == "names" else option.name
    return complete_name(context, "bgppeers" if kind == "sessions" else kind, typed) if kind else []


@click.command(
    "get",
    epilog="""\b
Examples:
  ferrolb get services
  ferrolb get svc -n shop -o wide
  ferrolb get services --node worker1
  ferrolb get services --pool office -o json
  ferrolb get sessions
  ferrolb get pools office dmz
  ferrolb get pools -n shop

Exit status: 0 if there is a list, even with faults in it; 2 if there is none, or if a name does
not exist.
""",
)
@click.argument("kind", metavar="services|sessions|pools|nodes", shell_complete=_complete_kind)
@click.argument("names", nargs=-1, metavar="[NAME]...", shell_complete=_complete_name)
@click.option(
    "--pool",
    shell_complete=_complete_name,
    help="List only the Services that have an address of this pool.",
)
@click.option(
    "--node",
    shell_complete=_complete_name,
    help="List only the Services that this node announces, or only its sessions.",
)
@click.option(
    "-A", "--all-namespaces", is_flag=True, help="List all namespaces, as is the default."
)
@click.option("--no-headers", is_flag=True, help="Leave out the table's heading.")
@asking_options
def command(  # noqa: PLR0913 - one for each option
    *,
    asking: Asking,
    kind: str,
    names: tuple[str, ...],
    pool: str | None,
    node: str | None,
    all_namespaces: bool,
    no_headers: bool,
) -> None:
    """List Services with their addresses and nodes, BGP sessions, pools or nodes.

    With -n, the lists have that namespace's Services, and the pools that it may use. To list its
    Services, that namespace's rights suffice. The NAME of a session is that of its BGPPeer. The
    command changes nothing.
    """
    written, _, name = kind.partition("/")
    kind = _require_kind(written)
    _check_filter("--pool", pool, fits=kind == "services")
    _check_filter("--node", node, fits=kind in {"services", "sessions"})

    import asyncio
    from dataclasses import replace

    from ferrolb.diagnostics.collect import CollectError, Wanted, ask_list
    from ferrolb.diagnostics.report import escape, merge_unknown

    if all_namespaces:
        asking = replace(asking, namespace="")
    if kind != "services":
        asking = asking.about_cluster()
    wanted = Wanted(
        names=(name, *names) if name else names,
        namespace=asking.namespace,
        pool=pool or "",
        node=node or "",
    )

    async def ask() -> tuple[list[JsonObject], list[str]]:
        async with asking.open() as reader:
            return await ask_list(reader, kind, wanted)

    try:
        items, unknown = asyncio.run(ask())
    except CollectError as error:
        fail(str(error))
    if asking.output in {"json", "yaml"}:
        print_object({"items": [*items], "unknown": [*map(str, unknown)]}, asking.output)
        return
    if items:
        _print_table(kind, items, is_wide=asking.output == "wide", has_heading=not no_headers)
    else:
        where = f" in {wanted.namespace} namespace" if wanted.namespace else ""
        click.echo(f"No resources found{where}.", err=True)
    if unknown:
        click.echo(escape(f"Not known: {merge_unknown(unknown)}."), err=True)


def _kind_of(written: str) -> str:
    name = written.lower().removesuffix(".metallb.io")
    return next((kind for kind, others in _KINDS.items() if name in {kind, *others}), "")


def _require_kind(written: str) -> str:
    if kind := _kind_of(written):
        return kind
    from difflib import get_close_matches

    similar = get_close_matches(written[:64].lower(), _KINDS, n=1)
    hint = f" Did you mean {similar[0]}?" if similar else ""
    raise click.UsageError(f"{written[:64]!r} is not one of {', '.join(_KINDS)}.{hint}")


def _check_filter(flag: str, value: str | None, *, fits: bool) -> None:
    if value is not None and not fits:
        raise click.UsageError(f"{flag} does not apply to this list")
    if value == "":  # a script's unset variable must not select everything
        raise click.UsageError(f"{flag} needs a name")


def _print_table(
    kind: str, items: Sequence[JsonObject], *, is_wide: bool, has_heading: bool
) -> None:
    from ferrolb.diagnostics.report import escape
    from ferrolb.model import table_lines

    usual, wide = _COLUMNS[kind]
    columns = f"{usual} {wide if is_wide else ''}".split()
    columns.sort(key=lambda column: column == "why")  # a sentence is last
    rows = [[escape(_cell(item, name, is_wide=is_wide)) for name in columns] for item in items]
    heading = [[name.upper() for name in columns]] if has_heading else []
    text = "\n".join(line.rstrip() for line in table_lines([*heading, *rows], gap="   "))
    encoding = sys.stdout.encoding
    click.echo(text.encode(encoding, "backslashreplace").decode(encoding))


def _cell(item: JsonObject, column: str, *, is_wide: bool) -> str:
    value = _POOL_CELLS[column](item) if column in _POOL_CELLS else item[column]
    if isinstance(value, list):
        if column == "services":
            return str(len(value))
        if column in {"nodes", "namespaces"} and len(value) > _MAX_NODES and not is_wide:
            value = [*value[:3], f"+{len(value) - 3}"]
        value = ",".join(map(str, value))
    if value is None or value == "":
        return "" if column == "why" else "<none>" if value == "" else "<unknown>"
    return str(value)


def _quota(pool: JsonObject) -> Json:
    """Return the most addresses that a namespace may have; with -n, also how many it has."""
    limit, used = pool["maxPerNamespace"], pool.get("assignedToNamespace")
    return "" if limit is None else limit if used is None else f"{used}/{limit}"


def _namespaces(pool: JsonObject) -> Json:
    return "<all>" if pool["namespaces"] is None else pool["namespaces"] or ""


_POOL_CELLS: Final[dict[str, Callable[[JsonObject], Json]]] = {
    "assigned": lambda pool: _counters(pool, "assigned"),
    "available": lambda pool: _counters(pool, "available"),
    "autoAssign": lambda pool: str(pool["autoAssign"]).lower(),
    "quota": _quota,
    "namespaces": _namespaces,
}


def _counters(pool: JsonObject, column: str) -> Json:
    """Return a pool's assigned or available addresses, one number for each IP family it has."""
    if pool["assignedIPv4"] is None and pool["assignedIPv6"] is None:
        return None
    numbers = [
        pool[f"{column}IPv{version}"]
        for version in (4, 6)
        if pool[f"assignedIPv{version}"] or pool[f"availableIPv{version}"]
    ]
    shown: list[Json] = [
        "billions" if isinstance(number, int) and number >= _MAX_EXACT else number
        for number in numbers
    ]
    return shown or 0
