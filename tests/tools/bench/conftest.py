import shutil

import pytest
from bench import pages, saved
from bench.planned import results as planned
from bench.programs import ROOT
from bench.trouble import results as trouble


@pytest.fixture
def manual(tmp_path, monkeypatch):
    """A copy of the committed samples and of the files that show them, which the commands use."""
    root = tmp_path / "project"
    stores = (saved, planned, trouble)
    for path in *pages.to_manual(pages.Samples.published()), *(one.PUBLISHED for one in stores):
        copy = root / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, copy)
    for store in stores:
        monkeypatch.setattr(store, "PUBLISHED", root / store.PUBLISHED.relative_to(ROOT))
    monkeypatch.setattr(pages, "ROOT", root)
    return root
