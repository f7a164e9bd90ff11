"""Renders the web page for saved objects."""

import asyncio

from tests.support.serving import save, text_of

from ferrolb.diagnostics.ui.messages import Question
from ferrolb.diagnostics.ui.reader import Origin, Reader


class Saved:
    def __init__(self, folder, *objects, log=""):
        self.path, updates = save(folder, list(objects)), []
        if log:
            self.path = folder
            (folder / "speaker.log").write_text(log)
        origin = Origin(connect=None, adapt=lambda answer: answer, saved=self.path)
        self.reader = Reader(origin, updates.append)
        asyncio.run(self.reader.run(lambda: None))
        self.entries = updates[-1].entries

    def text(self, *question):
        return text_of(self.reader.html(Question(*question)))
