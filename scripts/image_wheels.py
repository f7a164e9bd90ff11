"""The Python libraries of an image, and the libraries that are compiled into their wheels."""

import json
import re
from collections.abc import Iterator
from importlib.metadata import Distribution, PathDistribution
from pathlib import Path
from typing import Any, Final, NamedTuple

from image_tools import ImageError

type Component = dict[str, Any]
"""An entry of a CycloneDX document."""


class _Linked(NamedTuple):
    """A C library that a wheel links statically, but names in no bill."""

    name: str
    binary: str = ""
    """The files that have its version as a string; empty if none does."""


_WITHOUT_BILL: Final = {
    "cffi": (_Linked("libffi"),),
    "google-re2": (_Linked("abseil-cpp"), _Linked("pybind11")),
    "msgspec": (),
    "pyyaml": (_Linked("libyaml", "yaml/_yaml*.so"),),
}
"""What is inside the compiled wheels that have no bill of their own (PEP 770)."""

_LICENCES: Final = {
    "abseil-cpp": "Apache-2.0",
    "libffi": "MIT",
    "libyaml": "MIT",
    "openssl": "Apache-2.0",
    "pybind11": "BSD-3-Clause",
}
"""Of C libraries, for which wheels name none."""

_PRODUCTS: Final = {"libyaml": "pyyaml:libyaml", "openssl": "openssl:openssl"}
"""Vendor and product in the NVD. Scanners find the advisories of a C library only by its CPE."""

_VERSION: Final = re.compile(rb"\0(\d+\.\d+\.\d+)\0")


def wheel_components(libraries: Path) -> Iterator[tuple[Component, list[Component]]]:
    """Yield each Python library in this folder, with the libraries inside it.

    Raises:
        ImageError: A licence, or the content of a compiled wheel, is unknown.
    """
    for folder in sorted(libraries.glob("*.dist-info"), key=lambda path: path.name.lower()):
        wheel = PathDistribution(folder)
        name = wheel.name.lower().replace("_", "-")
        own = component(name, wheel.version, f"pkg:pypi/{name}@{wheel.version}")
        yield own | {"licenses": _licences_of(wheel)}, _inside(name, folder)


def component(name: str, version: str, purl: str) -> Component:
    """Return the entry of a library, whose version may be unknown."""
    fields = {"bom-ref": purl, "type": "library", "name": name, "version": version, "purl": purl}
    return {key: value for key, value in fields.items() if value}


def _licences_of(wheel: Distribution) -> list[Component]:
    if expression := wheel.metadata.get("License-Expression"):
        return [{"expression": expression}]
    classifiers = wheel.metadata.get_all("Classifier", [])
    names = [one.rpartition(" :: ")[2] for one in classifiers if one.startswith("License ::")]
    if not names:
        raise ImageError(f"{wheel.name} {wheel.version} names no licence")
    return [{"license": {"name": name}} for name in names]


def _inside(name: str, folder: Path) -> list[Component]:
    found = [part for bill in sorted(folder.glob("sboms/*.json")) for part in _read_bill(bill)]
    if found or "Root-Is-Purelib: true" in (folder / "WHEEL").read_text(encoding="utf-8"):
        return found
    if name not in _WITHOUT_BILL:
        raise ImageError(f"{name} has compiled code but no bill: add it to {Path(__file__).name}")
    return [_c_library(one.name, _version_of(one, folder.parent)) for one in _WITHOUT_BILL[name]]


def _read_bill(bill: Path) -> Iterator[Component]:
    for part in json.loads(bill.read_bytes()).get("components", ()):
        if part.get("scope") == "excluded":  # a tool of the wheel's build
            continue
        name, version = part["name"], part.get("version", "")
        purl = part.get("purl", "pkg:generic/").partition("?")[0]
        licences = part.get("licenses")
        if purl.startswith("pkg:generic/") or not licences:
            yield _c_library(name, version, licences)
        else:
            yield component(name, version, purl) | {"licenses": licences}


def _c_library(name: str, version: str, licences: list[Component] | None = None) -> Component:
    if not licences and name not in _LICENCES:
        raise ImageError(f"the licence of {name} is unknown: add it to {Path(__file__).name}")
    found = component(name, version, f"pkg:generic/{name}@{version}".removesuffix("@"))
    found["licenses"] = licences or [{"expression": _LICENCES[name]}]
    if name in _PRODUCTS:
        found["cpe"] = f"cpe:2.3:a:{_PRODUCTS[name]}:{version}:*:*:*:*:*:*:*"
    return found


def _version_of(library: _Linked, libraries: Path) -> str:
    if not library.binary:
        return ""
    binaries = libraries.glob(library.binary)
    versions = {found for binary in binaries for found in _VERSION.findall(binary.read_bytes())}
    if len(versions) != 1:
        raise ImageError(f"{library.binary} does not show which version of {library.name} it has")
    return versions.pop().decode()
