"""Routers from the distribution, each as programs of the lab's host `router`."""

from __future__ import annotations

import shutil
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.demo.cluster import DemoError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ferrolb.sandbox.lab import Lab

HOST: Final = "router"
ADDRESS: Final = "10.99.0.2"
_NODES: Final = "10.99.0.0/24"
ASN: Final = 64513
NODES_ASN: Final = 64512
"""As in the manifest that names the router to the speakers."""

_DEADLINE_S: Final = 120.0
"""For each thing to happen; all take less than a second on an idle machine."""
_POLL_S: Final = 0.1
_RUN_S: Final = 30.0
"""For a command."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Router:
    """A router that speaks BGP and BFD with the nodes, and puts their routes into its kernel."""

    name: str
    programs: tuple[str, ...]
    """What the machine must have."""
    files: Mapping[str, str]
    """Its configuration; /run is the lab's own."""
    daemons: tuple[tuple[str, ...], ...]
    """Commands that return once a daemon runs."""
    sessions: tuple[str, ...]
    """The command that shows them."""

    def start(self, lab: Lab) -> None:
        """Start it, and wait until it answers.

        Raises:
            DemoError: it does not.
        """
        for path, text in self.files.items():
            run(lab, HOST, ["install", "-D", "/dev/stdin", path], stdin=text)
        # by ports too: else all connections of one client would take the same way
        run(lab, HOST, ["sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1"])
        for daemon in self.daemons:
            run(lab, HOST, daemon)
        await_true(f"{self.name} answers", lambda: not lab.exec(HOST, self.sessions).returncode)


def find_router(name: str = "") -> Router:
    """Return the first router that this machine has; `name` may ask for FRR or BIRD.

    Raises:
        DemoError: there is none.
    """
    for router in _ROUTERS:
        if name in ("", router.name) and all(
            shutil.which(program, path="/usr/lib/frr:/usr/sbin:/usr/bin")
            for program in router.programs
        ):
            return router
    raise DemoError("there is no router on this machine: apt-get install frr (or bird2)")


def await_true(
    what: str,
    is_so: Callable[[], bool],
    *,
    poll_s: float = _POLL_S,
    within_s: float = _DEADLINE_S,
) -> None:
    """Poll, as nothing signals when another program is ready.

    Raises:
        DemoError: it takes too long.
    """
    deadline = time.monotonic() + within_s
    while not is_so():
        if time.monotonic() > deadline:
            raise DemoError(f"not within {within_s:.0f} s: {what}")
        time.sleep(poll_s)


def run(
    lab: Lab, host: str, argv: Sequence[str], *, stdin: str = "", timeout_s: float = _RUN_S
) -> str:
    """Run a command on a host and return what it prints.

    Raises:
        DemoError: it failed.
    """
    done = lab.exec(host, argv, stdin=stdin, timeout_s=timeout_s)
    if done.returncode:
        raise DemoError(f"{' '.join(argv)} failed: {done.stderr.strip()}")
    return done.stdout


def _of_frr(daemon: str) -> tuple[str, ...]:
    """Return the command for a daemon of FRR.

    It wants its user to be in the group `frrvty`, and a lab may have no other user than root.
    FRR 10 keeps its output open, and the lab would wait for the end of that.
    """
    as_root = (
        "mount --bind /run/frr/group /etc/group; "
        f"log=/run/frr/{daemon}.log; "
        '"$0" "$@" >$log 2>&1 || { cat $log >&2; exit 1; }'
    )
    return (
        *("unshare", "--mount", "--", "sh", "-ec", as_root, f"/usr/lib/frr/{daemon}"),
        *("-d", "-u", "root", "-g", "root", "-P", "0", "-f", f"/run/frr/{daemon}.conf"),
    )


_ROUTERS: Final = (
    Router(
        name="FRR",
        programs=("zebra", "bfdd", "bgpd", "vtysh"),
        files={
            "/run/frr/group": "root:x:0:\nfrrvty:x:1:root\n",
            "/run/frr/zebra.conf": "",
            "/run/frr/bfdd.conf": """\
bfd
 profile fast
  receive-interval 50
  transmit-interval 50
""",
            "/run/frr/bgpd.conf": f"""\
router bgp {ASN}
 bgp router-id {ADDRESS}
 no bgp ebgp-requires-policy
 neighbor nodes peer-group
 neighbor nodes remote-as {NODES_ASN}
 neighbor nodes bfd
 neighbor nodes bfd profile fast
 bgp listen range {_NODES} peer-group nodes
""",
        },
        daemons=(_of_frr("zebra"), _of_frr("bfdd"), _of_frr("bgpd")),
        sessions=("vtysh", "-c", "show bgp summary"),
    ),
    Router(
        name="BIRD",
        programs=("bird", "birdc"),
        files={
            "/run/bird/bird.conf": f"""\
router id {ADDRESS};
protocol device {{}}
protocol kernel {{ merge paths on; ipv4 {{ import none; export all; }}; }}
protocol bfd {{ interface "*" {{ interval 50 ms; multiplier 3; }}; }}
protocol bgp nodes {{
 bfd on;
 error wait time 1, 1;
 local {ADDRESS} as {ASN};
 neighbor range {_NODES} as {NODES_ASN};
 ipv4 {{ import all; export none; }};
}}
"""
        },
        daemons=(("bird", "-c", "/run/bird/bird.conf"),),
        sessions=("birdc", "show", "protocols"),
    ),
)
"""GoBGP is none of them: it leaves the kernel's routes to others."""
