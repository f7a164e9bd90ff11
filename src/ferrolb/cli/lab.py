"""`ferrolb lab`: starts, inspects, breaks and stops a test network on this machine."""

from __future__ import annotations

import contextlib
import os
import shlex
import signal
import sys
from dataclasses import dataclass
from ipaddress import ip_network
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from ferrolb.cli.extras import require_devserver
from ferrolb.cli.failover_options import FAILOVER_TIME_HELP, parse_failover_time
from ferrolb.cli.lab_measure import command as measure
from ferrolb.cli.lab_options import (
    api_option,
    find_kube_proxy,
    find_node_programs,
    keep_connections_option,
)
from ferrolb.cli.lab_output import print_effect, print_status
from ferrolb.cli.output import OUTPUT, print_object, print_table

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ferrolb.model import Json
    from ferrolb.sandbox.lab import Lab

_NAME: Final = "default"
_POLL_S: Final = 0.2

_name_option = click.option(
    "--name",
    default=_NAME,
    show_default=True,
    help="The name of the lab. Several labs can run at the same time.",
)
_output_option = click.option(
    "-o", "--output", type=OUTPUT, default="text", help="The output format."
)

_EXIT_INTERRUPTED: Final = 130
_EXIT_SIGNAL_BASE: Final = 128


@click.group(
    "lab",
    context_settings={"max_content_width": 100},
    epilog="""\b
Examples:
  ferrolb lab up                         run three nodes until Ctrl-C
  ferrolb lab up --nodes 5 --detach      run five nodes in the background
  ferrolb lab exec client -- curl -s http://192.168.100.5
  ferrolb lab fault port-down n1         cut n1's cable
  ferrolb lab fault port-down n1 --clear
  ferrolb lab down
""",
)
def command() -> None:
    """Run a cluster's network on this machine: nodes, switch, router and client.

    Each device is a network namespace with real interfaces. If the lab's supervisor process stops,
    the whole lab stops. You need root unless your system allows user namespaces.
    """


command.add_command(measure)


@dataclass(frozen=True, slots=True, kw_only=True)
class _UpFlags:
    name: str
    nodes: int
    kubeconfig: Path | None
    api: str
    kube_proxy: str
    kubelet: str
    images: tuple[Path, ...]
    service_networks: tuple[str, ...]
    detach: bool
    log_level: str
    no_controller: bool
    no_speakers: bool
    overlay: bool
    keep_connections: bool
    cordon_is_maintenance: bool
    net_admin: bool
    failover_time: float | None
    speaker_command: str
    speaker_arguments: str
    output: str


@command.command(
    epilog="""\b
Examples:
  ferrolb lab up                                 run in the foreground until Ctrl-C
  ferrolb lab up --detach -o json                run in the background, and print its status
  ferrolb lab up --api real --kube-proxy real    use kube-apiserver, etcd and kube-proxy
  ferrolb lab up --kubelet real                  run a whole Kubernetes cluster, without FerroLB
  ferrolb lab up --kubeconfig ~/.kube/config     use another API server
"""
)
@click.option(
    "--nodes",
    type=int,
    default=3,
    show_default=True,
    help="The number of nodes. They are named n1, n2, and so on.",
)
@click.option(
    "--kubeconfig",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Use the API server of this kubeconfig. Default: the lab starts its own.",
)
@api_option
@click.option(
    "--kube-proxy",
    type=click.Choice(["own", "real", "none"]),
    default="own",
    show_default=True,
    help="The service proxy on the nodes: the lab's own, kube-proxy, or none.",
)
@click.option(
    "--kubelet",
    type=click.Choice(["own", "real"]),
    default="own",
    show_default=True,
    help=(
        "What runs the Pods: the lab itself, or containerd and a kubelet on each node. real needs "
        "root, and also uses the real API server and kube-proxy."
    ),
)
@click.option(
    "--image",
    "images",
    multiple=True,
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="An image archive to load on every real node. Can be repeated.",
)
@click.option(
    "--detach",
    is_flag=True,
    help="Return once the lab is up, and leave it running in the background.",
)
@_name_option
@click.option(
    "--service-cidr",
    "service_networks",
    multiple=True,
    metavar="NETWORK",
    help="A CIDR that the client and the router treat as on-link. Can be repeated.",
)
@click.option(
    "--log-level",
    default="info",
    show_default=True,
    help="The log level of the controller and the speakers.",
)
@click.option("--no-controller", is_flag=True, help="Do not start the controller.")
@click.option("--no-speakers", is_flag=True, help="Do not start the speakers.")
@click.option(
    "--overlay",
    is_flag=True,
    help="Connect the Pods with VXLAN, as Flannel does. Only nodes can then reach the Pods.",
)
@keep_connections_option
@click.option("--cordon-is-maintenance", is_flag=True, help="Move all addresses at a cordon.")
@click.option(
    "--net-admin/--no-net-admin",
    default=True,
    help="Give the speakers NET_ADMIN, as the manifest does. Default: --net-admin.",
)
@click.option(
    "--failover-time",
    metavar="DURATION",
    callback=parse_failover_time,
    help=f"{FAILOVER_TIME_HELP}  [default: $FERROLB_FAILOVER_TIME, or the speakers' own]",
)
@click.option("--speaker-command", default="", hidden=True)
@click.option("--speaker-arguments", default="", hidden=True)
@_output_option
@click.pass_context
def up(ctx: click.Context, /, **_params: object) -> None:
    """Start a lab.

    A lab has an API server, a controller, and one speaker per node. The lab stops when this command
    ends for any reason. With --detach, the lab runs until `ferrolb lab down`. For `real`
    components, run `make envtest-build` first.
    """
    from ferrolb.sandbox.lab import (
        DEFAULT_SERVICE_NETWORKS,
        ApiKind,
        KubeletKind,
        Lab,
        LabOptions,
        ProxyKind,
    )

    flags = _UpFlags(**ctx.params)
    if flags.kubeconfig is not None and flags.api == ApiKind.REAL:
        raise click.UsageError("--api real and --kubeconfig exclude each other", ctx)
    api = ApiKind(flags.api)
    kube_proxy = ProxyKind(flags.kube_proxy)
    kubelet = KubeletKind(flags.kubelet)
    kubelet_path = None
    backend_path = None
    if kubelet is KubeletKind.REAL:
        api, kube_proxy = ApiKind.REAL, ProxyKind.REAL
        kubelet_path, backend_path = find_node_programs()
    networks = []
    for text in flags.service_networks:
        try:
            networks.append(ip_network(text))
        except ValueError as error:
            raise click.BadParameter(f"--service-cidr: {error}") from error
    if api is ApiKind.DEV:
        require_devserver("lab")
    options = LabOptions(
        name=flags.name,
        nodes=flags.nodes,
        kubeconfig=flags.kubeconfig,
        api=api,
        kube_proxy=kube_proxy,
        kube_proxy_path=find_kube_proxy(api, kube_proxy),
        kubelet=kubelet,
        kubelet_path=kubelet_path,
        backend_path=backend_path,
        images=flags.images,
        service_networks=tuple(networks) or DEFAULT_SERVICE_NETWORKS,
        speaker_command=tuple(shlex.split(flags.speaker_command)),
        speaker_arguments=_speaker_arguments(flags),
        has_overlay=flags.overlay,
        keeps_connections=flags.keep_connections,
        has_net_admin=flags.net_admin,
        failover_time_s=flags.failover_time,
        has_controller=not flags.no_controller,
        has_speakers=not flags.no_speakers,
        log_level=flags.log_level,
    )
    _interrupt_on_sigterm()
    try:
        with _errors_reported():
            is_text = flags.output == "text"
            lab = Lab.up(
                options, progress=click.echo if is_text else None, is_owned=not flags.detach
            )
            _print_up(lab, flags.output, is_detached=flags.detach)
            if not flags.detach:
                _stay(lab)
    except KeyboardInterrupt:
        sys.exit(_EXIT_INTERRUPTED)


def _speaker_arguments(flags: _UpFlags) -> tuple[str, ...]:
    arguments = shlex.split(flags.speaker_arguments)
    if flags.cordon_is_maintenance:
        arguments.append("--cordon-is-maintenance")
    return tuple(arguments)


@command.command()
@_name_option
@_output_option
def down(name: str, output: str) -> None:
    """Stop a lab, if it is running."""
    from ferrolb.sandbox.lab import Lab, lab_folder

    with _errors_reported():
        was_up = Lab(lab_folder(None, name)).down()
    if output != "text":
        print_object({"name": name, "wasUp": was_up}, output)
    else:
        click.echo(f"lab {name} has ended" if was_up else f"lab {name} is not up")


@command.command(
    epilog="""\b
Examples:
  ferrolb lab status
  ferrolb lab status -o json | jq '.programs[] | {name, state, pid}'
"""
)
@_name_option
@_output_option
def status(name: str, output: str) -> None:
    """Show the lab's programs, their addresses, and the injected faults."""
    from ferrolb.sandbox.lab import Lab, to_json

    with _errors_reported():
        found = Lab.attach(name).status()
    if output == "text":
        print_status(found)
    else:
        print_object(to_json(found), output)


@command.command(
    "exec",
    context_settings={"ignore_unknown_options": True},
    epilog="""\b
Examples:
  ferrolb lab exec n1 -- ip neigh
  ferrolb lab exec client -- ping -c 3 10.99.0.11
  ferrolb lab exec n1 -- bash
  ferrolb lab exec sw -o json -- bridge link
""",
)
@_name_option
@_output_option
@click.argument("host")
@click.argument("words", nargs=-1, required=True, metavar="-- COMMAND [ARGUMENT]...")
def exec_(name: str, output: str, host: str, words: tuple[str, ...]) -> None:
    """Run a command on a node, `client`, `router`, `rogue` or the switch, `sw`.

    COMMAND uses your terminal, and `ferrolb` returns its exit status. With -o json or yaml,
    COMMAND's output is captured instead.
    """
    from ferrolb.sandbox.lab import Lab, to_json

    with _errors_reported():
        lab = Lab.attach(name)
        if output == "text":
            argv = lab.enter_argv(host, words)
            sys.stdout.flush()
            os.execvp(argv[0], argv)  # noqa: S606 - the user's own command, on the user's terminal
        done = lab.exec(host, words, timeout_s=600)
    print_object(to_json(done), output)
    sys.exit(done.returncode if done.returncode >= 0 else _EXIT_SIGNAL_BASE - done.returncode)


@command.command(
    epilog="""\b
Examples:
  ferrolb lab fault --list
  ferrolb lab fault kill n1                          kill n1's speaker; `start` restarts it
  ferrolb lab fault black-hole n2                    drop every frame while the link stays up
  ferrolb lab fault loss:20 n2                       drop one frame in five
  ferrolb lab fault duplicate-address:192.168.100.5 rogue
  ferrolb lab fault black-hole n2 --clear
"""
)
@_name_option
@_output_option
@click.option("--clear", is_flag=True, help="Undo the fault.")
@click.option("--list", "is_list", is_flag=True, help="List fault kinds and active faults.")
@click.argument("kind", required=False)
@click.argument("target", required=False, metavar="[NODE]")
def fault(
    kind: str | None, target: str | None, *, name: str, output: str, clear: bool, is_list: bool
) -> None:
    """Inject a fault into the lab, or undo one.

    `kill`, `stop`, `freeze` and `restart` act on NODE's speaker. To target another process, replace
    NODE with `controller`, `kube-proxy-n1` or `devserver`. If the lab runs a real API server, use
    `envtest` instead of `devserver`.

    For link faults, NODE can be any lab host. For API faults, NODE is one node or `all`. Undo
    `kill` with `start`, `freeze` with `thaw`, and `port-down` with `port-up`.
    """
    from ferrolb.sandbox.lab import Lab, to_json

    if is_list:
        _list_faults(name, output)
        return
    if not kind or not target:
        raise click.UsageError("give KIND and NODE, or --list")
    with _errors_reported():
        lab = Lab.attach(name)
        change = lab.heal if clear else lab.fault
        effect = change(kind, target)
    if output == "text":
        print_effect(effect, is_done=kind == effect.kind and not clear)
    else:
        print_object(to_json(effect), output)


@command.command(hidden=True)
@click.argument("folder", type=click.Path(exists=True, file_okay=False, path_type=Path))
def supervise(folder: Path) -> None:
    """Be the supervisor of a lab; `up` starts it where it has to run."""
    from ferrolb.sandbox.lab import run_supervisor

    if os.getpid() != 1:
        raise click.ClickException("started by `ferrolb lab up` only")
    sys.exit(run_supervisor(folder))


def _print_up(lab: Lab, output: str, *, is_detached: bool) -> None:
    from ferrolb.sandbox.lab import path_command, to_json

    if output != "text":
        print_object(to_json(lab.status()), output)
        return
    name = "" if lab.name == _NAME else f" --name {lab.name}"
    path = path_command(is_elsewhere=not is_detached)
    click.echo(
        f"\nThe lab is up.{'' if is_detached else ' In another terminal:'}\n\n"
        + (f"  {path}\n" if path else "")
        + f"  export KUBECONFIG={lab.kubeconfig}\n"
        f"  kubectl get nodes\n"
        f"  ferrolb lab status{name}\n"
        f"  ferrolb lab exec{name} client -- ping -c 3 10.99.0.11\n"
        f"  ferrolb lab fault{name} --list\n\n"
        + (f"`ferrolb lab down{name}` ends it." if is_detached else "Ctrl-C ends it.")
    )


def _stay(lab: Lab) -> None:
    """Wait until the lab ends; on Ctrl-C or SIGTERM, shut it down."""
    try:
        while not lab.wait(_POLL_S):
            pass
    except KeyboardInterrupt:
        click.echo("ending the lab")
        lab.down()
        return
    # ended by `ferrolb lab down`, or failed: `failure` says which
    if lab.folder.exists() and lab.failure:
        raise click.ClickException(lab.failure)


def _list_faults(name: str, output: str) -> None:
    from ferrolb.sandbox.lab import FAULT_KINDS, Lab, NoLabError, to_json

    try:
        active = Lab.attach(name).status().faults
    except NoLabError:
        active = ()
    words = [
        (f"{kind.name}:{kind.value}" if kind.value else kind.name, kind.says)
        for kind in FAULT_KINDS.values()
    ]
    if output != "text":
        kinds: list[Json] = [{"kind": word, "says": says} for word, says in words]
        print_object({"kinds": kinds, "active": [to_json(fault) for fault in active]}, output)
        return
    print_table([("KIND", "WHAT IT DOES"), *words])
    if active:
        click.echo()
        print_table([("IN FORCE", "ON"), *((fault.kind, fault.target) for fault in active)])


def _interrupt_on_sigterm() -> None:
    def interrupt(_number: int, _frame: object) -> None:
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, interrupt)


@contextlib.contextmanager
def _errors_reported() -> Iterator[None]:
    from ferrolb.sandbox.lab import LabError

    try:
        yield
    except LabError as error:
        raise click.ClickException(str(error)) from error
