"""One suite for both API servers; `FERROLB_TEST_API` says which is judged in this run.

A case may be left out on one of them only if the dev server's docstring lists the difference:
`@only_on("real", "the label of that item")`, which the collection checks.

What a server refuses and makes of objects is data beside the suite (`*.json`), a case a line,
recorded from kube-apiserver 1.34 and, where it differs, 1.38 (`versions.py`). Causes of a refusal
are compared as a set, since a real server goes through maps in random order. What a server chooses
itself, such as addresses, is replaced by words. Refusals for want of a right are asked for without
a token, as `system:anonymous`: both servers have that user, with next to no rights, and a test
lends it some in its own namespace.
"""

from collections.abc import Iterator

import pytest
from tests.fakes.devserver import Kubectl
from tests.support.api_server import ApiServer, running_api_server, wanted_kind

from ferrolb.sandbox import devserver


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Leave out what is not for this server, once the docstring is found to say why."""
    for item in items:
        for marker in item.iter_markers("only_on"):
            kind, label = marker.args
            if f"\n- {label}: " not in (devserver.__doc__ or ""):
                raise pytest.UsageError(f"{item.nodeid}: the dev server lists no {label!r}")
            if kind != wanted_kind():
                item.add_marker(pytest.mark.skip(reason=f"the dev server differs: {label}"))


@pytest.fixture(scope="session")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """The server; each test makes namespaces and names of its own."""
    with running_api_server(tmp_path_factory.mktemp("api")) as server:
        yield server


@pytest.fixture
def kubectl(api: ApiServer) -> Kubectl:
    """Real kubectl on it."""
    return api.kubectl


@pytest.fixture
def namespace(api: ApiServer) -> str:
    """A namespace that no other test uses."""
    return api.new_namespace()


@pytest.fixture(scope="module")
def space(api: ApiServer) -> str:
    """A namespace that the tests of one file share."""
    return api.new_namespace()
