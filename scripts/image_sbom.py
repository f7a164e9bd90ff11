"""What is in an image, as a CycloneDX document: for scanners, and for audits."""

import json
import re
from collections.abc import Iterator
from email.message import Message
from email.parser import HeaderParser
from importlib.metadata import distributions
from pathlib import Path
from urllib.parse import quote


def bill_of_materials(root: Path, libraries: Path, *, version: str) -> str:
    """List the Debian packages below `root` and the Python libraries in `libraries`.

    It names no time and no random number, so the same image has the same list.
    """
    release = dict(
        line.replace('"', "").split("=", 1)
        for line in (root / "usr/lib/os-release").read_text(encoding="utf-8").splitlines()
    )
    system = {"type": "operating-system", "name": release["ID"], "version": release["VERSION_ID"]}
    ferrolb = {
        "type": "application",
        "name": "ferrolb",
        "version": version,
        "licenses": [{"license": {"id": "Apache-2.0"}}],
    }
    parts = [*_debian(root, release), *_python(libraries)]
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {"bom-ref": "ferrolb", **ferrolb}},
        "components": [{"bom-ref": "system", **system}, *parts],
        "dependencies": [{"ref": "ferrolb", "dependsOn": [str(part["bom-ref"]) for part in parts]}],
    }
    return json.dumps(document, indent=1) + "\n"


def _debian(root: Path, release: dict[str, str]) -> Iterator[dict[str, object]]:
    for listed in sorted((root / "var/lib/dpkg/status.d").iterdir()):
        control = HeaderParser().parsestr(listed.read_text(encoding="utf-8"))
        name, version = control["Package"], control["Version"]
        distribution = f"{release['ID']}-{release['VERSION_ID']}"
        place = f"pkg:deb/{release['ID']}/{name}@{quote(version, safe='')}"
        source, source_version = _source_of(control)
        upstream = quote(f"{source}@{source_version}", safe="")  # as Syft writes it for Grype
        purl = f"{place}?arch={control['Architecture']}&distro={distribution}&upstream={upstream}"
        yield {**_library(name, version, purl), "properties": _for_trivy(source, source_version)}


def _source_of(control: Message) -> tuple[str, str]:
    """Return name and version of the source package, under which Debian files its advisories.

    The field is `NAME (VERSION)`, without what equals the binary package's (Debian Policy 5.6.1).
    """
    name, _, version = control.get("Source", control["Package"]).partition(" ")
    return name, version.strip("()") or control["Version"]


def _for_trivy(source: str, version: str) -> list[dict[str, str]]:
    [(epoch, upstream, revision)] = re.findall(r"^(?:(\d+):)?(.+?)(?:-([^-]+))?$", version)
    fields = {"SrcName": source, "SrcEpoch": epoch, "SrcVersion": upstream, "SrcRelease": revision}
    return [
        {"name": f"aquasecurity:trivy:{name}", "value": value}
        for name, value in fields.items()
        if value
    ]


def _python(libraries: Path) -> Iterator[dict[str, object]]:
    found = {
        each.name.lower().replace("_", "-"): each for each in distributions(path=[str(libraries)])
    }
    for name, each in sorted(found.items()):
        yield _library(name, each.version, f"pkg:pypi/{name}@{each.version}")


def _library(name: str, version: str, purl: str) -> dict[str, object]:
    return {"bom-ref": purl, "type": "library", "name": name, "version": version, "purl": purl}
