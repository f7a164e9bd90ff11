"""What a client on the segment sees: which node answers, and what happens when that node dies."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from ipaddress import ip_address
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.demo.cluster import Cluster, DemoError
from ferrolb.sandbox.lab import Kind, holding

if TYPE_CHECKING:
    from ferrolb.model import IPAddress
    from ferrolb.sandbox.lab import Judge, Lab, Witness

CLIENT: Final = "client"
REACHABLE: Final = (("named-pool", "192.168.100.5"), ("service-http", "172.31.249.7"))
"""(Service with pods, its address), as in the chapter."""

_DEADLINE_S: Final = 10.0
_FAILOVER_S: Final = 15.0
"""Until another node answers; with three nodes ten are promised."""
_FAILOVER_TIME: Final = (
    "By default, a node may be silent for 0.3 s; a virtual machine for 1 s; with UDP, 4.5 s.\n"
)
_RETURN_S: Final = 15.0
"""Until the node that was dead answers again; its speaker has to start, and to find the others."""

_LOOK_BACK_S: Final = 0.5
"""Answers that are older do not show the present owner."""

_POLL_S: Final = 0.05

_CONNECTIONS: Final = 50
_ABSENT_S: Final = 2.0
_MOVED_S: Final = 1.0
"""After a move, for every connection to be used some times."""
_MAINTENANCE: Final = "ferrolb.io/maintenance"

type Say = Callable[[str], None]


def describe(up: Cluster, service: str, say: Say) -> None:
    """Show a Service as a user looks at it."""
    say(f"\n$ kubectl describe service {service}\n")
    say(up.kubectl("describe", "service", service))


def await_event(up: Cluster, service: str) -> None:
    """Wait until an event says that a node announces the Service.

    Raises:
        DemoError: none did in time.
    """
    deadline = time.monotonic() + _DEADLINE_S
    selector = f"involvedObject.name={service},reason=nodeAssigned"
    while time.monotonic() < deadline:
        if up.kubectl("get", "events", "-o=name", f"--field-selector={selector}").strip():
            return
        time.sleep(_POLL_S)
    raise DemoError(f"no node announces service {service}")


def await_owner(witness: Witness, ip: IPAddress) -> str:
    """Return the node that answers for an address; wait until there is exactly one.

    The wire is asked, not the events: those of one second have no order.

    Raises:
        DemoError: there is none in time.
    """
    deadline = time.monotonic() + _DEADLINE_S
    while time.monotonic() < deadline:
        spans = witness.timeline(time.monotonic() - _LOOK_BACK_S).get(ip, ())
        if spans and len(spans[-1].nodes) == 1:
            return spans[-1].nodes[0]
        time.sleep(_POLL_S)
    raise DemoError(f"no node alone answers for {ip} within {_DEADLINE_S:.0f} s")


def show_traffic(lab: Lab, judge: Judge, say: Say, *, is_short: bool = False) -> None:
    """Reach the pods through the addresses."""
    say("\n== Traffic, from a client on the segment\n")
    for service, address in REACHABLE[:1] if is_short else REACHABLE:
        owner = await_owner(judge.witness, ip_address(address))
        _show_curl(lab, address, f"{service}, announced by {owner}", say)


def lab_command(lab: Lab, command: str, words: str) -> str:
    """Return how a command is given to this lab in a shell."""
    return f"ferrolb lab {command} --name {lab.name} {words}"


def _show_curl(lab: Lab, address: str, about: str, say: Say) -> None:
    typed = lab_command(lab, "exec", f"{CLIENT} -- curl http://{address}/")
    say(f"$ {typed}      # {about}\n")
    say(f"{_curl(lab, address)}\n")


def _curl(lab: Lab, address: str) -> str:
    # kube-proxy writes its rules once a second; a connection begun before that is lost
    patience = (
        "--connect-timeout",
        "1",
        "--retry",
        "5",
        "--retry-all-errors",
        "--retry-delay",
        "1",
    )
    argv = ["curl", "-sS", "--max-time", "5", *patience, f"http://{address}/"]
    done = lab.exec(CLIENT, argv)
    if done.returncode:
        raise DemoError(f"curl http://{address}/ failed: {done.stderr.strip()}")
    return done.stdout.strip()


def show_failover(lab: Lab, judge: Judge, say: Say) -> None:
    """Kill the owner's speaker, then let its whole node die, and say what clients saw of each.

    Raises:
        DemoError: no other node has taken over in time.
    """
    service, address = REACHABLE[0]
    ip = ip_address(address)
    owner = await_owner(judge.witness, ip)
    with counting_broken(lab, address, say):
        say(f"\n== The speaker of {owner} is killed\n")
        _strike(lab, judge, owner, ("kill",), say)
        time.sleep(_ABSENT_S)
        lab.exec(CLIENT, ["ip", "neighbour", "flush", "to", address])
        answering = await_owner(judge.witness, ip)
        say(f"{address} {'stays with' if answering == owner else 'has moved to'} {answering}.\n")
        _show_curl(lab, address, "a client that has to ask for the address again", say)
        say(f"The speaker of {owner} is started again:\n")
        _show_return(lab, judge, owner, ("kill",), say)
    with counting_broken(lab, address, say):
        say(f"\n== {owner} dies: it loses cable and power\n")
        since = _strike(lab, judge, owner, ("port-down", "kill"), say)
        successor, at = _await_successor(judge.witness, ip, owner, since=since)
        say(f"{successor} announced {address} after {(at - since) * 1000:.0f} ms.\n")
        say(_FAILOVER_TIME)
        _show_curl(lab, address, f"{service}, announced by {successor}", say)
    say(f"\n== {owner} comes back: its cable is reconnected, its speaker started\n")
    _show_return(lab, judge, owner, ("port-down", "kill"), say)
    _judge(judge, say)


def show_maintenance(up: Cluster, lab: Lab, judge: Judge, say: Say) -> None:
    """Move an address by maintenance and back, and say what became of its connections."""
    _, address = REACHABLE[0]
    ip = ip_address(address)
    owner = await_owner(judge.witness, ip)
    say(f"\n== {owner} goes into maintenance, and returns\n")
    with counting_broken(lab, address, say):
        for change in (f"{_MAINTENANCE}=true", f"{_MAINTENANCE}-"):
            former, since = await_owner(judge.witness, ip), time.monotonic()
            judge.expect(ip)  # a request that crosses the handover may get both nodes' answers
            say(f"$ kubectl annotate node {owner} {change}\n")
            up.kubectl("annotate", "node", owner, change)
            successor, _ = _await_successor(judge.witness, ip, former, since=since)
            say(f"{address} has moved to {successor}.\n")
            time.sleep(_MOVED_S)


@contextmanager
def counting_broken(lab: Lab, address: str, say: Say) -> Iterator[None]:
    """Hold connections open while the block runs, and say how many broke."""
    with holding(lab, address, _CONNECTIONS) as held:
        yield
    say(f"{held.broken} of {held.count} open connections broke.\n")


def _strike(lab: Lab, judge: Judge, node: str, faults: tuple[str, ...], say: Say) -> float:
    """Make faults in their order; return the time of the first."""
    for fault in faults:
        say(f"$ {lab_command(lab, 'fault', f'{fault} {node}')}\n")
    return min([judge.fault(fault, node).at for fault in faults])


def _show_return(lab: Lab, judge: Judge, node: str, faults: tuple[str, ...], say: Say) -> None:
    """Clear a node's faults, and say which node answers then."""
    for fault in faults:
        say(f"$ {lab_command(lab, 'fault', f'{fault} {node} --clear')}\n")
        judge.heal(fault, node)
    _, address = REACHABLE[0]
    ip, since = ip_address(address), time.monotonic()
    while time.monotonic() < since + _RETURN_S and not any(
        claim.node == node and claim.kind is Kind.GRATUITOUS_REQUEST
        for claim in judge.witness.claims(since, ip)
    ):
        time.sleep(_POLL_S)
    time.sleep(_LOOK_BACK_S)
    owner = await_owner(judge.witness, ip)
    say(f"{owner} answers for {address} {'again' if owner == node else 'still'}.\n")


def _judge(judge: Judge, say: Say) -> None:
    """Say what the wire showed over the whole run.

    Raises:
        DemoError: an address was answered by two nodes, by none, or by an ineligible node.
    """
    found = judge.verdict()
    if found:
        lines = [f"{violation.invariant} {violation.ip}: {violation.text}" for violation in found]
        lines.append(f"logs and frames are kept in {judge.keep_records(found)}")
        raise DemoError("the wire showed what must not be:\n  " + "\n  ".join(lines))
    say("On the wire no address was ever answered by two nodes past the bound, nor left alone.\n")


def _await_successor(
    witness: Witness, ip: IPAddress, owner: str, *, since: float
) -> tuple[str, float]:
    """Wait until another node answers; return it, and the time of its first announcement."""
    deadline = time.monotonic() + _FAILOVER_S
    while time.monotonic() < deadline:
        spans = witness.timeline(since).get(ip, ())
        others = {node for span in spans for node in span.nodes} - {owner}
        for claim in witness.claims(since, ip):
            if claim.kind.is_claim and claim.node in others:
                return claim.node, claim.t
        time.sleep(_POLL_S)
    raise DemoError(f"no other node has answered for {ip} within {_FAILOVER_S:.0f} s")
