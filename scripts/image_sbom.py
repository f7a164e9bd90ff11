"""What is in an image, as a CycloneDX document: for scanners, and for audits."""

import json
import re
from collections.abc import Iterator
from email.message import Message
from email.parser import HeaderParser
from pathlib import Path
from urllib.parse import quote

from image_conda import Pin
from image_wheels import Component, component, wheel_components


def bill_of_materials(root: Path, libraries: Path, *, python: Pin, version: str) -> str:
    """List Debian's packages below `root`, Python, the wheels in `libraries`, and their content.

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
    wheels = list(wheel_components(libraries))
    parts = [*_debian(root, release), _python(python), *(wheel for wheel, _ in wheels)]
    inside = {part["bom-ref"]: part for _, linked in wheels for part in linked}
    dependencies = {"ferrolb": parts} | {wheel["bom-ref"]: linked for wheel, linked in wheels}
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {"bom-ref": "ferrolb", **ferrolb}},
        "components": [{"bom-ref": "system", **system}, *parts, *inside.values()],
        "dependencies": [
            {"ref": ref, "dependsOn": sorted({part["bom-ref"] for part in needed})}
            for ref, needed in dependencies.items()
            if needed
        ],
    }
    return json.dumps(document, indent=1) + "\n"


def _python(pin: Pin) -> Component:
    """Return Python's entry. Scanners find its advisories by the CPE."""
    where = f"build={pin.build}&channel=conda-forge&subdir={pin.subdir}&type=conda"
    return component("python", pin.version, f"pkg:conda/python@{pin.version}?{where}") | {
        "type": "application",
        "cpe": f"cpe:2.3:a:python:python:{pin.version}:*:*:*:*:*:*:*",
        "hashes": [{"alg": "SHA-256", "content": pin.sha256}],
        "licenses": [{"expression": "Python-2.0"}],
    }


def _debian(root: Path, release: dict[str, str]) -> Iterator[Component]:
    for listed in sorted((root / "var/lib/dpkg/status.d").iterdir()):
        if listed.suffix == ".md5sums":
            continue
        control = HeaderParser().parsestr(listed.read_text(encoding="utf-8"))
        name, version = control["Package"], control["Version"]
        distribution = f"{release['ID']}-{release['VERSION_ID']}"
        place = f"pkg:deb/{release['ID']}/{name}@{quote(version, safe='')}"
        source, source_version = _source_of(control)
        upstream = quote(f"{source}@{source_version}", safe="")  # as Syft writes it for Grype
        purl = f"{place}?arch={control['Architecture']}&distro={distribution}&upstream={upstream}"
        yield component(name, version, purl) | {
            "licenses": _licences_of(name, root),
            "properties": _for_trivy(source, source_version),
        }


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


def _licences_of(package: str, root: Path) -> list[Component]:
    """Return the licences of the files of a package's source, as its copyright file names them."""
    path = f"usr/share/doc/{package}/copyright"
    text = (root / path).read_text(encoding="utf-8")
    names = {f"see /{path}"}
    if text.startswith("Format:"):  # Debian's machine-readable form
        names = set(re.findall(r"^License: *(\S.*?) *$", text, re.MULTILINE))
    return [{"license": {"name": name}} for name in sorted(names)]
