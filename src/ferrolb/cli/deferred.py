"""Keeps modules out of a speaker's memory that its libraries import and it does not use.

Importing such a module yields an empty one. Its code runs when one of its names is first needed,
so an unusual setting, such as a SOCKS proxy, still works. `importlib.util.LazyLoader` is not
enough: it loads a module at `from module import name`, and before Python 3.12 at a second `import`.
"""

from __future__ import annotations

import sys
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import spec_from_loader
from typing import TYPE_CHECKING, Any, Final

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import ModuleType

DEFERRED: Final = {
    # prometheus_client's own HTTP server
    "gzip": "",
    "http.server": "BaseHTTPRequestHandler",
    "socketserver": "ThreadingMixIn",
    "wsgiref.simple_server": "make_server WSGIRequestHandler WSGIServer",
    # uvicorn's command line, worker processes and log files
    "configparser": "RawConfigParser",
    "logging.config": "",
    "uvicorn.main": "Server main run",
    "uvicorn.middleware.wsgi": "WSGIMiddleware",
    # the HTTP client's blocking API, uploads, international host names and SOCKS
    "httpcore2._api": "request stream",
    "httpcore2._sync": "ConnectionInterface ConnectionPool HTTP2Connection HTTP11Connection "
    "HTTPConnection HTTPProxy SOCKSProxy",
    "idna": "",
    "mimetypes": "",
    "socksio": "",
    "truststore": "",
    # files and archives
    "csv": "",
    "shutil": "",
    # other ways to log
    "pickle": "PicklingError",
    "structlog.stdlib": "",
    "structlog.testing": "ReturnLogger ReturnLoggerFactory",
    "structlog.threadlocal": "",
    # JSON schemas
    "msgspec._json_schema": "schema schema_components",
    "msgspec.inspect": "",
}
"""Each module, with the names that libraries take from it while they are imported.

These names are placeholders. Calling one works; a subclass of one, or `isinstance`, does not.
Add no module that a failover needs: loading it would take milliseconds.
"""


def defer_unused_modules() -> None:
    """Defer the modules of `DEFERRED` in this whole process, unless they are loaded already."""
    sys.meta_path.insert(0, _Finder())


class _Finder:
    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: object = None
    ) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in DEFERRED else None
        if spec is None or not isinstance(spec.loader, SourceFileLoader):
            return None
        return spec_from_loader(name, _Loader(name, spec.loader.path))


class _Loader(SourceFileLoader):
    @override
    def exec_module(self, module: ModuleType) -> None:
        names, run = vars(module), super().exec_module

        def load(name: str) -> object:
            if name.startswith("__"):  # the import system and `inspect` look for these
                raise AttributeError(name)
            if names.get("__getattr__") is load:
                del names["__getattr__"]
                run(module)
            return getattr(module, name)

        names["__getattr__"] = load
        names.update({name: _placeholder(name, load) for name in DEFERRED[self.name].split()})


def _placeholder(name: str, load: Callable[[str], Any]) -> type:
    """Return a class, as libraries use it in annotations and as a base; a call is forwarded."""

    def call(_cls: type, /, *args: object, **kwargs: object) -> object:
        return load(name)(*args, **kwargs)

    return type(name, (), {"__new__": call})
