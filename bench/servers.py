"""The API servers on which the programs are measured."""

from enum import StrEnum

from ferrolb.sandbox.lab import ApiKind


class Server(StrEnum):
    """An API server."""

    DEV = "dev"
    REAL = "real"

    @property
    def label(self) -> str:
        """What it is called on the page."""
        return "the dev API server" if self is Server.DEV else "kube-apiserver"

    @property
    def kind(self) -> ApiKind:
        """What a lab calls it."""
        return ApiKind.DEV if self is Server.DEV else ApiKind.REAL

    @property
    def words(self) -> tuple[str, ...]:
        """What follows `python -m` to start it.

        The real one runs without a controller manager: for each Service it would write slices, at
        its own slow pace, into every measurement.
        """
        return (
            ("ferrolb", "devserver")
            if self is Server.DEV
            else ("ferrolb", "envtest", "--controllers=")
        )
