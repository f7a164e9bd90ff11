"""Routers of others in a network of namespaces, with a node of ours beside them.

A router listens, as all do that serve MetalLB, and dials as well where it is configured to. It
has 10.99.0.2 and fd00:99::2, the node 10.99.0.3 and fd00:99::3.
"""

import json
import os
import shutil
import sys
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, ClassVar, Final

from tests.support.netns import PrivateWorld, new_world

_SPEAKER: Final = Path(__file__).parent / "bgp_speaker.py"
DEADLINE_S: Final = 30.0
"""For anything to happen; a route needs milliseconds."""

ROUTER, ROUTER6 = "10.99.0.2", "fd00:99::2"
NODE, NODE6 = "10.99.0.3", "fd00:99::3"


class Router(ABC):
    """A router's program in the namespace `router`."""

    program: ClassVar[str]
    package: ClassVar[str]

    def __init__(self, world: PrivateWorld, folder: Path) -> None:
        self._world = world
        self._folder = folder
        self.log = folder / "log"

    @classmethod
    def is_missing(cls) -> bool:
        """Return whether the machine lacks it."""
        return shutil.which(cls.program, path="/usr/lib/frr:/usr/sbin:/usr/bin") is None

    @abstractmethod
    def start(self, *, password: str = "", dials: bool = False, is_near: bool = False) -> None:
        """Start it, for one neighbour on each address of the node.

        If `is_near`, it drops what does not come from its own wire (RFC 5082).
        """

    @abstractmethod
    def routes(self, version: int) -> dict[str, str]:
        """Return what it has learned: prefixes, each with all that the router says of it."""

    def wait_for(self, version: int, *prefixes: str, words: str = "") -> None:
        """Wait until it knows exactly these prefixes."""
        found: dict[str, str] = {}
        deadline = time.monotonic() + DEADLINE_S
        while time.monotonic() < deadline:
            found = self.routes(version)
            if sorted(found) == sorted(prefixes) and all(words in one for one in found.values()):
                return
            time.sleep(0.25)  # each look starts a program
        log = self.log.read_text(encoding="utf-8") if self.log.exists() else ""
        raise AssertionError(f"{type(self).__name__} knows {found}, not {prefixes}\n{log}")

    def _run(self, *argv: str) -> str:
        return self._world.run(*argv, at="router")

    def _launch(self, *argv: str, until: Callable[[], object]) -> None:
        program = self._world.start(*argv, at="router", log=self.log)
        deadline = time.monotonic() + DEADLINE_S
        while True:
            try:
                until()
            except AssertionError:
                if program.poll() is not None or time.monotonic() > deadline:
                    raise
                time.sleep(0.05)
            else:
                return


class Frr(Router):
    """FRR's bgpd, without its daemon for the kernel's routes."""

    program, package = "bgpd", "frr"

    def start(self, *, password: str = "", dials: bool = False, is_near: bool = False) -> None:
        lines = [
            "frr defaults datacenter",
            "router bgp 64512",
            " bgp router-id 10.99.0.2",
            " no bgp ebgp-requires-policy",
            " no bgp default ipv4-unicast",
        ]
        for node in (NODE, NODE6):
            lines += [f" neighbor {node} remote-as 64513", f" neighbor {node} timers connect 1"]
            lines += [] if dials else [f" neighbor {node} passive"]
            lines += [f" neighbor {node} password {password}"] if password else []
            lines += [f" neighbor {node} ttl-security hops 1"] if is_near else []
        for family in ("ipv4", "ipv6"):
            lines += [f" address-family {family} unicast"]
            lines += [f"  neighbor {node} activate" for node in (NODE, NODE6)]
            lines += [" exit-address-family"]
        config = self._folder / "frr.conf"
        config.write_text("\n".join([*lines, ""]), encoding="utf-8")
        (self._folder / "vtysh.conf").write_text("no service integrated-vtysh-config\n")
        # Without zebra, FRR 10 knows no IPv6 address of its own, and refuses IPv6 on IPv4 sessions.
        newer = ["-x"] if "--v6-with-v4" in self._run("/usr/lib/frr/bgpd", "--help") else []
        self._launch(
            "/usr/lib/frr/bgpd", "--no_zebra", "--no_kernel", "--skip_runas", "-P", "0", *newer,
            "-f", str(config), "-i", str(self._folder / "pid"), "--vty_socket", str(self._folder),
            "--log", f"file:{self.log}",
            until=lambda: self.ask("show bgp summary json"),
        )  # fmt: skip

    def ask(self, command: str) -> Any:
        """Return the answer to a `show … json`."""
        folder = str(self._folder)
        out = self._run("vtysh", "--vty_socket", folder, "--config_dir", folder, "-c", command)
        return json.loads(out)

    def routes(self, version: int) -> dict[str, str]:
        command = f"show bgp ipv{version} unicast"
        table = self.ask(f"{command} json")["routes"]
        return {prefix: json.dumps(self.ask(f"{command} {prefix} json")) for prefix in table}


class Bird(Router):
    """BIRD 2."""

    program, package = "bird", "bird2"

    def start(self, *, password: str = "", dials: bool = False, is_near: bool = False) -> None:
        lines = ["router id 10.99.0.2;", "protocol device {}"]
        for version, own, node in ((4, ROUTER, NODE), (6, ROUTER6, NODE6)):
            more = f'password "{password}";' if password else ""
            more += " ttl security on;" if is_near else ""
            lines += [
                f"protocol bgp node{version} {{ local {own} as 64512; neighbor {node} as 64513;",
                f" passive {'no' if dials else 'yes'}; connect delay time 1; {more}",
                " ipv4 { import all; export none; extended next hop yes; };",
                " ipv6 { import all; export none; }; }",
            ]
        config = self._folder / "bird.conf"
        config.write_text("\n".join(lines), encoding="utf-8")
        self._launch(
            "bird", "-f", "-c", str(config), "-s", self._control, "-P", str(self._folder / "pid"),
            until=lambda: self._run("birdc", "-s", self._control, "show", "status"),
        )  # fmt: skip

    @property
    def _control(self) -> str:
        return str(self._folder / "bird.ctl")

    def routes(self, version: int) -> dict[str, str]:
        table = f"master{version}"
        out = self._run("birdc", "-s", self._control, "show", "route", "table", table, "all")
        found: dict[str, str] = {}
        prefix = ""
        for line in out.splitlines():
            if "/" in line and not line.startswith(("\t", " ", "Table")):
                prefix = line.split()[0]
            if prefix:
                found[prefix] = found.get(prefix, "") + line + "\n"
        return found


class Gobgp(Router):
    """GoBGP."""

    program, package = "gobgpd", "gobgpd"

    def start(self, *, password: str = "", dials: bool = False, is_near: bool = False) -> None:
        lines = ["[global.config]", "as = 64512", 'router-id = "10.99.0.2"']
        for node in (NODE, NODE6):
            lines += ["[[neighbors]]", "[neighbors.config]", f'neighbor-address = "{node}"']
            lines += ["peer-as = 64513", f'auth-password = "{password}"' if password else ""]
            lines += ["[neighbors.transport.config]", f"passive-mode = {str(not dials).lower()}"]
            lines += ["[neighbors.timers.config]", "connect-retry = 1"]
            lines += ["[neighbors.graceful-restart.config]", "enabled = true"]
            if is_near:
                lines += ["[neighbors.ttl-security.config]", "enabled = true", "ttl-min = 255"]
            for family in ("ipv4", "ipv6"):
                lines += ["[[neighbors.afi-safis]]", "[neighbors.afi-safis.config]"]
                lines += [f'afi-safi-name = "{family}-unicast"']
                lines += ["[neighbors.afi-safis.mp-graceful-restart.config]", "enabled = true"]
        config = self._folder / "gobgp.toml"
        config.write_text("\n".join(lines), encoding="utf-8")
        self._launch(
            "gobgpd", "-f", str(config), "--api-hosts", self._api, until=lambda: self.routes(4)
        )

    @property
    def _api(self) -> str:
        return f"unix://{self._folder}/api"

    def routes(self, version: int) -> dict[str, str]:
        rib = ("global", "rib", "-a", f"ipv{version}", "-j")
        out = self._run("gobgp", "--target", self._api, *rib)
        return {prefix: json.dumps(paths) for prefix, paths in json.loads(out).items()}


class Openbgpd(Router):
    """OpenBGPD, which only listens here, and takes no IPv6 next hop for IPv4 routes."""

    program, package = "bgpctl", "openbgpd"

    @classmethod
    def is_missing(cls) -> bool:
        return super().is_missing() or os.getuid() != 0  # it changes to a user of its own

    def start(self, **_: object) -> None:
        lines = ["AS 64512", "router-id 10.99.0.2", "fib-update no"]
        for node in (NODE, NODE6):
            lines += [f"neighbor {node} {{", "remote-as 64513", "passive"]
            lines += ["announce IPv4 unicast", "announce IPv6 unicast", "}"]
        config = self._folder / "bgpd.conf"
        config.write_text("\n".join([*lines, "allow from any", ""]), encoding="utf-8")
        self._run("mkdir", "-p", "/run/openbgpd")
        self._launch("/usr/sbin/bgpd", "-d", "-f", str(config), until=lambda: self.routes(4))

    def routes(self, version: int) -> dict[str, str]:
        family = "inet" if version == 4 else "inet6"
        table = json.loads(self._run("bgpctl", "-j", "show", "rib", "detail", family))
        return {path["prefix"]: json.dumps(path) for path in table.get("rib", ())}


ROUTERS: Final = (Frr, Bird, Gobgp)


class Node:
    """Our sessions, as a program in the world's own namespace."""

    def __init__(
        self, world: PrivateWorld, log: Path, *sessions: dict[str, Any], listen_port: int = 0
    ) -> None:
        self._world = world
        self.log = log
        arguments = (json.dumps(sessions), str(listen_port))
        self._program = world.start(sys.executable, str(_SPEAKER), *arguments, log=log)

    def say(self, command: str) -> None:
        """Send a command to all sessions."""
        assert self._program.stdin is not None
        self._program.stdin.write(command + "\n")
        self._program.stdin.flush()

    def kill(self) -> None:
        """End the program as a crash does."""
        self._world.kill(self._program)

    def hear(self, event: str) -> dict[str, Any]:
        """Return the next event of that name; the ones before are passed over."""
        assert self._program.stdout is not None
        while line := self._program.stdout.readline():
            found: dict[str, Any] = json.loads(line)
            if found["event"] == event:
                return found
        raise AssertionError(self.log.read_text(encoding="utf-8"))

    def hear_all(self) -> list[dict[str, Any]]:
        """Return all further events until the program ends."""
        assert self._program.stdout is not None
        return [json.loads(line) for line in self._program.stdout]


@contextmanager
def new_network() -> Iterator[PrivateWorld]:
    """Make a node and a router on one wire."""
    with new_world() as world:
        world.run("ip", "netns", "add", "router")
        world.run("ip", "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", "router")
        for at, four, six in (("", NODE, NODE6), ("router", ROUTER, ROUTER6)):
            world.run("ip", "address", "add", f"{four}/24", "dev", "eth0", at=at)
            world.run("ip", "address", "add", f"{six}/64", "dev", "eth0", "nodad", at=at)
            world.run("ip", "link", "set", "lo", "up", at=at)
            world.run("ip", "link", "set", "eth0", "up", at=at)
        yield world
