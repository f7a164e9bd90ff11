"""Asks `explain`, `status` and the web page about one Service of a saved cluster."""

from typing import NamedTuple

from ferrolb.diagnostics.collect import Explainer, Survey, ask_status, read_everything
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
    overview = Overview(await read_everything(Survey(source)))
    return ThreeViews(
        await Explainer(Survey(source)).service(WEB),
        await ask_status(Survey(source)),
        Views(overview, Moves(), adapt=lambda answer: answer),
    )
