"""The manual's commands, run as a user pastes them."""

import os
import re
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import yaml
from tests.support.cluster import Kubectl
from tests.support.examples import blocks
from tests.support.installers import CHART, ROOT, helm_path, run, write_chart

from ferrolb.sandbox.demo.routers import find_router
from ferrolb.sandbox.lab import Lab

REPOSITORY: Final = "registry.example/net/ferrolb"
ROUTERS: Final = "docs/recipes/bgp.md"
_ROUTER_FILES: Final = {"FRR": "/run/frr/bgpd.conf", "BIRD": "/run/bird/bird.conf"}


def documented(page: str, heading: str) -> list[str]:
    """Return the commands below a heading of a page in `docs/`."""
    section = (ROOT / "docs" / page).read_text().split(f"# {heading}\n")[1].partition("\n## ")[0]
    return re.findall(r"^\$ (.+)", section.replace("\\\n", ""), re.MULTILINE)


def code_in_row(page: str, row: str, beginning: str = "kubectl |helm ") -> str:
    """Return the first code with this beginning in the table row whose first cell is `row`."""
    cells = (ROOT / "docs" / page).read_text().split(f"\n| {row} |")[1].partition("\n")[0]
    return next(code for code in cells.split("`")[1::2] if re.match(beginning, code))


def start_router(name: str, lab: Lab, further_lines: str = "") -> None:
    """Start FRR or BIRD with the manual's configuration."""
    (text,) = (one.text for one in blocks(ROUTERS) if one.heading == name)
    router = find_router(name)
    replace(router, files={**router.files, _ROUTER_FILES[name]: text + further_lines}).start(lab)


class Terminal:
    """A shell in a checkout in which `make image` has run."""

    def __init__(
        self, cluster: Kubectl, folder: Path, *, helm: int = 4, dist: Path | None = None
    ) -> None:
        """Without `dist`, the committed manifest and chart stand in for those of a build."""
        self.folder = folder
        self.helm = helm
        self._environment = cluster.environment | {"PATH": f"{folder}/bin:{os.environ['PATH']}"}
        links = {
            "bin/helm": helm_path(helm),
            "deploy": ROOT / "deploy",
            "dist/ferrolb.yaml": (dist or ROOT / "deploy") / "ferrolb.yaml",
            "dist/ferrolb-chart": dist / "ferrolb-chart" if dist else CHART,
        }
        for name, target in links.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).symlink_to(target)

    def paste(self, *commands: str, ok: bool = True, **variables: str) -> str:
        """Return what the commands print; with `ok=False` one must fail, and its error counts."""
        script = "\n".join((f"cd {self.folder}", *commands))
        if self.helm == 3:
            script = script.replace("--server-side=false", "")
        return run("bash", "-eo", "pipefail", "-c", script, ok=ok, **self._environment, **variables)


class Administrator(Terminal):
    """Installs the build `first`, and upgrades to `next`. A `way` names a row of the tables."""

    def __init__(self, cluster: Kubectl, folder: Path) -> None:
        self._dist = folder / "built"
        super().__init__(cluster, folder / "checkout", dist=self._dist)
        (self.folder / "ferrolb").symlink_to(ROOT)
        self._values: dict[str, Any] = {}
        self.add_values("install.md")
        self._build("first")

    def add_values(self, page: str) -> None:
        """Add a page's first YAML block to `values.yaml`."""
        text = next(one.text for one in blocks(f"docs/{page}") if one.language == "yaml")
        self._save_values(text)

    def install(self, way: str, *, is_waiting: bool = True) -> None:
        """Install by the README's manifest or with Helm; without nodes, Helm must not wait."""
        if way == "Helm":
            commands = documented("install.md", "Helm")
        else:
            commands = [one for one in documented("../README.md", "FerroLB") if "kubectl" in one]
        self.paste(*(one if is_waiting else one.replace(" --wait", "") for one in commands))

    def change_setting(self, way: str) -> None:
        if way == "Helm":
            self._save_values(code_in_row("install.md", way, "speaker:"))
        self.paste(code_in_row("install.md", way))

    def upgrade(self, way: str) -> None:
        self._build("next")
        self.paste(code_in_row("upgrade.md", way))

    def _save_values(self, text: str) -> None:
        for key, value in yaml.safe_load(text).items():
            self._values.setdefault(key, {}).update(value)
        (self.folder / "values.yaml").write_text(yaml.safe_dump(self._values))

    def _build(self, tag: str) -> None:
        """Write what `make image push` would, and the manual's kustomization for that tag."""
        write_chart(self._dist / "ferrolb-chart", "1.2.3", f"localhost/ferrolb:{tag}", "ferrolb")
        manifest = (ROOT / "deploy/ferrolb.yaml").read_text()
        pushed = re.sub(r"localhost/ferrolb:\S+", f"{REPOSITORY}:{tag}", manifest)
        (self.folder / "dist/ferrolb-pushed.yaml").write_text(pushed)
        (text,) = (one.text for one in blocks("docs/install.md") if one.heading == "Kustomize")
        text = re.sub(r"(?m)^# ", "", text)  # this reader wants the optional patch
        (self.folder / "kustomization.yaml").write_text(text.replace("TAG", tag))
