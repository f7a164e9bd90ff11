"""Names of earlier releases stay importable."""

import importlib
from pkgutil import resolve_name

import pytest

from ferrolb._compat.names import OLD_METHODS, OLD_NAMES


@pytest.mark.parametrize("old", OLD_NAMES)
def test_old_name_is_the_new_one(old):
    package, _, name = old.rpartition(".")
    module = importlib.import_module(package)
    assert getattr(module, name) is resolve_name(OLD_NAMES[old])


@pytest.mark.parametrize("path", OLD_METHODS)
def test_old_method_is_the_new_one(path):
    cls = resolve_name(path)
    for old, new in OLD_METHODS[path].items():
        assert getattr(cls, old) is (resolve_name(new) if ":" in new else getattr(cls, new))


def test_other_names_are_unknown():
    package = importlib.import_module("ferrolb.platform.runtime")
    with pytest.raises(AttributeError, match="no attribute 'nothing'"):
        package.nothing  # noqa: B018
