"""The reasons for which an address may leave its node. Each is a promise of the manual."""

from itertools import pairwise
from math import inf

from tests.support.ownership.timeline import SILENT, UNFIT, Timeline, covers, merged, touching

LATE_S = 1.5
"""A move may be seen so long after its reason has ended: the budget of frames delays it."""

BEAT_S = 0.11
"""A node that is back for less than this may get no echo meanwhile."""

DOUBT_S = 0.155
"""A watcher tells the others so long after its first lost echo. Only then can they contradict."""

UNNOTICED_S = 0.35
"""A shorter outage of a successor may be over before its probes for a witness have failed."""

HANG_S = 10.0
CONSENT_S = 3.0
"""A handover follows the owner's consent within this time."""


class Reasons:
    def __init__(self, run):
        self.run, self.setup, self.when = run, run.setup, Timeline(run.story)

    def of(self, move):
        """Return why an address has moved; None if nothing allows it."""
        reasons = (self.first_use, self.silent, self.unfit, self.grace_over, self.hidden)
        reasons += (
            self.kubelet_closed,
            self.unanswered,
            self.lone_deaf,
            self.former_owner,
            self.second_successor,
            self.recalled,
            self.joined,
            self.parted,
            self.failback,
            self.balance,
            self.reordered,
        )
        return next((reason.__name__ for reason in reasons if reason(move)), None)

    def lacks_consent(self, move):
        """Return whether a working owner has lost an address that it was not handing over."""
        since = move.at - CONSENT_S
        is_held_up = touching(self.when.of((*SILENT, "pause"), move.new), since, move.at)
        is_handover = self.of(move) in {"failback", "balance", "reordered"}
        return is_handover and move.offered_until < since and not is_held_up

    def first_use(self, move):
        """The address is new, or in no Service any more."""
        gaps = [
            (layout.at, self.when.known_at(later.at))
            for layout, later in pairwise(self.run.layouts)
            if move.ip not in layout.groups
            and any(m.ip == move.ip for m in self._before(layout.at))
        ]
        first = next(each for each in self.run.changes if each.ip == move.ip)
        gaps += touching(self.when.unheard(), first.at, first.at)  # each side may have placed it
        is_gone = move.ip not in self.run.layout_at(move.at).groups
        return move.old is None or move.at < 0 or is_gone or covers(gaps, move.at, after_s=LATE_S)

    def silent(self, move):
        """Its node has been silent for the failover time, as far as its watchers can tell."""
        least_s = self.setup.failover_s - 0.02
        if covers(self.when.of(("loss",)), move.at, after_s=LATE_S):
            least_s -= 0.3  # lost echoes lengthen a silence
        silences, own = self.when.of(SILENT, move.old), merged(self.when.of(SILENT, move.new))
        unnoticed = [(start, end) for start, end in own if end - start < UNNOTICED_S]
        spans = []
        for start, end in merged(silences + unnoticed, gap_s=BEAT_S):
            due = start + least_s - (DOUBT_S if covers(self._doubts(move), start) else 0.0)
            # the successor's own outage begins after it has found a witness
            is_lengthened = any(due - DOUBT_S <= at <= end + BEAT_S for at, _ in own)
            if touching(silences, start, end) and (due <= end or is_lengthened):
                spans.append((due, max(due, end)))
        return self._follows(spans, move)

    def _doubts(self, move):
        """Return when a watcher may miss a living node, and nobody has contradicted it yet."""
        when, third = self.when, {*self.setup.names} - {move.old, move.new}
        returns = [end for name in third for _, end in when.of(SILENT, name)]
        filters = when.filtered("echo", None, move.old) + when.filtered("reply", move.old)
        return [
            *((at - DOUBT_S, at + DOUBT_S) for at in returns),
            *(span for name in third for span in when.of(("deaf",), name)),
            *((at, at + BEAT_S + DOUBT_S) for at, _ in filters),
            *(span for span in filters if span in when.of(("limit",))),  # after each burst
        ]

    def unfit(self, move):
        """Its node cannot or should not serve it."""
        kinds = ["maintenance", "shutdown", "unplug"]
        kinds += ["no-endpoint"] * self.setup.is_local
        kinds += ["no-ndp"] * any(ip.version == 6 for ip in self._partners(move))
        spans = [(start, self.when.known_at(end)) for start, end in self.when.of(kinds, move.old)]
        return self._follows(spans, move)

    def grace_over(self, move):
        """Its speaker has been absent for the restart grace, or seems to hang."""
        unheard = self.when.unheard(move.old) + self.when.of(("no-gossip",), move.new)
        spans = []
        for start, end in merged(self.when.ended(move.old) + unheard, gap_s=BEAT_S):
            may_hang = touching(unheard + self.when.filtered("tcp"), start, move.at)
            grace_s = min(self.setup.grace_s, HANG_S if may_hang else inf)
            spans += [(start + grace_s, end)] * (start + grace_s <= end)
        return self._follows(spans, move)

    def hidden(self, move):
        """Filters hide its kernel from every speaker that could tell the successor, as if dead."""
        when, old, new = self.when, move.old, move.new

        def is_in(spans):
            return touching(spans, move.at - LATE_S, move.at)

        def is_blind(node):
            no_tcp = (
                when.filtered("tcp", node, old)
                + when.of(("no-gossip",), old)
                + when.of(("no-gossip",), node)
            )
            is_filtered = is_in(when.filtered("echo", node, old)) and is_in(no_tcp)
            return is_filtered or is_in(when.filtered("reply", old, node))

        def is_mute(node):
            lost = when.filtered("udp", node, new) + when.filtered("udp", new, node)
            away = when.of((*SILENT, "pause", "no-gossip"), node) + when.ended(node)
            return is_in(lost + away + when.of(("loss",)) + when.of(("no-gossip",), new))

        others = (node for node in self.setup.names if node not in {old, new})
        return is_blind(new) and all(is_blind(node) or is_mute(node) for node in others)

    def kubelet_closed(self, move):
        """A firewall begins to reject the kubelet's port while the speaker is absent."""
        starts = [start for start, _ in self.when.filtered("kubelet", None, move.old)]
        ended = merged(self.when.ended(move.old))
        return self._follows([(at, end) for at in starts for s, end in ended if s < at < end], move)

    def unanswered(self, move):
        """A client asks in vain, because no speaker is left that knows the owner's MAC address."""
        when = self.when
        asked = (each for each in self.run.asked if each.ip == move.ip and each.at < move.at)
        return any(each.at - each.first_at > 3 for each in asked) and any(
            touching(when.ended(move.new), start, move.at)
            for start, _ in touching(merged(when.ended(move.old)), move.at, move.at)
        )

    def lone_deaf(self, move):
        """Without a gateway or a third node, a deaf node takes itself for the only survivor."""
        when, third = self.when, {*self.setup.names} - {move.old, move.new}
        is_alone = all(covers(when.ended(name), move.at) for name in third)
        is_deaf = covers(when.of(("deaf", "silence"), move.new), move.at, after_s=BEAT_S)
        for start, _ in touching(when.of(SILENT, move.old), move.at, move.at):
            is_deaf |= covers(when.of(SILENT, move.new), start, after_s=BEAT_S)
        return is_deaf and is_alone and not self.setup.has_gateway

    def former_owner(self, move):
        """A node announces until it hears that it is replaced, and its successor corrects that."""
        earlier = [each for each in self._before(move.at) if each.ip == move.ip]
        apart = self.when.unheard(move.old) + self.when.unheard(move.new) + self.when.of(("loss",))
        # a successor that ends before it is heard can tell only when it is back
        late = [span for span in self.when.ended(move.old) if covers(apart, span[0])]
        # and an owner without a speaker cannot correct what the other announced meanwhile
        apart += late + [span for span in self.when.ended(move.new) if touching(apart, *span)]
        return any(
            each.old == move.new and covers([span], each.at, after_s=LATE_S)
            for span in touching(merged(apart, gap_s=LATE_S), move.at - LATE_S, move.at)
            for each in earlier
            if each.offered_until < each.at or move.at < each.at + CONSENT_S
        )

    def second_successor(self, move):
        """It replaces the owner before, because the record of the first successor is held up."""
        last = [each for each in self._before(move.at) if each.ip == move.ip][-1]
        apart = merged(self.when.unheard(move.new) + self.when.unheard(move.old), gap_s=LATE_S)
        return (
            last.old not in {None, move.new}
            and covers(touching(apart, last.at, last.at), move.at)
            and move.at < last.at + LATE_S
            and any(reason(move._replace(old=last.old)) for reason in (self.silent, self.unfit))
        )

    def recalled(self, move):
        """All speakers ended while its group was split, and the statuses name both nodes."""
        ended = (touching(self.when.ended(name), move.at, move.at) for name in self.setup.names)
        has_partner = any(
            self.node_of(ip, move.at - LATE_S) == move.new for ip in self._partners(move)
        )
        return has_partner and all(ended)

    def reordered(self, move):
        """Its Service got another first address while no speaker ran to note the former one."""
        when, firsts, partners = self.when, {}, {*map(str, self._partners(move))}
        for step in (step for step in when.steps if step.kind == "service"):
            name, first = step.words[0], step.words[1:2]
            is_new = firsts.setdefault(name, first) != first and not partners.isdisjoint(first)
            firsts[name] = first
            span = (step.at, when.known_at(step.at))
            if is_new and all(touching(when.ended(node), *span) for node in self.setup.names):
                return step.at < move.at
        return False

    def joined(self, move):
        """It must be with an address that another node had before they were joined.

        Until all speakers know of that, it may also follow its former partner.
        """
        joins = [
            (layout.at, ip)
            for before, layout in pairwise(self.run.layouts)
            if 0 <= layout.at <= move.at
            for ip in layout.groups.get(move.ip, set()) - before.groups.get(move.ip, set())
            if ip in before.groups
        ]
        return any(
            {self.node_of(ip, at), self.node_of(ip, move.at)} != {move.old}
            or (self.node_of(move.ip, at) != move.old and move.at < self.when.known_at(at))
            for at, ip in joins
        )

    def parted(self, move):
        """It follows a former partner: its owner has not seen the edit that parts them."""
        return any(
            self.node_of(ip, move.at + 0.01) == move.new
            for before, layout in pairwise(self.run.layouts)
            if 0 <= layout.at <= move.at < self.when.known_at(layout.at)
            for ip in before.groups.get(move.ip, set()) - layout.groups.get(move.ip, set())
        )

    def failback(self, move):
        """It goes to a node that could not have it before, or that an annotation had passed by."""
        when = self.when
        if when.annotations(move.at - LATE_S, move.at).isdisjoint({"none", "failback=2s"}):
            return False
        partners = self._partners(move)
        earlier = [each for each in self._before(move.at - 0.01) if each.ip in partners]
        unable = when.of(UNFIT, move.new) + when.unheard(move.new) + when.ended(move.new)
        unable = [(start, when.known_at(end)) for start, end in unable]
        was_placed = bool(when.annotations(-1, move.at) - {"none", "failback=2s"})
        return was_placed or any(
            (each.old and each.at >= 0) or covers(unable, each.at, after_s=LATE_S)
            for each in earlier
        )

    def balance(self, move):
        """It parts from a sibling, or evens the nodes out."""
        annotations = self.when.annotations(move.at - LATE_S, move.at)
        times = (move.at - LATE_S, move.at - 0.01, move.at + 0.01, move.at + 0.1)
        siblings = {
            sibling
            for layout in self.run.layouts
            for ip in self._partners(move)
            for other in layout.siblings.get(ip, ())
            for sibling in layout.groups[other] - {move.ip}
        }
        if "spread, failback=immediate" in annotations:
            siblings |= self.run.cache.keys() - self.run.layout_at(move.at).groups[move.ip]
        is_crowded = any(self.node_of(ip, at) == move.old for ip in siblings for at in times)
        return is_crowded and annotations != {"failback=never"}

    def node_of(self, ip, at):
        return next((each.new for each in reversed(self._before(at)) if each.ip == ip), None)

    def _follows(self, spans, move):
        """Return whether a move was decided in these spans; its frame may have been held up."""
        held = self.when.of((*SILENT, "pause"), move.new) + self.when.of(("loss",))
        held = touching(merged(held), move.at - LATE_S, move.at)
        return touching(spans, min((move.at, *(start for start, _ in held))) - LATE_S, move.at)

    def _before(self, at):
        return [each for each in self.run.changes if each.at < at]

    def _partners(self, move):
        """Return the addresses that have been in one group with this one."""
        layouts = (each for each in self.run.layouts if each.at <= move.at)
        return {ip for layout in layouts for ip in layout.groups.get(move.ip, ())}
