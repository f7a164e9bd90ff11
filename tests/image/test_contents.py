"""What is in the container image, and that it starts where nothing can be written."""

import json
import re
import struct
import subprocess
import sys
from pathlib import Path

from tests.image.conftest import REPOSITORY, BuiltImage

MEGABYTE = 1_000_000

IMPORT_ALL = """
import importlib, pkgutil, sys
from pathlib import Path
names = [module.name for module in pkgutil.walk_packages(path=None) if module.name[:7] == "ferrolb"]
[extensions] = [Path(place) for place in sys.path if place.endswith("lib-dynload")]
names += [file.name.partition(".")[0] for file in extensions.glob("*.so")]
for name in names:
    importlib.import_module(name)
print(len(names))
"""


def test_image_is_small(image: BuiltImage):
    assert image.archive.stat().st_size <= 30 * MEGABYTE


def test_each_name_starts_its_program(image: BuiltImage):
    started = {}
    for entry in json.loads(image.read("manifest.json")):
        config = json.loads(image.read(entry["Config"]))["config"]
        started[entry["RepoTags"][0]] = config["Entrypoint"]
    assert started == {
        "localhost/ferrolb:test": ["/usr/local/bin/ferrolb"],
        "quay.io/metallb/speaker:test": ["/speaker"],
    }


def test_programs_start_on_a_read_only_root_as_anybody(image: BuiltImage, tmp_path: Path):
    done = image.run("/usr/local/bin/ferrolb", "--version", volume=tmp_path)
    tag = subprocess.check_output([sys.executable, REPOSITORY / "scripts/version.py"], text=True)
    assert (done.stdout, done.stderr) == (f"ferrolb {tag.replace('-', '+')}", "")
    for program in ("controller", "speaker"):
        done = image.run(f"/{program}", "--help", volume=tmp_path)
        assert f"Usage: ferrolb {program} " in done.stdout
    written = image.run("/bin/sh", "-c", "echo > /tmp/file", volume=tmp_path, uid=0)
    assert "Read-only file system" in written.stderr


def test_only_commands_have_docstrings(image: BuiltImage, tmp_path: Path):
    assert "Announce the Services'" in image.run("/speaker", "--help", volume=tmp_path).stdout
    code = "import json, ferrolb; print(json.loads.__doc__, ferrolb.__doc__); json.loads(0)"
    done = image.run("/usr/bin/python3", "-I", "-c", code, volume=tmp_path)
    assert done.stdout == "None None\n"
    assert "raise TypeError(" in done.stderr  # a traceback still shows the right line


def test_only_classes_and_dispatchers_have_annotations(image: BuiltImage, tmp_path: Path):
    code = """
import httpx2, socksio
print(httpx2.get.__annotations__, list(socksio.SOCKS5AuthReply.__annotations__))
(client := socksio.SOCKS5Connection()).send(socksio.SOCKS5AuthMethodsRequest([b"\\0"]))
print(client.data_to_send().hex())
"""
    done = image.run("/usr/bin/python3", "-I", "-c", code, volume=tmp_path)
    assert (done.stdout, done.stderr) == ("{} ['method']\n050100\n", "")


def test_everything_there_can_be_loaded(image: BuiltImage, tmp_path: Path):
    """Nothing lacks a library, and no command lacks the package it needs."""
    done = image.run("/usr/bin/python3", "-I", "-c", IMPORT_ALL, volume=tmp_path)
    assert done.stderr == ""
    assert int(done.stdout) > 150


def test_only_what_the_programs_load_is_there(image: BuiltImage, tmp_path: Path):
    [libraries] = image.root.glob("usr/lib/python3.*/site-packages")
    packages = {path.parent.name for path in (libraries / "ferrolb").rglob("__init__.py")}
    assert packages >= {"controller", "speaker", "cli", "crds"}
    assert not packages & {"sandbox", "ui"}
    assert not {path.name for path in libraries.iterdir()} & {"pip", "starlette", "cel_expr_python"}
    names = {path.name for path in image.root.rglob("*")}
    assert not names & {"include", "man", "ensurepip", "test", "tests", "apt", "dpkg-deb"}
    done = image.run("/usr/local/bin/ferrolb", "demo", volume=tmp_path)
    assert (done.returncode, "No such command 'demo'" in done.stderr) == (2, True)


def test_every_module_is_compiled_for_good(image: BuiltImage):
    sources = list(image.root.rglob("*.py"))
    assert len(sources) > 1000
    for source in sources:
        [compiled] = (source.parent / "__pycache__").glob(f"{source.stem}.cpython-*.pyc")
        with compiled.open("rb") as file:
            _, flags = struct.unpack("<II", file.read(8))
        assert flags == 0b01, f"{compiled}: is checked against its source"


def test_bill_of_materials_names_every_part(image: BuiltImage):
    inside = (image.root / "usr/share/sbom/ferrolb.cdx.json").read_text()
    assert image.archive.with_suffix(".cdx.json").read_text() == inside
    parts = {part["name"] for part in json.loads(inside)["components"]}
    assert parts >= {"debian", "libc6", "libssl3t64", "cryptography", "httpx2", "pyyaml"}
    [libraries] = image.root.glob("usr/lib/python3.*/site-packages")
    pinned = Path("requirements/run.txt").read_text()
    installed = len(list(libraries.glob("*.dist-info")))
    assert installed == sum(name in parts for name in _names(pinned))
    listed = (image.root / "var/lib/dpkg/status.d").iterdir()
    packages = {path.name.removesuffix(".md5sums") for path in listed}
    assert packages <= parts
    for package in packages:
        assert (image.root / "usr/share/doc" / package / "copyright").exists()


def test_bill_of_materials_names_debian_13_and_each_source_package(image: BuiltImage):
    bill = json.loads(image.archive.with_suffix(".cdx.json").read_text())
    parts = {part["name"]: part for part in bill["components"]}
    assert parts["debian"]["version"] == "13"
    for package, source in {"libssl3t64": "openssl", "libc6": "glibc", "dash": "dash"}.items():
        assert f"upstream={source}%40" in parts[package]["purl"]
        assert {"name": "aquasecurity:trivy:SrcName", "value": source} in parts[package][
            "properties"
        ]


def test_a_package_claims_each_of_debians_binaries(image: BuiltImage):
    """Otherwise scanners list it once more, as upstream's release without Debian's patches."""
    sums = image.root.glob("var/lib/dpkg/status.d/*.md5sums")
    claimed = {line.split(maxsplit=1)[1] for one in sums for line in one.read_text().splitlines()}
    binaries = {str(path.relative_to(image.root)) for path in _binaries(image)}
    assert "usr/bin/dash" in binaries
    assert {name for name in binaries - claimed if "/python3." not in name} == set()


def test_bill_of_materials_names_the_python_that_runs(image: BuiltImage, tmp_path: Path):
    code = "import platform, sysconfig as s; print(platform.python_version(), s.get_config_vars())"
    said = image.run("/usr/bin/python3", "-I", "-c", code, volume=tmp_path).stdout
    version = said.split()[0]
    assert version.startswith("3.15.")
    assert "--enable-optimizations" in said
    bill = json.loads(image.archive.with_suffix(".cdx.json").read_text())
    [python] = (part for part in bill["components"] if part["name"].startswith("python"))
    assert python["purl"].startswith(f"pkg:conda/python@{version}?")
    assert python["cpe"].startswith(f"cpe:2.3:a:python:python:{version}:")
    assert python["hashes"][0]["content"] in (REPOSITORY / "requirements/python.txt").read_text()


def test_bill_of_materials_names_what_is_inside_wheels_and_all_licences(image: BuiltImage):
    bill = json.loads(image.archive.with_suffix(".cdx.json").read_text())
    parts = {part["bom-ref"]: part for part in bill["components"]}
    assert len(parts) == len(bill["components"])
    assert [ref for ref, part in parts.items() if not part.get("licenses")] == ["system"]
    inside = {one["ref"].partition("@")[0]: one["dependsOn"] for one in bill["dependencies"]}
    assert {ref for refs in inside.values() for ref in refs} == parts.keys() - {"system"}

    [rust] = [path for path in _binaries(image) if path.name.startswith("_rust")]
    [version] = set(re.findall(r"OpenSSL (\d+\.\d+\.\d+) \d+ \w{3} ", rust.read_text("latin-1")))
    openssl = f"pkg:generic/openssl@{version}"
    assert openssl in inside["pkg:pypi/cryptography"]
    assert parts[openssl]["cpe"].startswith(f"cpe:2.3:a:openssl:openssl:{version}:")
    crates = {parts[ref]["name"] for ref in inside["pkg:pypi/cryptography"]}
    assert "pyo3" in crates
    assert "cc" not in crates  # it only built the wheel
    assert re.fullmatch(r"pkg:generic/libyaml@0\.\d+\.\d+", *inside["pkg:pypi/pyyaml"])


def _binaries(image: BuiltImage) -> list[Path]:
    files = (path for path in image.root.rglob("*") if path.is_file() and not path.is_symlink())
    return [path for path in files if path.read_bytes()[:4] == b"\x7fELF"]


def _names(requirements: str) -> list[str]:
    return [line.partition("==")[0] for line in requirements.splitlines() if "==" in line[:40]]


def test_binaries_are_of_the_architecture_that_the_archive_names(image: BuiltImage):
    """ELF's header has the machine's number at offset 18."""
    machines = set()
    for path in image.root.rglob("*"):
        if path.is_file() and (header := path.read_bytes()[:20])[:4] == b"\x7fELF":
            machines.add(struct.unpack_from("<H", header, 18)[0])
    [entry, *_] = json.loads(image.read("manifest.json"))
    architecture = json.loads(image.read(entry["Config"]))["architecture"]
    assert machines == {{"amd64": 62, "arm64": 183}[architecture]}
