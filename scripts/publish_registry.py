"""A registry that takes signed images and charts, by skopeo, Helm and cosign."""

import hashlib
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Final

from image_tools import ImageError, run

_OFFLINE: Final = ("--yes", "--tlog-upload=false", "--use-signing-config=false")
"""No service of Sigstore is asked, and none learns the name of a private registry."""

_AS_TAGS: Final = "--new-bundle-format=false"
"""Signatures are tags beside the image, which `skopeo sync` copies. It skips referrers."""

_ABSENT: Final = re.compile(r"(manifest|name) unknown|not found|StatusCode: 404", re.IGNORECASE)

_HIDDEN: Final = re.compile(
    r"reading manifest.*(denied|unauthorized|authentication required|forbidden|StatusCode: 40[13])",
    re.IGNORECASE | re.DOTALL,
)
"""Some registries answer so for a repository that does not exist yet. If the login is at fault
instead, the push fails too."""


@cache
def tool(name: str) -> str:
    """Return the path of `helm` or `cosign`: the user's own, or else the one that is tested."""
    pinned = {"helm": "helm4"}.get(name, name)
    fetch = Path(__file__).with_name("fetch_tool.sh")
    return shutil.which(name) or run(fetch, pinned).decode().strip()


@dataclass(frozen=True, slots=True)
class Key:
    """A private key as cosign names it: a file, `env://VARIABLE`, or the URI of a KMS."""

    reference: str

    def public(self) -> bytes:
        """Return its public half; this shows that the key and its password are right."""
        return run(tool("cosign"), "public-key", f"--key={self.reference}", given=b"")

    def cosign(self, command: str, *arguments: str | Path) -> None:
        """Run a command of cosign that signs."""
        run(tool("cosign"), command, f"--key={self.reference}", *_OFFLINE, *arguments, given=b"")


@dataclass(frozen=True, slots=True)
class Registry:
    """HOST[:PORT][/PATH]; all names of its methods are below it."""

    address: str
    is_insecure: bool

    def digest_of(self, name: str, tag: str) -> str | None:
        """Return what a tag stands for; None if there is no such tag."""
        image = f"{self.address}/{name}:{tag}"
        command = ["skopeo", "inspect", "--raw", *self._if_insecure("--tls-verify=false")]
        done = subprocess.run([*command, f"docker://{image}"], capture_output=True, check=False)
        if not done.returncode:
            return f"sha256:{hashlib.sha256(done.stdout).hexdigest()}"
        complaint = done.stderr.decode(errors="replace").strip()
        if _ABSENT.search(complaint):
            return None
        if _HIDDEN.search(complaint):
            sys.stderr.write(f"{image} cannot be read: it is new, or the login lacks the right\n")
            return None
        raise ImageError(f"cannot look for {image}: {complaint}")

    def push_index(self, layout: Path, name: str, tag: str) -> None:
        """Copy an index of an OCI layout, unchanged."""
        run(
            *("skopeo", "copy", "--quiet", "--all", "--preserve-digests"),
            *self._if_insecure("--dest-tls-verify=false"),
            *(f"oci:{layout}:{name}", f"docker://{self.address}/{name}:{tag}"),
        )

    def push_chart(self, package: Path, folder: str) -> None:
        """Push a packaged chart. Helm adds its name, and writes `_` for a `+` in its version."""
        target = f"oci://{self.address}/{folder}"
        run(tool("helm"), "push", package, target, *self._if_insecure("--plain-http"))

    def sign(self, name: str, digest: str, key: Key) -> None:
        """Sign a chart, or an index and each of its images."""
        key.cosign("sign", "--recursive", *self._subject(name, digest))

    def attest(self, name: str, digest: str, key: Key, bill: Path) -> None:
        """Attach a signed bill of materials."""
        key.cosign("attest", "--type=cyclonedx", "--predicate", bill, *self._subject(name, digest))

    def _subject(self, name: str, digest: str) -> list[str]:
        flags = self._if_insecure("--allow-http-registry")
        return [_AS_TAGS, *flags, f"{self.address}/{name}@{digest}"]

    def _if_insecure(self, flag: str) -> list[str]:
        return [flag] if self.is_insecure else []
