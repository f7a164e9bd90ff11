"""Asks `explain`, `status` and the web page about one Service of a saved cluster."""

from typing import NamedTuple

from ferrolb.diagnostics.collect import Explainer, SnapshotReader, ask_status, read_everything
from ferrolb.diagnostics.collect.files import FileSource
from ferrolb.diagnostics.history import Moves
from ferrolb.diagnostics.report import Answer
from ferrolb.diagnostics.ui.messages import Question
from ferrolb.diagnostics.ui.overview import Overview
from ferrolb.diagnostics.ui.views import Views
from ferrolb.model import ServiceKey

WEB = ServiceKey("default", "web")


class ThreeViews(NamedTuple):
    explained: Answer
    status: Answer
    page: Views

    def html(self, view: str) -> str:
        return str(self.page.html(Question(view, str(WEB) if view == "service" else "")))


async def three_views(source: FileSource) -> ThreeViews:
    """Each view reads for itself, as its command does."""
    overview = Overview(await read_everything(SnapshotReader(source)))
    return ThreeViews(
        await Explainer(SnapshotReader(source)).service(WEB),
        await ask_status(SnapshotReader(source)),
        Views(overview, Moves(), adapt=lambda answer: answer),
    )
