"""Debian 13's packages, downloaded by this machine's apt, whatever the machine's own release.

apt gets folders and sources of its own: nothing of the machine's package system is changed, no
right is needed, and packages of another architecture can be had. Proxies and logins still apply.
"""

import os
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from image_mirrors import MIRROR, SECURITY_MIRROR, main_mirrors, security_mirrors
from image_tools import ImageError, run

_RELEASE: Final = "trixie"
_KEYRING: Final = "/usr/share/keyrings/debian-archive-keyring.gpg"

_SETTINGS: Final = {
    "APT::Sandbox::User": "",
    "Acquire::Languages": "none",
    "Acquire::Retries": "2",
    "Acquire::IndexTargets::deb::DEP-11::DefaultEnabled": "false",
    "APT::Update::Error-Mode": "any",
    # Sources are updated one by one.
    "APT::Get::List-Cleanup": "false",
    # The machine's own settings must neither choose versions nor turn off signatures.
    "APT::Default-Release": "",
    "APT::Get::AllowUnauthenticated": "false",
    "Acquire::AllowInsecureRepositories": "false",
    "Acquire::AllowDowngradeToInsecureRepositories": "false",
}


def fetch_packages(names: Sequence[str], architecture: str, *, cache: Path) -> list[Path]:
    """Bring the newest version of each package into `cache`, and return the files."""
    apt = _Apt(cache / "apt", architecture)
    apt.add_source(_RELEASE, main_mirrors(), variable=MIRROR)
    if mirrors := security_mirrors():
        apt.add_source(f"{_RELEASE}-security", mirrors, variable=SECURITY_MIRROR)
    else:
        sys.stderr.write("warning: this image lacks Debian's security updates\n")
    return apt.download(names, cache / "packages")


class _Apt:
    """An apt that keeps its state in a folder, and starts without sources."""

    def __init__(self, state: Path, architecture: str) -> None:
        for folder in ("lists/partial", "archives/partial", "empty"):
            (state / folder).mkdir(parents=True, exist_ok=True)
        (state / "status").touch()
        self._state = state
        self._sources: list[str] = []
        self._settings = {
            **_SETTINGS,
            "APT::Architecture": architecture,
            "APT::Architectures": architecture,
            "Dir::Cache": state,
            "Dir::Cache::pkgcache": state / "pkgcache.bin",
            "Dir::Cache::srcpkgcache": "",
            "Dir::State": state,
            "Dir::State::lists": state / "lists",
            "Dir::State::status": state / "status",
            "Dir::Etc::SourceList": state / "sources.list",
            "Dir::Etc::SourceParts": state / "empty",
            "Dir::Etc::Preferences": state / "empty" / "preferences",
            "Dir::Etc::PreferencesParts": state / "empty",
        }

    def add_source(self, suite: str, mirrors: Sequence[str], *, variable: str) -> None:
        """Use the first mirror that has `suite` with a valid signature."""
        keyring = _keyring()
        failures: list[ImageError] = []
        for mirror in mirrors:
            source = f"deb [signed-by={keyring} target=Packages] {mirror} {suite} main\n"
            self._write_sources([source])
            try:
                self._run("-o", "pkgCacheFile::Generate=false", "update")
            except ImageError as error:
                failures.append(error)
                continue
            self._sources.append(source)
            without_login = re.sub(r"//[^/]*@", "//", mirror)
            sys.stderr.write(f"Debian {suite} from {without_login}\n")
            return
        reason = failures[0] if failures else "this machine knows no mirror of Debian"
        raise ImageError(f"{reason}; {variable}=URL names a mirror that has {suite}")

    def download(self, names: Sequence[str], folder: Path) -> list[Path]:
        """Make `folder` hold these packages and no others, and return its files."""
        self._write_sources(self._sources)
        # apt does not list a file that is in its working folder already.
        listed = self._run("--print-uris", "download", *names, folder=self._state / "empty")
        files = sorted(folder / line.split()[1] for line in listed.splitlines())
        folder.mkdir(exist_ok=True)
        self._run("download", *names, folder=folder)
        for older in set(folder.iterdir()).difference(files):
            older.unlink()
        return files

    def _write_sources(self, sources: Sequence[str]) -> None:
        (self._state / "sources.list").write_text("".join(sources), encoding="utf-8")

    def _run(self, *arguments: str, folder: Path | None = None) -> str:
        options = [f"--option={name}={value}" for name, value in self._settings.items()]
        return run("apt-get", "-qq", *options, *arguments, folder=folder).decode()


def _keyring() -> Path:
    keyring = Path(os.environ.get("DEBIAN_KEYRING") or _KEYRING).absolute()
    if not keyring.is_file():
        raise ImageError(
            f"{keyring} is missing: install debian-archive-keyring, or set DEBIAN_KEYRING=FILE"
        )
    return keyring
