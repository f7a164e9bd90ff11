"""Judge a lab that shares its machine with other tests: any program may stall or start slowly."""

import time
from dataclasses import replace
from itertools import dropwhile

from tests.support.cluster import wait_until

from ferrolb.model import IPAddress
from ferrolb.sandbox import START_S
from ferrolb.sandbox.lab import Judge

_CLOCKS_DIFFER_S = 0.005
"""Between the times that the switch and the client note for one frame."""


class PatientJudge(Judge):
    """Counts what is lost, not what is late."""

    def revive(self, kind: str, node: str) -> None:
        """Heal a speaker's fault, and wait until it is ready. Bounds count from then."""
        self.heal(kind, node)

        def is_ready() -> bool:
            # stated again, an eligibility restarts the time that a move may take
            for history in self._eligible.values():
                history.append(replace(history[-1], since=time.monotonic()))
            argv = ["curl", "-sf", "http://127.0.0.1:17472/readyz"]
            return self._lab.exec(node, argv).returncode == 0

        wait_until(f"the speaker of {node} is ready", is_ready, deadline_s=START_S)

    def lost_questions(self, ip: IPAddress, since: float, *, is_moving: bool = False) -> int:
        """Return how many questions got no answer, not even a late one.

        While an address `is_moving`, a second answer to a question is taken for a late one.
        """

        def caught_up():
            spans = self.witness.timeline(since)[ip]
            return spans if spans and spans[-1].nodes and spans[-1].questions > 2 else None

        *spans, last = wait_until(f"{ip} is answered in time", caught_up)
        # from the first silence on: other hosts may have asked before
        spans = [*dropwhile(lambda span: span.nodes, spans)]
        if not spans:
            return 0
        frames = self.witness.claims(spans[0].first, ip)
        until = last.last_answer + _CLOCKS_DIFFER_S
        answers = sum(one.kind.is_answer and one.t <= until for one in frames)
        spans.append(last)
        due = sum(span.questions for span in spans)
        if not is_moving:
            due += sum(span.questions * len(span.nodes[1:]) for span in spans)
        return max(0, due - answers)
