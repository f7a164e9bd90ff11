"""The unit that `ferrolb vip unit` prints, on a node whose first process is Debian's systemd."""

import os
import shlex
import signal
import sys
from pathlib import Path

import pytest
from tests.support.installers import run
from tests.support.repetitions import IS_LONG
from tests.support.vip_lab import FERROLB, NODES, PATIENCE_S, VIP, longest_gap, vip_lab

from ferrolb.sandbox.lab.nodes.cgroups import make_groups, remove_groups

pytestmark = pytest.mark.skipif(not IS_LONG, reason="`make test-long SUITE=vip` runs it")

LASTING = "[Unit]\nDefaultDependencies=no\n[Service]\n"
"""Like a container's scope, such a unit gets its signal only in the last step of a shutdown."""

JOURNAL = f"{LASTING}ExecStart=/lib/systemd/systemd-journald\nStandardOutput=null\n"
"""Debian's unit would confine it by mounts."""

SLOW_TO_STOP = "[Service]\nExecStart=sleep infinity\nExecStop=sleep 4\n"


@pytest.fixture
def group():
    groups = make_groups(f"ferrolb-systemd-{os.getpid()}")
    yield next(group for group in groups if "systemd" in group.parts)
    remove_groups(groups)


@pytest.fixture
def lab(group, tmp_path):
    with vip_lab(tmp_path) as up:
        yield up


def write_units(lab):
    folder = lab.folder
    key = folder / 'a "key" for 100%n of ${HOME}'
    key.symlink_to("vip.key")
    vip = run(
        *(*FERROLB, "vip", "unit", f"--program={Path(sys.executable).with_name('ferrolb')}"),
        *(f"--address={VIP}", *(f"--peer={ip}" for ip in NODES.values()), f"--key-file={key}"),
        *(f"--ca-file={folder}/ca.crt", f"--client-cert={folder}/client.pem"),
    )
    units = {
        "ferrolb-vip": vip,
        "rke2": SLOW_TO_STOP,
        "server": f"{LASTING}WorkingDirectory={folder}\nExecStart={shlex.join(lab.server_argv())}",
        "systemd-journald": JOURNAL,
    }
    (wanted := folder / "units/multi-user.target.wants").mkdir(parents=True)
    for name, text in units.items():
        (wanted.parent / f"{name}.service").write_text(text)
    for name in ("ferrolb-vip.service", "rke2.service", "systemd-journald.socket"):
        (wanted / name).symlink_to(f"../{name}")
    return wanted.parent


class BootedNode:
    def __init__(self, lab, name, group):
        self._program = lab.world.start(
            *("sh", "-ec", 'echo $$ > "$0/cgroup.procs"; exec "$@"', str(group)),
            *("ip", "netns", "exec", name, "unshare", "--mount", "--uts", "--ipc", "--cgroup"),
            *("--pid", "--fork", "--kill-child", "--mount-proc"),
            *(str(Path(__file__).with_name("boot_systemd.sh")), str(write_units(lab))),
            log=lab.folder / f"vip-boot-{name}.log",
        )

        def has_booted():
            assert self._program.poll() is None
            return (group / "system.slice/ferrolb-vip.service").exists()

        lab.wait("systemd starts the unit", has_booted)
        self._pid = self._program.pid
        for _ in ("nsenter", "unshare"):
            self._pid = int(Path(f"/proc/{self._pid}/task/{self._pid}/children").read_text())

    def run(self, command):
        return run("nsenter", f"--target={self._pid}", "--all", "sh", "-c", command)

    def power_off(self):
        os.kill(self._pid, signal.SIGRTMIN + 4)  # see systemd(1)
        self._program.wait(PATIENCE_S)


@pytest.mark.alone
def test_a_late_network_a_restart_and_a_shutdown_in_which_the_server_ends_last(lab, group):
    lab.world.run("ip", "-4", "address", "flush", "dev", "eth0", at="n1")
    node = BootedNode(lab, "n1", group)
    lab.wait("it waits", lambda: "waiting for a route" in node.run("journalctl -u ferrolb-vip; :"))
    lab.world.run("ip", "address", "add", f"{NODES['n1']}/24", "dev", "eth0", at="n1")
    lab.wait("n1 has it", lambda: lab.holders() == ["n1"])

    lab.start_etcd()
    node.run("systemctl start server")
    lab.wait_ready("n1")
    for other in ("n2", "n3"):
        lab.start_server(other)
        lab.start_vip(other, addresses=[VIP])
        lab.wait_ready("n1", other)
    gaps = []
    with longest_gap(lab, gaps):
        node.run("systemctl restart ferrolb-vip")
        lab.wait_ready(*NODES)
    for other in ("n2", "n3"):
        assert f'"{VIP}"' not in (lab.folder / f"vip-{other}.log").read_text()

    with longest_gap(lab, gaps) as owner:
        assert owner == "n1"
        node.power_off()  # its network stays up, so the others see no death
    sys.stdout.write(f"longest gaps of restart and shutdown, in seconds: {gaps}\n")
    assert max(gaps) <= 3
    assert lab.holders() in (["n2"], ["n3"])
