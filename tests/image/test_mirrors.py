"""Which packages the build gets: real apt, and small signed mirrors in folders."""

import hashlib
import importlib
import shutil
import subprocess
from email.utils import formatdate

import pytest
from tests.image.conftest import REPOSITORY


@pytest.fixture(scope="module")
def gpg(tmp_path_factory):
    home = tmp_path_factory.mktemp("gpg")

    def run(*arguments, given=None):
        return subprocess.check_output(
            ["gpg", "--batch", f"--homedir={home}", *arguments], input=given
        )

    run("--passphrase=", "--quick-generate-key", "mirror", "ed25519")
    yield run
    subprocess.run(["gpgconf", f"--homedir={home}", "--kill", "gpg-agent"], check=True)


def publish(mirror, suite, version, gpg):
    """Add a suite with one package, whose file holds the suite's name."""
    folder = mirror / "dists" / suite
    (folder / "main/binary-amd64").mkdir(parents=True)
    (mirror / f"{suite}.deb").write_text(suite)
    index = (
        f"Package: dash\nVersion: {version}\nArchitecture: amd64\nFilename: {suite}.deb\n"
        f"Size: {len(suite)}\nSHA256: {digest(suite)}\n"
    )
    (folder / "main/binary-amd64/Packages").write_text(index)
    release = (
        f"Codename: {suite}\nDate: {formatdate(usegmt=True)}\n"
        f"SHA256:\n {digest(index)} {len(index)} main/binary-amd64/Packages\n"
    )
    (folder / "InRelease").write_bytes(gpg("--clearsign", given=release.encode()))


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


@pytest.fixture
def fetch(tmp_path, monkeypatch, gpg):
    """Returns the suite whose package a careless Debian 12 with a local mirror gets."""
    publish(tmp_path / "debian", "bookworm", "3", gpg)
    publish(tmp_path / "debian", "trixie", "1", gpg)
    publish(tmp_path / "debian-security", "trixie-security", "2", gpg)
    (tmp_path / "key.gpg").write_bytes(gpg("--export"))
    (tmp_path / "sources.list").write_text(
        f"deb [trusted=yes] file:{tmp_path}/debian bookworm main"
    )
    (tmp_path / "preferences").write_text("Package: *\nPin: release n=trixie\nPin-Priority: 999\n")
    (tmp_path / "apt.conf").write_text(
        f'Dir::Etc "{tmp_path}"; APT::Default-Release "bookworm";\n'
        'Acquire::AllowInsecureRepositories "true"; APT::Get::AllowUnauthenticated "true";\n'
    )
    monkeypatch.setenv("APT_CONFIG", f"{tmp_path}/apt.conf")
    monkeypatch.setenv("DEBIAN_KEYRING", f"{tmp_path}/key.gpg")
    monkeypatch.delenv("DEBIAN_MIRROR", raising=False)
    monkeypatch.delenv("DEBIAN_SECURITY_MIRROR", raising=False)
    monkeypatch.syspath_prepend(REPOSITORY / "scripts")
    monkeypatch.setattr("image_mirrors._TEMPLATE", tmp_path / "Debian.info")  # no public mirror

    def run():
        apt = importlib.import_module("image_apt")
        try:
            [package] = apt.fetch_packages(["dash"], "amd64", cache=tmp_path / "cache")
        except apt.ImageError as error:
            return f"error: {error}"
        return package.read_text()

    return run


def test_debian_12_gets_the_security_update_of_debian_13(fetch):
    assert fetch() == "trixie-security"


def test_ubuntu_uses_the_mirror_of_its_template(fetch, tmp_path):
    (tmp_path / "sources.list").write_text(f"deb file:{tmp_path}/ubuntu noble main")
    (tmp_path / "Debian.info").write_text(f"Suite: sid\nBaseURI: file:{tmp_path}/debian/\n")
    assert fetch() == "trixie-security"


def test_a_machine_without_a_mirror_is_told_how_to_name_one(fetch, tmp_path, monkeypatch):
    (tmp_path / "sources.list").write_text("")
    assert "DEBIAN_MIRROR=URL" in fetch()
    monkeypatch.setenv("DEBIAN_MIRROR", f"file:{tmp_path}/debian/")
    assert fetch() == "trixie-security"


def test_security_updates_are_left_out_only_on_request(fetch, tmp_path, monkeypatch, capsys):
    shutil.rmtree(tmp_path / "debian-security")
    assert "DEBIAN_SECURITY_MIRROR=URL" in fetch()
    monkeypatch.setenv("DEBIAN_SECURITY_MIRROR", "none")
    assert fetch() == "trixie"
    assert "lacks Debian's security updates" in capsys.readouterr().err


def test_a_mirror_without_debians_signature_is_refused(fetch, monkeypatch):
    monkeypatch.delenv("DEBIAN_KEYRING")
    said = fetch()
    assert said.startswith("error: apt-get failed")
    assert " sign" in said


def test_a_changed_package_is_refused(fetch, tmp_path):
    (tmp_path / "debian-security/trixie-security.deb").write_text("TRIXIE-SECURITY")
    assert fetch() == "error: apt-get failed: Hash Sum mismatch"
