"""`ferrolb bgp`: what the speaker on this node announces to its routers."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

import click

from ferrolb.cli.output import print_object, print_table

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_OUTPUT: Final = click.Choice(["table", "json", "yaml"])


@click.command(
    "bgp",
    epilog="""\b
Examples:
  ferrolb bgp                                      show the sessions of this node
  ferrolb bgp routes -o json                       show the routes sent to its routers
  kubectl exec -n metallb-system POD -- ferrolb bgp
""",
)
@click.argument("what", type=click.Choice(["peers", "routes"]), default="peers")
@click.option("-o", "--output", type=_OUTPUT, default="table", help="The output format.")
def command(what: str, output: str) -> None:
    """Show the BGP and BFD sessions of the speaker on this node, or the routes it has announced.

    Run this command in the speaker's Pod, or as root on its node.
    """
    from ferrolb.platform.net import NoStatusError, read_status

    try:
        lines = [json.loads(line) for line in read_status().splitlines()]
    except (NoStatusError, OSError) as error:
        raise click.ClickException(str(error)) from error
    head = lines[0]
    peers = [line["peer"] for line in lines if "peer" in line]
    routes = [route for line in lines for route in line.get("routes", ())]
    if output != "table":
        print_object({**head, what: peers if what == "peers" else routes}, output)
        return
    if what == "routes":
        _print_routes(routes)
    else:
        _print_peers(peers)
        _print_bfd({peer["name"]: peer["bfd"] for peer in peers if peer.get("bfd")})
    if why := head.get("backups"):
        click.echo(f"some routes are backups, which routers use only if need be: {'; '.join(why)}")
    if head["remark"]:
        click.echo(head["remark"])
    elif not peers:
        click.echo(f"no BGPPeer is for the node {head['node']}")
    elif what == "routes" and not routes:
        click.echo("no route has been announced to any router")


def _print_peers(peers: Sequence[dict[str, Any]]) -> None:
    """Print a line for each session, then the last error of each."""
    from ferrolb.model import BGP_PORT

    if not peers:
        return
    rows = [
        ("PEER", "ADDRESS", "AS", "STATE", "SINCE", "HOLD", "KEEPALIVE", "ROUTES", "CAPABILITIES")
    ]
    for peer in peers:
        session = peer["session"] or {}
        can = [*session.get("nextHops", ()), *session.get("peerCapabilities", ())]
        rows.append(
            (
                peer["name"],
                peer["address"] + (f" port {peer['port']}" if peer["port"] != BGP_PORT else ""),
                str(session.get("peerASN", peer["peerASN"])),
                peer["state"],
                _age(peer["since"]),
                f"{session['holdTimeSeconds']}s" if session else "-",
                f"{session['keepaliveTimeSeconds']:g}s" if session else "-",
                f"{peer['routesTold']}/{peer['routesWanted']}",
                ",".join(can) or "-",
            )
        )
    print_table(rows)
    for peer in peers:
        if error := peer["lastError"]:
            age = _age(error["time"])
            click.echo(f"last error of {peer['name']}, {age} ago: {error['message']}")


def _print_bfd(sessions: Mapping[str, dict[str, Any]]) -> None:
    """Print a table of the BFD sessions, then the speaker's remark on each session that has one."""
    if not sessions:
        return
    rows = [("PEER", "BFD", "REMOTE", "TX", "RX", "ECHO", "DIAGNOSTIC", "REMOTE DIAGNOSTIC")]
    for name, bfd in sessions.items():
        rows.append(
            (
                name,
                bfd["state"] + (" (multihop)" if bfd["multihop"] else ""),
                bfd["remoteState"],
                _timer(bfd["transmitIntervalMs"], bfd["detectMultiplier"]),
                _timer(bfd["receiveIntervalMs"], bfd["remoteDetectMultiplier"]),
                f"{bfd['echoIntervalMs']}ms" if bfd["echoIntervalMs"] else "-",
                "{code} ({text})".format_map(bfd["diagnostic"]),
                "{code} ({text})".format_map(bfd["remoteDiagnostic"]),
            )
        )
    click.echo()
    print_table(rows)
    for name, bfd in sessions.items():
        if bfd["remark"]:
            click.echo(f"BFD of {name}: {bfd['remark']}")


def _timer(interval_ms: int, multiplier: int) -> str:
    return f"{interval_ms}ms x {multiplier}" if multiplier else "-"


def _print_routes(routes: Sequence[dict[str, Any]]) -> None:
    if not routes:
        return
    rows = [("PEER", "PREFIX", "LOCALPREF", "COMMUNITIES")]
    for route in routes:
        communities = ",".join(route["communities"]) or "-"
        preference = str(route["localPref"] or "-")
        prefix = route["prefix"] + (" (backup)" if route.get("backup") else "")
        rows.append((route["peer"], prefix, preference, communities))
    print_table(rows)


def _age(time: str) -> str:
    """Return the time since a timestamp, formatted like kubectl's AGE column."""
    seconds = max(0, round((datetime.now(UTC) - datetime.fromisoformat(time)).total_seconds()))
    for unit, size in (("d", 86400), ("h", 3600), ("m", 60)):
        if seconds >= 2 * size:
            return f"{seconds // size}{unit}"
    return f"{seconds}s"
