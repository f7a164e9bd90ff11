"""A newcomer's machine: a minimal Debian 13 with `make`, Python 3.14 and a clone, in a folder."""

import os
import shutil
import ssl
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

REPOSITORY = Path(__file__).parents[2]
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

_CLONE = "root/ferrolb"
AUTHORITIES = "/etc/host-authorities.pem"
_PROXIES = ("http_proxy", "https_proxy", "no_proxy", "GOPROXY")
_TRUST = ("SSL_CERT_FILE", "MAMBA_SSL_VERIFY")
"""They name the file of authorities, for Go and for micromamba."""

_ENTER = """
set -e
mount --bind "$0" "$0"
cd "$0"
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
pivot_root . mnt
umount --lazy /mnt
cd "/$1"
bash -c "$2"
exit
"""
"""Unlike chroot, pivot_root leaves the right to make namespaces, which a lab needs.

`exit` keeps this shell as process 1. In that place, `make` would spin for ever after a SIGTERM.
"""


def bootstrap(root: Path, mirror: str) -> None:
    """Install the system. It reaches package servers in the same way as this machine."""
    debootstrap = ["debootstrap", "--variant=minbase", "--include=make", "trixie", root, mirror]
    subprocess.run(["unshare", "--mount", *debootstrap], check=True, stdout=subprocess.DEVNULL)
    shutil.copyfile("/etc/hosts", root / "etc/hosts")
    authorities = ssl.get_default_verify_paths().cafile or "/etc/ssl/certs/ca-certificates.crt"
    shutil.copyfile(authorities, f"{root}{AUTHORITIES}")
    settings = ["[global]", f"cert = {AUTHORITIES}"]
    if index := _pip_index():
        settings.append(f"index-url = {index}")
    (root / "etc/pip.conf").write_text("\n".join(settings))


def add_python(root: Path) -> None:
    """Install the Python that FerroLB needs, which Debian 13 lacks."""
    version = (REPOSITORY / ".python-version").read_text().strip()
    place = [f"--prefix={root}/opt/python", "--relocate-prefix=/opt/python", "--always-copy"]
    packages = ["--channel=conda-forge", f"python={version}"]
    subprocess.run(["micromamba", "create", "--quiet", "--yes", *place, *packages], check=True)
    (root / f"usr/local/bin/python{version}").symlink_to(f"/opt/python/bin/python{version}")


def _pip_index() -> str:
    command = [sys.executable, "-m", "pip", "config", "get", "global.index-url"]
    configured = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    return os.environ.get("PIP_INDEX_URL", configured.strip())


def clone_into(folder: Path) -> None:
    """Copy the working tree, as a clone with umask 027 would have it."""
    folder.mkdir()
    files = "git ls-files -z --cached --others --exclude-standard"
    copy = f'{files} | tar --create --null --files-from=- --mode=o-rwx | tar --extract -C "$0"'
    subprocess.run(["bash", "-o", "pipefail", "-c", copy, folder], cwd=REPOSITORY, check=True)


@dataclass(frozen=True)
class Workstation:
    root: Path

    @property
    def clone(self) -> Path:
        return self.root / _CLONE

    def type(self, command: str) -> str:
        """Run a command as root in the clone, and return all its output. It must succeed."""
        proxies = {name: os.environ[name] for name in _PROXIES if name in os.environ}
        trust = dict.fromkeys(_TRUST, AUTHORITIES)
        unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
        sys.stdout.write(f"$ {command}\n")
        lines = []
        with subprocess.Popen(
            [*unshare, "bash", "-c", _ENTER, self.root, _CLONE, command],
            env={"PATH": _PATH, "HOME": "/root", "LANG": "C.UTF-8", **proxies, **trust},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as shell:
            for line in shell.stdout:
                sys.stdout.write(line)
                lines.append(line)
        assert shell.returncode == 0, command
        return "".join(lines)
