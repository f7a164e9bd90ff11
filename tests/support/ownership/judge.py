"""The invariants of every story, as its clients and its switch would check them."""

import traceback
from dataclasses import replace
from math import inf
from typing import NamedTuple

from tests.support.ownership.reasons import LATE_S, Reasons
from tests.support.ownership.run import ASK_S, Run
from tests.support.ownership.timeline import (
    ENDED,
    SILENT,
    UNFIT,
    UNHEARD,
    Timeline,
    covers,
    merged,
    touching,
)

from ferrolb.decisions.announce import addresses_of
from ferrolb.decisions.election import elect

SETTLE_S = 25
"""After the last step, a cluster comes to rest within this time."""

TAKEOVER_S = 0.2
"""After the failover time, a successor announces within this time."""

ANSWER_S = 2.0
"""A new client is answered within this time, unless several things go wrong together."""

LATE_ANSWER_S = 15.0
"""The same whatever happens: speakers wait up to 10 s from the suspicion of a successor."""

RESEND_S = 0.2
"""A node that is reachable for so long gets the messages that wait for it."""

MOST_ARP = 12


class Fault(NamedTuple):
    invariant: str
    detail: str

    def __str__(self):
        return f"{self.invariant}: {self.detail}"


def faults_of(story, *, report=None):
    """Play a story, and return the first breach of each invariant."""
    run = Run(story)
    try:
        run.play()
        _settle(run)
    except Exception as error:  # noqa: BLE001 - to be shrunk like any other fault
        return [Fault(f"no {type(error).__name__}", traceback.format_exc(limit=-3))]
    for move in run.changes if report else ():
        report(f"{move.at:7.3f} {move.ip}: {move.old} -> {move.new} ({Reasons(run).of(move)})")
    first = {}
    for check in (_at_rest, _moves, _deaths, _answers, _waits, _budget):
        for fault in check(run):
            first.setdefault(fault.invariant, fault)
    return [*first.values()]


def _settle(run):
    run.run(run.setup.failover_s + 1.0)
    calm_s = 0
    for _ in range(SETTLE_S):
        every = {each.node.name for each in run.processes}
        is_whole = all(each.has_decided and every <= {*each.members} for each in run.processes)
        calm_s = calm_s + 1 if is_whole and not any(_at_rest(run)) else 0
        if calm_s > 2:
            return
        if run.no_gateway or not run.setup.has_gateway:  # a lone node needs a witness
            run.ask_once()
        run.run(1.0)


def _at_rest(run):
    for ip, group in run.groups.items():
        able = [name for name, node in run.nodes.items() if run.is_able(node, ip)]
        able = [name for name in able if not run.nodes[name].maintenance] or able
        names = run.announcers(ip)
        if len(names) > 1 or (able and not names):
            yield Fault("one node at rest", f"{names} announce {ip}")
        elif not able:
            continue
        elif names[0] not in able:
            yield Fault("an able node at rest", f"{names[0]} has {ip}, and not one of {able}")
        elif names != [run.cache.get(ip)] and not _was_silent_unawares(run, names[0], ip):
            yield Fault("clients follow", f"{names[0]} has {ip}, not {run.cache.get(ip)}")
        elif any(names[0] not in run.announcers(other) for other in group):
            yield Fault("a group is together", f"{ip} is on {names[0]} without its partner")
        elif _is_hashed(run, ip) and names[0] != elect(ip, able, scores={})[0]:
            yield Fault("failback", f"{ip} stays on {names[0]}")
    for process in run.processes:
        for ip in sorted({*process.announcer.addresses} - run.groups.keys(), key=int):
            yield Fault("no leftover", f"{process.node.name} announces {ip}")


def _was_silent_unawares(run, name, ip):
    """A speaker does not notice that a card with a carrier loses frames, unless another tells it.

    None does if the gossip uses another card, or if its successor has died meanwhile.
    """
    when = Timeline(run.story)
    if run.setup.has_second_card:
        return when.of(("silence",), name)
    deaths = (at for at, end in when.of(("off", "shutdown"), run.cache.get(ip)) if end == inf)
    silences = merged(when.of(("silence", "deaf"), name), gap_s=RESEND_S)
    return any(covers(silences, at, after_s=RESEND_S) for at in deaths)


def _is_hashed(run, ip):
    """Return whether MetalLB's election for this address alone says where its group belongs."""
    group = run.groups[ip]
    firsts = {ips[0] for ips in map(addresses_of, run.services) if group.intersection(ips)}
    is_alone = firsts == {ip} and not any(run.layouts[-1].siblings[each] for each in group)
    return is_alone and run.layouts[-1].at < 0 and run.setup.annotation in {"none", "failback=2s"}


def _moves(run):
    reasons = Reasons(run)
    for move in run.changes:
        text = f"{move.ip} went from {move.old} to {move.new} at {move.at:.3f}"
        if reasons.of(move) is None:
            yield Fault("no move without a reason", text)
        elif reasons.lacks_consent(move):
            yield Fault("no handover without consent", text)


def _deaths(run):
    """A node that dies while all speakers are well is replaced in time, behind any firewall."""
    story, setup, reasons = run.story, run.setup, Reasons(run)
    kinds = {"off"} if setup.has_second_card else {"off", "silence", "unplug"}
    for step in (step for step in story.steps if step.kind in kinds):
        rest = Timeline(replace(story, steps=[each for each in story.steps if each is not step]))
        due = step.at + setup.failover_s + TAKEOVER_S
        if touching(rest.of(("no-gateway",)), step.at, due):
            due += ASK_S if rest.of(("clients",)) else inf
        others = (name for name in setup.names if name not in step.words)
        has_successor = any(not touching(rest.of(UNFIT, name), step.at, due) for name in others)
        is_calm = not touching(rest.disturbed() + rest.filtered("tcp"), step.at - LATE_S, due)
        is_calm &= not any(step.at - LATE_S < move.at < step.at for move in run.changes)
        ips = [
            ip for ip in run.layout_at(step.at).groups if reasons.node_of(ip, step.at) in step.words
        ]
        if due < step.end and has_successor and is_calm:
            for ip in (ip for ip in ips if reasons.node_of(ip, due) in step.words):
                at = next((m.at for m in run.changes if m.ip == ip and m.at > due), inf)
                yield Fault("failover in time", f"{ip} moved {at - step.at:.3f} s after `{step}`")


def _answers(run):
    """Only a fault that keeps the record from a node excuses its second answer."""
    when = Timeline(run.story)
    disturbed, apart = when.disturbed(), when.unheard() + when.of(("loss",))
    for at, ip, _, answers, senders in (asked for asked in run.asked if len(asked.senders) > 1):
        if any(move.ip == ip and abs(move.at - at) < 0.005 for move in run.changes):
            continue
        if len(answers) > 1 and not covers(apart, at, after_s=LATE_S):
            yield Fault("one MAC address", f"{sorted(answers)} answered for {ip} at {at:.3f}")
        elif not touching(disturbed, at - LATE_S, at + 0.5):
            yield Fault("one answer", f"{senders} answered for {ip} at {at:.3f}")


def _waits(run):
    when, setup = Timeline(run.story), run.setup
    events = when.of((*UNHEARD, *ENDED, *UNFIT, "loss", "no-api")) + when.filtered("udp")
    events += [(at, at) for at, _ in when.of(("service",))]
    # a speaker cannot serve what it does not know of, nor notice a silent second card
    excused = [(at, when.known_at(at)) for at, _ in when.of(("service",))]
    excused += when.of(("loss",))
    excused += when.of(SILENT) if setup.has_second_card else []
    for at, ip, first_at, _, _ in run.asked:
        if at - first_at > ANSWER_S + setup.failover_s and not touching(excused, first_at, at):
            is_single = len(touching(events, first_at - 6, at)) <= 1
            if is_single or at - first_at > LATE_ANSWER_S + setup.failover_s:
                yield Fault("an answer", f"a client asked for {ip} from {first_at:.3f} to {at:.3f}")


def _budget(run):
    if len({ip for layout in run.layouts for ip in layout.groups if ip.version == 4}) <= 3:
        for node in (node for node in run.nodes.values() if node.most_arp > MOST_ARP):
            yield Fault("the budget", f"{node.name} sent {node.most_arp} ARP frames in a second")
