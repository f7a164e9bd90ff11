"""The most and the least that FerroLB may announce.

MetalLB ignores a configuration with an invalid object, so it cannot judge ours then. These bounds
do: memory only prolongs, and the valid objects apply. If all objects are valid, the bounds admit
one result, which must also be MetalLB's. That tests the bounds themselves.

In detail, for FerroLB:

- It announces only what the written objects say, or what it announced before the edit. A last valid
  version keeps its attributes, and fails over.
- It announces all that the valid objects say.
- An announcement lasts while its objects exist and ask for it, even if they become invalid. The
  exception is renaming a pool whose advertisement is invalid (docs/allocation.md).
"""

from typing import NamedTuple

from tests.support.announcements.layout import ADDRESSES
from tests.support.announcements.objects import of_kind
from tests.support.announcements.offers import elected
from tests.support.announcements.reading import Reading
from tests.support.announcements.sights import Answer, Route, Sight
from tests.support.announcements.validity import invalid_names


class Duty(NamedTuple):
    """An announcement that must last while its objects exist and ask for it."""

    announcement: Route | Answer
    assigned_from: str | None
    advertisement: str
    peer: str | None


class Bounds:
    """Judges one sight of FerroLB. `previous` has judged the last one before the edit."""

    def __init__(self, stored, sight, previous=None):
        self.sight = sight
        self.reading = Reading(stored, sight.assigned, previous and previous.reading)
        self._written = {offer.announcement for offer in self.reading.allowed_offers()}
        self._before = Sight()
        self.duties = set(map(self._duty, self.reading.valid_offers()))
        self.successors = set(of_kind(Answer, self._written))
        """The answers to which an address may fail over."""
        if previous and (invalid := invalid_names(stored)):
            self._before = previous.sight
            lasting = self._lasting_offers(previous, invalid)
            self.duties |= previous.duties & set(map(self._duty, lasting))
            self.successors |= {
                one for one in previous.successors if self._before.nodes_answering(one.address)
            }

    def violations(self):
        """Yield a line for each announcement that is too much or missing."""
        excess = [route for route in self.sight.routes if not self._may_route(route)]
        excess += [answer for answer in self.sight.answers if not self._may_answer(answer)]
        for one in excess:
            yield f"neither written nor prolonged: {one}"
        for duty in self.duties:
            if not self._is_announced(duty.announcement):
                yield f"missing, though {duty.advertisement} asks for it: {duty.announcement}"
        for address in ADDRESSES:
            if len(nodes := self.sight.nodes_answering(address)) > 1:
                yield f"{sorted(nodes)} all answer for {address}"

    def _lasting_offers(self, previous, invalid):
        """Leave out the documented interruption: renaming a pool whose advertisement is invalid."""
        former = set(previous.reading.written_offers())
        for offer in self.reading.written_offers():
            pool_in_force = self.sight.assigned.get(offer.address)
            is_renamed = offer.pool != pool_in_force and offer not in former
            if not (is_renamed and offer.advertisement in invalid):
                yield offer

    def _duty(self, offer):
        assigned_from = self.sight.assigned.get(offer.address)
        return Duty(offer.announcement, assigned_from, offer.advertisement, offer.peer)

    def _may_route(self, route):
        """A route joins the communities of all its advertisements, written or prolonged."""
        allowed = of_kind(Route, self._written | self._before.routes)
        sources = [one for one in allowed if one.path == route.path]
        communities = {community for one in sources for community in one.communities}
        local_prefs = {one.local_pref for one in sources}
        return route.communities <= communities and route.local_pref in local_prefs

    def _may_answer(self, answer):
        """A prolonged advertisement still fails over, to the nodes that it had selected."""
        if answer in self._written | self._before.answers:
            return True
        has_moved = answer.node not in self._before.nodes_answering(answer.address)
        return has_moved and answer in self.successors

    def _is_announced(self, wanted):
        if isinstance(wanted, Route):
            routes = (route for route in self.sight.routes if route.path == wanted.path)
            return any(wanted.communities <= route.communities for route in routes)
        rivals = self.sight.nodes_answering(wanted.address)
        is_outranked = elected({wanted.node, *rivals}, wanted.address) != wanted.node
        return is_outranked or wanted in self.sight.answers
