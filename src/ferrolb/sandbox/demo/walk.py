"""Walk through the steps: apply, wait, show, say what is to be seen, and check it."""

from __future__ import annotations

import importlib.resources
import json
import re
import signal
import tempfile
import time
from ipaddress import ip_address
from pathlib import Path
from textwrap import indent
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.demo.cluster import Cluster, DemoError, running_cluster, running_lab
from ferrolb.sandbox.demo.steps import FINAL_DESCRIBE, STEPS, Step
from ferrolb.sandbox.demo.traffic import (
    CLIENT,
    REACHABLE,
    Say,
    await_event,
    describe,
    lab_command,
    show_failover,
    show_maintenance,
    show_traffic,
)
from ferrolb.sandbox.lab import Judge, LabOptions, check_machine, path_command

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

_STEP_DEADLINE_S: Final = 30.0
"""Seconds until a step must show its result; it takes a few hundredths of one, once the controller
runs, which on a busy machine starts more slowly than the lab around it."""
_POLL_S: Final = 0.05
_SECTION: Final = re.compile(r"33\.9\.\d ")
"""The numbers of OpenShift's sections in the titles."""


WHAT_NEXT: Final = """
== What to try next
  make run KEEP=1        keep this cluster, and use kubectl on it
  make run MODE=bgp      a router, ECMP, and a node that is drained
  make run ARGS=--full   every manifest and listing of these steps
  docs/tutorial.md       the same on your own cluster
"""


def run_demo(options: LabOptions, *, keep: bool, say: Say, is_short: bool = False) -> None:
    """Run the main job; with `keep` stay up until interrupted.

    Args:
        options: what kind of lab; it is given a name of its own.
        keep: leave the cluster running at the end and say how to use it.
        say: prints one piece of text, without a line break of its own.
        is_short: give each step's result, without its manifests and listings.

    Raises:
        DemoError: a program did not start, or a Service did not get what it must.
    """
    began = time.monotonic()
    with (
        tempfile.TemporaryDirectory(prefix="ferrolb-") as name,
        _running(Path(name), options, say) as up,
    ):
        say(f"The cluster is up ({time.monotonic() - began:.1f} s).\n")
        steps = [step for step in STEPS if up.lab is not None or not step.needs_lab]
        say("\n== Pools, Pods and Services are applied\n" if is_short else "")
        for number, step in enumerate(steps, start=1):
            (_sum_up if is_short else _show)(up, step, heading=f"{number}. {step.title}", say=say)
        if not is_short:
            _show_all(up, say)
        say(f"Every Service got what it must, in {time.monotonic() - began:.1f} s.\n")
        if up.lab is not None and up.judge is not None:
            show_traffic(up.lab, up.judge, say, is_short=is_short)
            say("\n" + up.ferrolb("get services"))
            show_maintenance(up, up.lab, up.judge, say)
            show_failover(up.lab, up.judge, say)
        if keep:
            stay(up, _hint(up), say)
        elif is_short:
            say(WHAT_NEXT)


def _running(folder: Path, options: LabOptions, say: Say) -> AbstractContextManager[Cluster]:
    """Return a lab if the machine can run one; else say why not, and the API part alone."""
    problems = check_machine()
    if not problems:
        return running_lab(folder, options, progress=lambda line: say(f"{line}\n"))
    say("This machine cannot run the network lab, so what follows is the API part alone:\n")
    for problem in problems:
        say(f"  {problem.text}\n    {problem.advice}\n")
    return running_cluster(folder, options.api)


def _carry_out(up: Cluster, step: Step, say: Say) -> None:
    if up.judge is not None:
        _notify_judge(up.judge, step)
    apply(up, step.manifest, say)
    if step.without_lab and up.lab is None:
        apply(up, step.without_lab, say)
    for service, address in step.addresses:
        _await_address(up, service, address)
    for service, message in step.refused:
        _await_refusal(up, service, message)


def _sum_up(up: Cluster, step: Step, *, heading: str, say: Say) -> None:
    _carry_out(up, step, lambda _: None)
    results = [f"{service} has {address}" for service, address in step.addresses]
    results += (f"{service} stays <pending>" for service, _ in step.refused)
    say(f"{_SECTION.sub('', heading):38} {', '.join(results) or step.says}\n")
    for service, _ in step.refused:
        say(indent(up.ferrolb(f"explain service {service}"), "     "))


def _show(up: Cluster, step: Step, *, heading: str, say: Say) -> None:
    say(f"\n== {heading}\n{step.says}\n\n")
    _carry_out(up, step, say)
    names = [service for service, _ in (*step.addresses, *step.refused)]
    if names:
        say(f"\n$ kubectl get service {' '.join(names)}\n")
        say(up.kubectl("get", "service", *names))
    if step.describe:
        describe(up, step.describe, say)
    for service, _ in step.refused:
        say("\n" + up.ferrolb(f"explain service {service}"))


def _notify_judge(judge: Judge, step: Step) -> None:
    """Say which addresses may be announced from now on; some are asked for all the time."""
    for service, address in step.addresses:
        if (service, address) in REACHABLE:
            judge.expect(ip_address(address))
        else:
            judge.permit([ip_address(address)])


def apply(up: Cluster, manifest: str, say: Say, *, is_short: bool = False) -> None:
    """Apply a manifest, and show it so that it can be typed, or pasted, again."""
    path = importlib.resources.files("ferrolb.sandbox.demo").joinpath("manifests", manifest)
    text = path.read_text(encoding="utf-8")
    say("" if is_short else f"$ kubectl apply -f - <<EOF\n{text}EOF\n")
    say(up.kubectl("apply", "-f", "-", stdin=text))


def _show_all(up: Cluster, say: Say) -> None:
    say("\n== 33.9.5 The result\n\n$ kubectl get svc -A\n")
    say(up.kubectl("get", "svc", "-A"))
    if up.lab is not None:
        await_event(up, FINAL_DESCRIBE)
    describe(up, FINAL_DESCRIBE, say)
    say("\n$ kubectl get ipaddresspools -n metallb-system\n")
    say(up.kubectl("get", "ipaddresspools", "-n", "metallb-system"))


def _await_address(up: Cluster, service: str, address: str) -> None:
    up.kubectl(
        "wait",
        f"service/{service}",
        "--for=jsonpath={.status.loadBalancer.ingress[0].ip}",
        f"--timeout={_STEP_DEADLINE_S:.0f}s",
    )
    given = up.kubectl(
        "get", "service", service, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}"
    )
    if given != address:
        raise DemoError(f"service {service} has {given or 'no address'}, expected {address}")


def _await_refusal(up: Cluster, service: str, message: str) -> None:
    deadline = time.monotonic() + _STEP_DEADLINE_S
    selector = f"involvedObject.name={service},reason=AllocationFailed,type=Warning"
    while time.monotonic() < deadline:
        listed = json.loads(up.kubectl("get", "events", "-o=json", f"--field-selector={selector}"))
        if any(event["message"] == message for event in listed["items"]):
            return
        time.sleep(_POLL_S)
    raise DemoError(f"service {service} has no AllocationFailed event that says: {message}")


def stay(up: Cluster, hint: str, say: Say) -> None:
    """Leave the cluster up until interrupted, and say how to use it; `hint` has more commands."""
    path = path_command(is_elsewhere=True)
    # A shell has it ignored by what it starts in the background.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        say(
            "\nThe cluster stays up. In another terminal:\n\n"
            + (f"  {path}\n" if path else "")
            + f"  export KUBECONFIG={up.kubeconfig}\n"
            "  ferrolb get services\n"
            "  kubectl get svc -A --watch\n"
            f"{hint}"
            f"Logs are in {up.folder if up.lab is None else up.lab.folder}. "
            "Press Ctrl-C to end it.\n"
        )
        while True:
            up.check()
            time.sleep(1)
    except KeyboardInterrupt:
        say("\n")


def _hint(up: Cluster) -> str:
    move = "  kubectl annotate svc any-address metallb.io/address-pool=on-request\n\n"
    if up.lab is None:
        return f"{move}There are no nodes here, so nothing answers at the addresses.\n\n"
    curl = lab_command(up.lab, "exec", f"{CLIENT} -- curl http://192.168.100.20:8080/")
    return (
        f"{move}"
        "The addresses are those of the lab's network, which its client reaches, and this machine\n"
        f"does not. Every Service has a pod:\n\n  {curl}\n"
        f"  {lab_command(up.lab, 'fault', 'kill n1')}\n"
        f"  {lab_command(up.lab, 'fault', 'kill n1 --clear')}\n\n"
    )
