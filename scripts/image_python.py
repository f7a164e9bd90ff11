"""FerroLB, the libraries it needs and their byte code, as a part of an image."""

import shutil
import sys
from modulefinder import ModuleFinder
from pathlib import Path
from typing import Final

from image_tools import run

_SOURCE: Final = Path(__file__).resolve().parent.parent
_STARTED: Final = (
    "ferrolb.cli",
    "ferrolb.cli.bgp",
    "ferrolb.cli.controller",
    "ferrolb.cli.gather",
    "ferrolb.cli.speaker",
    "ferrolb.cli.vip",
    "ferrolb.platform.bfd.__main__",
    "ferrolb.platform.pki",
)
"""What the files of the image import by themselves."""

_GROUPS_OF_PACKAGES: Final = ("decisions", "diagnostics", "platform", "protocols", "sandbox")

_PLATFORMS: Final = {"amd64": "x86_64", "arm64": "aarch64"}
"""Architectures that every library has wheels for, and how wheels call them."""

_NEWEST_GLIBC: Final = 41
"""Debian 13's: wheels that need a newer one do not run there."""

_UNUSED: Final = (
    *("**/__pycache__", "__phello__", "doctest.py", "ensurepip", "idlelib", "profiling"),
    *("pydoc_data", "test", "tkinter", "turtle.py", "turtledemo", "unittest", "venv", "xmlrpc"),
    *("config-*", "*.orig", "_sysconfigdata_*conda*", "sqlite3", "curses", "dbm"),
    *(
        f"lib-dynload/{module}*"
        for module in (
            *("_bz2", "_codecs_", "_ctypes_test", "_curses", "_interp", "_lzma"),
            *("_remote_debugging", "_sqlite3", "_test", "_tkinter", "_xxtest", "_zstd"),
            *("readline", "xx"),
        )
    ),
)
"""Parts of Python's library that the programs never load, or whose own libraries are not there."""


def version_of_python(root: Path) -> str:
    """Return the version of the Python that is below `root`, such as `3.15`."""
    [interpreter] = (root / "usr/bin").glob("python3.*[0-9]")
    return interpreter.name.removeprefix("python")


def install_python(root: Path, package: Path) -> None:
    """Move what the programs need from conda-forge's unpacked `package` to /usr below `root`."""
    [library] = package.glob("lib/python3.*")
    for pattern in _UNUSED:
        for found in list(library.glob(pattern)):
            shutil.rmtree(found) if found.is_dir() else found.unlink()
    library.move_into(root / "usr/lib")
    (package / "bin" / library.name).move_into(root / "usr/bin")
    (root / "usr/bin/python3").symlink_to(library.name)


def strip_python(root: Path, *, tools: Path) -> None:
    """Remove Python's debug symbols, 50 MB. `tools` is a root with this machine's `eu-strip`."""
    binaries = [*root.glob("usr/bin/python3.*"), *root.glob("usr/lib/python3.*/lib-dynload/*.so")]
    run(*_program(tools, "eu-strip"), *binaries)


def install_libraries(root: Path, *, version: str, architecture: str) -> None:
    """Put the pinned libraries below `root`, as wheels of that architecture."""
    machine = _PLATFORMS[architecture]
    tags = [f"manylinux_2_{minor}_{machine}" for minor in range(5, _NEWEST_GLIBC + 1)]
    tags += [f"manylinux{year}_{machine}" for year in ("1", "2010", "2014")]
    target = libraries(root, version)
    run(
        *(sys.executable, "-m", "pip", "--disable-pip-version-check", "install", "--quiet"),
        *("--target", target, "--no-compile", "--no-deps", "--only-binary=:all:"),
        *("--implementation", "cp", "--python-version", version),
        *(f"--platform={tag}" for tag in tags),
        *("--require-hashes", "--requirement", _SOURCE / "requirements" / "run.txt"),
    )
    shutil.rmtree(target / "bin", ignore_errors=True)
    for record in target.glob("*.dist-info/RECORD"):
        record.unlink()  # it has digests of the commands, which name the builder's own Python


def install_ferrolb(root: Path, *, version: str) -> None:
    """Copy the packages that the two programs may load, whole, and nothing else of FerroLB."""
    source = _SOURCE / "src"
    finder = ModuleFinder(path=[str(source)])
    for module in _STARTED:
        finder.import_hook(module)
    loaded = {Path(m.__file__) for m in finder.modules.values() if m.__file__}
    package = libraries(root, version) / "ferrolb"
    for path in (source / "ferrolb").rglob("*"):
        wanted = path in loaded or _package_of(path, source / "ferrolb") / "__init__.py" in loaded
        if path.is_file() and "__pycache__" not in path.parts and wanted:
            target = package / path.relative_to(source / "ferrolb")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, target)


def _package_of(path: Path, top: Path) -> Path:
    """Return the folder that is copied whole if it is loaded; of `cli`, only single files are."""
    parts = path.relative_to(top).parts
    if parts[0] == "cli":
        return path
    return top.joinpath(*parts[: 2 if parts[0] in _GROUPS_OF_PACKAGES else 1])


def add_files(root: Path) -> None:
    """Add the files that manifests start, and those that name users and hosts."""
    shutil.copytree(
        _SOURCE / "scripts" / "image_files",
        root,
        symlinks=True,
        ignore=shutil.ignore_patterns(".*", "__pycache__"),
        copy_function=_copy_file,
        dirs_exist_ok=True,
    )


def _copy_file(source: str, target: str) -> None:
    """Copy a file, as executable if it is a script: a clone's modes may be anything."""
    content = Path(source).read_bytes()
    Path(target).write_bytes(content)
    Path(target).chmod(0o755 if content.startswith(b"#!") else 0o644)


def libraries(root: Path, version: str) -> Path:
    """Return the folder below `root` where Python looks for what was added to it."""
    return root / f"usr/lib/python{version}/site-packages"


def compile_all(root: Path, *folders: Path, interpreter: Path) -> None:
    """Write byte code that is never checked against its source, for a file system without writing.

    `interpreter` is a root with the image's own Python, or for another architecture that version's
    for this machine: byte code is the same everywhere, but differs between versions.
    """
    run(
        *(*_program(interpreter, "python3"), "-s", "-B"),
        *("-X", "no_debug_ranges"),  # tracebacks name lines but no columns, which saves 0.4 MiB
        *(_SOURCE / "scripts" / "image_bytecode.py", root, *folders),
        environment={"PYTHONHASHSEED": "0"},
    )


def _program(root: Path, name: str) -> tuple[str | Path, ...]:
    """Return the command that runs a program below `root`, with that root's shared libraries."""
    [multiarch] = (root / "usr/lib").glob("*-linux-gnu")
    [loader] = multiarch.glob("ld-linux-*")
    return loader, "--library-path", multiarch, (root / "usr/bin" / name).resolve()
