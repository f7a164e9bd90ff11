"""`ferrolb lab measure`: runs measurements in a test network that it creates for them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import click

from ferrolb.cli.output import OUTPUT, print_object

if TYPE_CHECKING:
    from ferrolb.model import JsonObject

_MEASURED = ["arp", "ndp", "arp-load", "l2-failover", "drain", "steadiness", "return", "rest"]


@dataclass(frozen=True, slots=True, kw_only=True)
class _Flags:
    what: str
    nodes: int | None
    samples: int | None
    fault: str | None
    profile: str | None
    is_busy: bool
    output: str


@click.command(
    "measure",
    epilog="""\b
Measurements:
  arp, ndp, arp-load  reply times
  l2-failover, drain  how long no node answers
  steadiness          how often an address moves needlessly
  return              how long two nodes answer
  rest                CPU time and packets of a speaker

\b
Examples:
  ferrolb lab measure arp -o json                      time 10,000 replies, and the kernel's too
  ferrolb lab measure l2-failover --nodes 5 --samples 20
  ferrolb lab measure l2-failover --fault port-down --failover-profile metallb
  ferrolb lab measure steadiness --fault bursts --samples 1800 --busy
""",
)
@click.argument("what", type=click.Choice(_MEASURED), metavar="WHAT")
@click.option(
    "--nodes",
    type=click.IntRange(1, 50),
    help="The number of nodes. Default: 1 for reply times, 3 for failovers.",
)
@click.option(
    "--samples",
    type=click.IntRange(1, 100_000),
    help=(
        "The number of ARP or NDP requests (default 10,000), of faults (default 10), or of "
        "seconds to measure at rest or under a lasting fault (default 60)."
    ),
)
@click.option(
    "--fault",
    type=click.Choice(
        [
            *("kill", "port-down", "crash", "stop", "maintenance", "rollout"),
            *("loss", "bursts", "freeze", "api-stop", "restart"),
        ]
    ),
    help=(
        "The fault to inject. For l2-failover: kill (the default), port-down, or crash, which is "
        "both. For drain: stop (the default), maintenance, or a rollout of all speakers. For "
        "steadiness: loss (the default), bursts, freeze or api-stop. For return: freeze (the "
        "default), port-down, or restart, which restarts a speaker that announces nothing."
    ),
)
@click.option(
    "--failover-profile",
    "profile",
    type=click.Choice(["fast", "metallb"]),
    help="The failover profile of the speakers.",
)
@click.option("--busy", "is_busy", is_flag=True, help="Keep all CPUs busy during the measurement.")
@click.option("-o", "--output", type=OUTPUT, default="text", help="The output format.")
@click.pass_context
def command(ctx: click.Context, /, **_params: object) -> None:
    """Run a measurement in a temporary lab.

    ARP and NDP replies are timed with client and speaker on one CPU. The kernel's replies are timed
    for comparison. Both results include the client's own processing time. Failovers are timed on
    the wire.

    Exactly one eligible node must answer for each address. Otherwise the command prints the
    violations and exits with 1.
    """
    from ferrolb.sandbox.lab import LabError, Measured, run_measurement

    flags = _Flags(**ctx.params)
    profile = flags.profile
    try:
        found = run_measurement(
            Measured(flags.what),
            nodes=flags.nodes or 0,
            samples=flags.samples or 0,
            fault=flags.fault or "",
            speaker_arguments=(f"--failover-profile={profile}",) if profile else (),
            is_busy=flags.is_busy,
        )
    except LabError as error:
        raise click.ClickException(str(error)) from error
    if flags.output == "text":
        _print_text(found)
    else:
        print_object(found, flags.output)
    broken = found["violations"]
    if isinstance(broken, list) and broken:
        lines = [_line(violation) for violation in broken if isinstance(violation, dict)]
        if "records" in found:
            lines.append(f"logs and frames are kept in {found['records']}")
        raise click.ClickException("the wire showed what must not be:\n  " + "\n  ".join(lines))


def _print_text(found: JsonObject) -> None:
    if "unit" in found:
        _print_times(found)
    else:
        left_out = {"versions", "violations", "judged_s"}
        print_object({name: value for name, value in found.items() if name not in left_out}, "yaml")
    if not found["violations"]:
        click.echo(f"L1, L2, L3 and K1 held; {found['judged_s']} s without an excuse were judged")


def _print_times(found: JsonObject) -> None:
    unit = found["unit"]
    click.echo(f"{found['name']}: p50 {found['p50']} {unit}, p99 {found['p99']} {unit}")
    click.echo(f"max {found['max']} {unit}, {found['samples']} samples, {found['lost']} lost")
    if "requests" in found:
        click.echo(
            f"{found['requests']} requests: {found['lost_requests']} lost, "
            f"{found['late_requests']} late, {found['unread_requests']} dropped by the lab's Pods"
        )
    kernel = found.get("kernel")
    if isinstance(kernel, dict):
        click.echo(f"kernel: p50 {kernel['p50']} {unit}, p99 {kernel['p99']} {unit}")


def _line(violation: JsonObject) -> str:
    return f"{violation['invariant']} {violation['ip']}: {violation['text']}"
