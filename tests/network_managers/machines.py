"""Hosts of a lab that can run Debian's network daemons, which are unpacked and not installed.

Each has its own /etc, /run, /var, /dev, host name and system bus. All of it ends with the lab.
"""

import subprocess
from pathlib import Path
from typing import Final

from tests.support.cluster import wait_until
from tests.support.installers import ROOT

from ferrolb.sandbox import START_S

_PACKAGES: Final = (
    *("systemd", "network-manager", "firewalld"),
    *("dbus-daemon", "dbus-system-bus-common", "dnsmasq-base"),
)
_HARMLESS: Final = ("setpriv", "--bounding-set=-sys_module,-sys_time,-sys_boot,-mknod")
"""No namespace confines what these capabilities allow."""


def unpacked() -> Path:
    """Return the folder with the packages; the first call fetches them."""
    folder = ROOT / "build/network-managers"
    if not folder.exists() or folder.stat().st_mtime < Path(__file__).stat().st_mtime:
        new = folder.with_suffix(".new")
        script = ROOT / "scripts/unpack_packages.sh"
        subprocess.run([script, "--upgrades", new, *_PACKAGES], check=True)
        subprocess.run(["rm", "-rf", folder], check=True)
        new.rename(folder)
    return folder


class Programs:
    """Programs in the background of a lab. Their logs are in the lab's folder."""

    def __init__(self, lab):
        self.lab, self._started = lab, []

    def start(self, name, host, *argv):
        """Start a program; its input and output are pipes."""
        with (self.lab.folder / f"{name}-{host}.log").open("a") as log:
            pipe = subprocess.PIPE
            inside = self.lab.enter_argv(host, argv)
            program = subprocess.Popen(inside, stdin=pipe, stdout=pipe, stderr=log, text=True)
        self._started.append(program)
        return program

    def start_daemon(self, name, host, *argv):
        """Start a program; return a function that sends it a signal, and waits for its end."""
        program = self.start(name, host, "sh", "-c", 'echo $$; exec "$@" >&2', "sh", *argv)
        pid = int(program.stdout.readline())

        def stop(signal="TERM"):
            self.lab.exec(host, ["sh", "-c", f"kill -{signal} {pid}"])
            program.wait(START_S)

        return stop

    def close(self):
        """Wait for the programs, after the lab's end."""
        for program in self._started:
            with program:
                program.wait(START_S)


class Machine:
    """One host. Its commands see the packages as if they were installed."""

    def __init__(self, programs, name):
        self.name, self._programs, self._daemons = name, programs, {}
        script = str(Path(__file__).with_name("machine.sh"))
        bus = programs.start("bus", name, "unshare", "--mount", "--uts", script, str(unpacked()))
        pid = bus.stdout.readline().strip()
        assert pid, programs.lab.log(f"bus-{name}")
        path = "PATH=/usr/sbin:/usr/bin"
        self._enter = (
            "nsenter",
            f"--target={pid}",
            "--mount",
            "--uts",
            *_HARMLESS,
            "env",
            "-i",
            path,
        )
        self.wait("test -S /run/dbus/system_bus_socket")

    def run(self, script, stdin=""):
        """Run shell commands that must succeed, and return their output."""
        done = self._exec(script, stdin)
        assert done.returncode == 0, f"{self.name}: {script}: {done.stderr or done.stdout}"
        return done.stdout

    def wait(self, script):
        """Repeat shell commands until they succeed."""
        what = f"{self.name}: {script}"
        wait_until(what, lambda: self._exec(script).returncode == 0)

    def write(self, path, text):
        self.run(f"umask 022; cat > {path}", text)

    def start(self, *argv):
        name = Path(argv[0]).name
        self._daemons[argv[0]] = self._programs.start_daemon(name, self.name, *self._enter, *argv)

    def stop(self, program):
        self._daemons.pop(program)()

    def _exec(self, script, stdin=""):
        argv = [*self._enter, "sh", "-ec", script]
        return self._programs.lab.exec(self.name, argv, stdin=stdin, timeout_s=START_S)
