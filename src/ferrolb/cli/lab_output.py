"""The text output of `ferrolb lab status` and `ferrolb lab fault`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from ferrolb.cli.output import print_table

if TYPE_CHECKING:
    from ferrolb.sandbox.lab import FaultEffect, LabStatus


def print_status(found: LabStatus) -> None:
    """Print the nodes and programs of a lab."""
    click.echo(f"lab {found.name}, up for {found.uptime_s:.0f} s")
    click.echo(f"KUBECONFIG={found.kubeconfig}\n")
    rows: list[tuple[str, ...]] = [("NODE", "ADDRESS", "IPV6", "SPEAKER", "PODS", "FAULTS")]
    rows += [
        (node.name, node.ipv4, node.ipv6, node.speaker, str(node.pods), " ".join(node.faults))
        for node in found.nodes
    ]
    print_table(rows)
    click.echo()
    print_table(
        [("PROGRAM", "STATE", "STARTS", "LOG")]
        + [
            (program.name, program.state, str(program.starts), program.log)
            for program in found.programs
        ]
    )


def print_effect(effect: FaultEffect, *, is_done: bool) -> None:
    """Print the result of injecting or clearing a fault."""
    state = "is in force" if effect.is_active else "is not in force any more"
    if is_done and not effect.is_active:
        state = "done"  # it does not last, as a restart
    click.echo(f"{effect.kind} on {effect.target} {state} ({effect.took_s * 1000:.0f} ms)")
