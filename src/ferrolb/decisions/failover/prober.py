"""Sends every ARP and NDP probe of a speaker, within the budget, and keeps the answers."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.failover.actions import Probe
from ferrolb.decisions.failover.needs import Question
from ferrolb.model.deadlines import DueQueue, earliest

if TYPE_CHECKING:
    from collections.abc import Callable

    from ferrolb.model import IPAddress, MacAddress
    from ferrolb.protocols.arp_ndp import ArpBudget

TRIES: Final = 3
TRY_S: Final = 0.03
"""A question counts as unanswered after `TRIES` probes, each with `TRY_S` for its answer."""

TRIES_AFTER_ANSWER: Final = 12
"""Unanswered probes until a speaker that has answered before counts as silent. It is more than
`TRIES`, because lost frames are the likelier cause."""

REPEAT_S: Final = 1.0
REPEAT_MAX_S: Final = 30.0
"""The pause before a question is probed again. For a foreign host it doubles from `REPEAT_S` up
to `REPEAT_MAX_S`."""


@dataclass(slots=True)
class Inquiry:
    """The progress and the result of the probes for one `Question`."""

    is_pending: bool = True
    """It has no result yet."""
    answer: MacAddress | None = None
    """The MAC address that answered; kept until the question counts as unanswered again."""
    answered_at: float | None = None
    answers: int = 0
    """How many results in a row have had this answer."""
    misses: int = 0
    pause_s: float = REPEAT_S


_NOT_ASKED: Final = Inquiry()


class Prober:
    """Repeats the ARP or NDP probes of each question until `end`. `now` is monotonic seconds."""

    def __init__(
        self, budget: ArpBudget, *, addresses_of: Callable[[Question], list[IPAddress]]
    ) -> None:
        """`addresses_of` returns what the host of a unicast question should answer for."""
        self._budget = budget
        self._addresses_of = addresses_of
        self._inquiries: dict[Question, Inquiry] = {}
        self._by_subject: dict[Question, dict[Question, None]] = {}  # without their times
        self._due: DueQueue[Question] = DueQueue()
        self._single: DueQueue[Probe] = DueQueue()
        self.changed: list[Question] = []
        """The questions with a new result; the caller empties the list."""

    def __getitem__(self, question: Question) -> Inquiry:
        return self._inquiries.get(question, _NOT_ASKED)

    def begin(self, question: Question, *, now: float) -> None:
        """Start probing for a question."""
        self._inquiries[question] = Inquiry()
        subject = Question(question.interface, question.about)
        self._by_subject.setdefault(subject, {})[question] = None
        self._due.set(question, now)

    def end(self, question: Question) -> None:
        """Stop probing for a question, and forget its result."""
        del self._inquiries[question]
        subject = Question(question.interface, question.about)
        del self._by_subject[subject][question]
        if not self._by_subject[subject]:
            del self._by_subject[subject]
        self._due.discard(question)

    def send_once(self, probe: Probe, *, now: float) -> None:
        """Send a probe whose answer no decision waits for."""
        self._single.set(probe, now)

    def on_answer(
        self, interface: str, about: IPAddress | MacAddress, mac: MacAddress, *, now: float
    ) -> None:
        """A frame from `mac` answers the questions about an address, or to that MAC address."""
        for question in self._by_subject.get(Question(interface, about), ()):
            inquiry = self._inquiries[question]
            if inquiry.answer is not None and not inquiry.misses:
                continue  # a host that keeps sending must not set the pace of decisions
            inquiry.answers = inquiry.answers + 1 if mac == inquiry.answer else 1
            inquiry.is_pending, inquiry.answer, inquiry.answered_at = False, mac, now
            inquiry.misses = 0
            self.changed.append(question)
            self._due.set(question, now + inquiry.pause_s)
            if question.since is None:
                inquiry.pause_s = min(2 * inquiry.pause_s, REPEAT_MAX_S)

    def next_deadline(self) -> float:
        """Return when `probes_to_send` has something to do."""
        due = earliest(self._due.next_due(), self._single.next_due())
        return inf if due is None else due

    def probes_to_send(self, *, now: float) -> list[Probe]:
        """Judge the probes sent so far, and return the next ones."""
        probes = []
        while (popped := self._due.pop(now)) is not None:
            question = popped[0]
            inquiry = self._inquiries[question]
            was_speaker = inquiry.answer is not None and isinstance(question.about, bytes)
            is_open = inquiry.is_pending or inquiry.answer is not None
            if is_open and inquiry.misses >= (TRIES_AFTER_ANSWER if was_speaker else TRIES):
                inquiry.is_pending, inquiry.answer = False, None
                self.changed.append(question)
                if question.since is not None:
                    self._due.set(question, now + REPEAT_S)
                continue
            probe = self._probe(question, inquiry)
            if (later := self._wait_until(probe, now)) is None:
                inquiry.misses += 1
                probes.append(probe)
                later = now + (TRY_S if is_open else REPEAT_S)
            self._due.set(question, later)
        while (single := self._single.pop(now)) is not None:
            if (later := self._wait_until(single[0], now)) is None:
                probes.append(single[0])
            else:
                self._single.set(single[0], later)
        return probes

    def _wait_until(self, probe: Probe, now: float) -> float | None:
        """Charge a probe to the budget; without room, return when to try again instead."""
        if probe.ip.version != 4:
            return None
        return self._budget.take(probe.interface, frames=1, is_probe=True, now=now)

    def _probe(self, question: Question, inquiry: Inquiry) -> Probe:
        if not isinstance(question.about, bytes):
            return Probe(question.interface, question.about, None, question.since is not None)
        addresses = self._addresses_of(question)  # in turn: the host may have dropped one
        return Probe(question.interface, addresses[inquiry.misses % len(addresses)], question.about)
