"""The manual's limits of failover. Each rule recognizes one in any story.

`tests/simulation/stories/exceptions.txt` has an example of each, below the rule's name.
"""

from ipaddress import IPv6Address
from math import inf
from typing import NamedTuple

from tests.support.limits import Limits
from tests.support.ownership.nodes import Network
from tests.support.ownership.run import WARM_UP_S
from tests.support.ownership.story import Story

DETAILS = "protocols/failover.md"

REJOIN_S = 5.0
"""The sides of a partition find each other within this time after its end."""

MERGE_S = 10.0
"""Then all speakers agree on the records again."""

HANG_S = 12.5
"""The gossip notices a hanging speaker within 2.5 s, which then keeps its addresses for 10 s."""

CHECK_S = 10.0
"""The "several seconds" of the forwarding check."""

CONFIRM_S = 4.0
"""A speaker reports a fault of its own node once it has lasted 3 s, in the next round."""

ANNOUNCING_S = 4.4
"""From the first gratuitous frame of a series to the last."""

FIRST_HOST_S = 15.0
"""From a speaker's start until its forwarding check has asked each known host."""

ABSENCES = ("restart", "crash", "killall", "shutdown", "off")
"""The steps that end a speaker."""

DISCONNECTIONS = ("silence", "deaf", "unplug")
API_LOSSES = ("no-api", "refused-api")


class Breach(NamedTuple):
    """A moment at which a promise does not hold."""

    at: float
    ip: object
    what: str
    node: str | None
    lasts_s: float
    """For how long it has not, since the last change; infinity once all should be at rest."""
    story: Story
    moves: list

    def __str__(self):
        return f"{self.ip} at {self.at:.2f}, on {self.node}"

    @property
    def setup(self):
        return self.story.setup

    @property
    def is_outage(self):
        return self.what in {"unserved", "unanswered"}

    @property
    def is_new(self):
        """Whether an edit during the story has named the address."""
        return any(step.at >= 0 and str(self.ip) in step.words for step in self.past("service"))

    @property
    def lacks_source(self):
        """Whether no node has an address from which to probe this one."""
        return isinstance(self.ip, IPv6Address) and not self.setup.has_ipv6

    @property
    def has_no_probes(self):
        return self.lacks_source or self.setup.network is Network.ISOLATED

    @property
    def others(self):
        return [name for name in self.setup.names if name != self.node]

    def steps(self, *kinds, on=None, within_s=0.0):
        """Return the steps of these kinds that hold now, or have held a moment ago."""
        return [
            step
            for step in self.story.steps
            if step.kind in kinds
            and step.at <= self.at < step.end + within_s + 1e-9
            and (on is None or step.words[:1] in {(on,), ("all",)})
        ]

    def past(self, *kinds, on=None):
        """Return the steps of these kinds that have begun."""
        return self.steps(*kinds, on=on, within_s=inf)

    def gossip_cuts(self, *, within_s=REJOIN_S):
        """Return the steps that keep speakers which run from hearing each other."""
        filters = self.steps("drop", "reject", within_s=within_s)
        cuts = [step for step in filters if step.words[0] == "ip"]
        if {step.words[0] for step in filters} >= {"tcp", "udp"}:
            cuts += (step for step in filters if step.words[0] in {"tcp", "udp"})
        return cuts + self.steps("no-gossip", within_s=within_s)

    def drops(self, node):
        """Return the steps by which a node drops traffic, although other nodes reach it."""
        kinds = ["no-rules", "no-forwarding", "killall"]
        kinds += () if self.setup.is_local else ("no-overlay",)
        kinds += DISCONNECTIONS if self.setup.has_second_card else ()
        kinds += ("no-ndp",) if isinstance(self.ip, IPv6Address) else ()
        return self.steps(*kinds, on=node) if node else []

    def is_gone(self, node):
        """Return whether a node's kernel answers nothing."""
        return bool(self.steps("off", "shutdown", *DISCONNECTIONS, on=node))

    def is_healthy(self, node):
        return not (self.drops(node) or self.is_gone(node) or self.steps(*ABSENCES, on=node))


LIMITS = Limits()


# Slower than the failover time


@LIMITS.stated("failover.md", "with `--failover-profile=metallb` | moves | 5 to 8 s")
def metallbs_failover(breach):
    return breach.is_outage and not breach.setup.protocol and breach.lasts_s < 8


@LIMITS.stated("failover.md", "[does not serve](forwarding.md) | moves | several seconds")
def the_forwarding_check_takes_seconds(breach):
    return breach.is_outage and breach.drops(breach.node) and breach.lasts_s < CHECK_S


@LIMITS.stated("forwarding.md", "its probes begin anew, and the move can take 20 s")
def a_prober_begins_anew(breach):
    gaps = [gap for name in breach.others for gap in breach.past("pause", *ABSENCES, on=name)]
    is_disturbed = any(drop.at < gap.end for drop in breach.drops(breach.node) for gap in gaps)
    return breach.is_outage and is_disturbed and breach.lasts_s < 2 * CHECK_S


@LIMITS.stated(DETAILS, "the elected node does not announce a new address | 4 s")
def the_elected_node_misses_a_new_address(breach):
    """Each further node that misses it too costs 2 s more."""
    names = breach.setup.names
    unaware = [name for name in names if breach.steps("pause", *API_LOSSES, on=name)]
    return (
        breach.is_outage and breach.is_new and unaware and breach.lasts_s < 2.5 + 2 * len(unaware)
    )


@LIMITS.stated(DETAILS, "the owner has not noticed its loss of the API server | the new address")
def the_owner_misses_an_added_address(breach):
    is_blind = breach.steps("no-api")
    return breach.what == "unanswered" and is_blind and not breach.node and breach.lasts_s < 6.5


@LIMITS.stated(DETAILS, "A Service gains an address while the owner's speaker hangs")
def the_owner_hangs_as_an_address_is_added(breach):
    hangs = breach.steps("pause")
    return breach.what == "unanswered" and hangs and not breach.node and breach.lasts_s < 13.5


@LIMITS.stated(DETAILS, "These timeouts grow by up to 10 s if the node that should act is")
def the_successor_is_unreachable_on_the_gossip_port(breach):
    """Its kernel answers, and the others could not see whether its speaker has ended."""

    def has_ended_unseen(name):
        cuts = [*breach.past(*DISCONNECTIONS, on=name), *breach.gossip_cuts(within_s=inf)]
        ends = breach.steps(*ABSENCES, on=name)
        return any(cut.at <= end.at < cut.end + REJOIN_S for cut in cuts for end in ends)

    is_in_doubt = breach.gossip_cuts() or any(map(has_ended_unseen, breach.others))
    is_in_time = breach.lasts_s < breach.setup.longest_failover_s + 12.5
    return breach.is_outage and len(breach.others) > 1 and is_in_doubt and is_in_time


@LIMITS.stated(DETAILS, "Three nodes fail together, among them the owner")
def a_dead_successor_is_noticed_late(breach):
    failed = [name for name in breach.others if not breach.is_healthy(name)]
    is_crowd = len(failed) > 1 and any(map(breach.is_gone, failed))
    is_in_time = breach.lasts_s < 2 * breach.setup.longest_failover_s + 2.5
    is_dead = breach.node and breach.is_gone(breach.node)
    return breach.is_outage and is_dead and is_crowd and is_in_time


@LIMITS.stated(DETAILS, "If the owner's speaker hangs, new clients wait until its grace ends early")
def a_stranger_hangs(breach):
    hangs = breach.steps("pause", on=breach.node)
    return breach.what in {"unanswered", "moving"} and hangs and _have_never_met(breach)


# Outages


@LIMITS.stated("forwarding.md", "a fault that only probes detect, if no Service has [conclusive")
def no_probe_is_conclusive(breach):
    """That needs the policy Cluster, a prober and a control, and a Pod on another node."""
    drops = breach.drops(breach.node)
    if not (breach.is_outage and drops and all(step.kind == "no-rules" for step in drops)):
        return False
    helpers = [name for name in breach.others if breach.is_healthy(name)]
    homes = [name for name in breach.others if not breach.steps("no-endpoint", on=name)]
    is_hidden = breach.setup.network is Network.ISOLATED
    return breach.setup.is_local or is_hidden or len(helpers) < 2 or not homes


@LIMITS.stated("forwarding.md", "for an IP family in which the nodes have no addresses on a common")
def no_probe_has_a_source_address(breach):
    drops = breach.drops(breach.node)
    needs_probes = drops and all(step.kind == "no-rules" for step in drops)
    return breach.is_outage and needs_probes and breach.lacks_source


@LIMITS.stated("forwarding.md", "if the node has never passed the check")
def the_node_has_not_passed_the_check(breach):
    """Its speaker has started or its link has returned, and the fault had not been reported."""
    absences = breach.past(*ABSENCES, "unplug", on=breach.node)
    return breach.is_outage and any(
        absence.at < drop.at + CONFIRM_S and drop.at < absence.end + CONFIRM_S
        for drop in breach.drops(breach.node)
        for absence in absences
        if absence.end <= breach.at
    )


@LIMITS.stated("forwarding.md", "if the node has never passed the check")
def the_node_has_not_heard_a_host_yet(breach):
    """A new speaker asks the other nodes first, which on isolated ports do not answer."""
    starts = [-WARM_UP_S, *(step.end for step in breach.past(*ABSENCES, on=breach.node))]
    cuts = (step for step in breach.drops(breach.node) if step.kind in DISCONNECTIONS)
    is_early = any(start <= cut.at < start + FIRST_HOST_S for cut in cuts for start in starts)
    return breach.is_outage and is_early and breach.setup.network is Network.ISOLATED


@LIMITS.stated(DETAILS, "A node drops the traffic, and the forwarding check cannot prove it")
def neither_its_speaker_nor_probes_see_the_fault(breach):
    is_absent = breach.steps("restart", "crash", on=breach.node)
    return breach.is_outage and breach.drops(breach.node) and is_absent and breach.has_no_probes


@LIMITS.stated(DETAILS, "The address moves 4 to 10 s after the other speakers notice the silence.")
def a_hanging_speaker_cannot_report_its_fault(breach):
    hangs = breach.steps("pause", on=breach.node)
    is_in_grace = any(breach.at < hang.at + HANG_S + 1 for hang in hangs)
    return breach.is_outage and breach.drops(breach.node) and is_in_grace


@LIMITS.stated("forwarding.md", "if more than half of the eligible nodes fail")
def most_nodes_drop_the_traffic(breach):
    eligible = [
        name
        for name in breach.setup.names
        if not breach.steps("off", "shutdown", "killall", on=name)
        and not (breach.setup.is_local and breach.steps("no-endpoint", on=name))
    ]
    failing = [name for name in eligible if breach.drops(name)]
    return breach.is_outage and breach.node in failing and len(failing) > len(eligible) / 2


@LIMITS.stated(DETAILS, "or if the speakers have never met in the gossip")
def no_speaker_hears_that_the_node_drops_the_traffic(breach):
    return breach.is_outage and breach.drops(breach.node) and _have_never_met(breach)


@LIMITS.stated(DETAILS, "and the gossip is cut before the forwarding check has acted")
def the_gossip_is_cut_before_the_check_acts(breach):
    return breach.is_outage and any(
        cut.at < drop.at + CHECK_S
        for cut in breach.gossip_cuts()
        for drop in breach.drops(breach.node)
        if drop.kind in {"no-rules", "no-forwarding", "no-overlay"}
    )


@LIMITS.stated(DETAILS, "No speaker has the API server, and the owner loses its Pod")
def no_speaker_learns_that_the_pod_is_gone(breach):
    able = [name for name in breach.others if not breach.steps("no-endpoint", on=name)]
    is_unknown = all(breach.steps(*API_LOSSES, on=name) for name in (breach.node, *able))
    return breach.is_outage and is_unknown and breach.steps("no-endpoint", on=breach.node)


@LIMITS.stated(DETAILS, "Kubelet and Pods are killed, port 10250 is filtered, and no probe has")
def a_firewall_hides_that_the_kubelet_is_killed(breach):
    filters = breach.past("drop", "reject", "limit")
    is_hidden = any(step.words[0] in {"kubelet", "all-but-gossip", "ip"} for step in filters)
    kills = breach.steps("killall", on=breach.node)
    pod_changes = [
        at for step in breach.past("terminating", "no-endpoint") for at in (step.at, step.end)
    ]
    has_new_lane = any(
        kill.at - CONFIRM_S <= at <= breach.at for kill in kills for at in pod_changes
    )
    return breach.is_outage and kills and is_hidden and (breach.has_no_probes or has_new_lane)


@LIMITS.stated(DETAILS, "Kubelet and Pods are killed while all other speakers restart")
def no_speaker_sees_that_the_kubelet_is_killed(breach):
    def was_absent(name, at):
        absences = breach.past(*ABSENCES, on=name)
        return any(step.at <= at + CONFIRM_S and at < step.end + CONFIRM_S for step in absences)

    return (breach.is_outage or breach.what == "moving") and any(
        all(was_absent(name, kill.at) for name in breach.others)
        for kill in breach.steps("killall", on=breach.node)
    )


@LIMITS.stated(DETAILS, "One of two nodes without a gateway receives nothing, but sends")
def a_deaf_node_has_no_witness(breach):
    is_alone = len(breach.setup.names) == 2 and not breach.setup.has_gateway
    return breach.is_outage and is_alone and breach.steps("deaf", on=breach.node)


@LIMITS.stated(DETAILS, "A node stops receiving, but still sends, just after it has taken an")
def a_deaf_node_ends_its_announcements(breach):
    returns = [at for at, ip, _, new in breach.moves if ip == breach.ip and new == breach.node]
    return breach.is_outage and any(
        deaf.at <= at <= breach.at < deaf.at + ANNOUNCING_S + 1
        for deaf in breach.steps("deaf", on=breach.node)
        for at in returns
    )


@LIMITS.stated(DETAILS, "A node that receives nothing takes a new address, and the switch hides")
def a_deaf_node_takes_a_new_address(breach):
    is_hidden = breach.setup.network is not Network.PLAIN
    is_deaf = breach.steps("deaf", on=breach.node)
    return breach.what == "unserved" and breach.is_new and is_hidden and is_deaf


@LIMITS.stated(DETAILS, "The last node hears neither its gateway nor another node")
def a_firewall_hides_the_only_witness(breach):
    """The owner's speaker is absent, and its kernel answers neither pings nor at the port."""
    filtered = {step.words[0] for step in breach.steps("drop", "reject")}
    blocks_pings = not filtered.isdisjoint({"ip", "echo", "all-but-gossip"})
    blocks_port = not filtered.isdisjoint({"ip", "tcp"}) or breach.steps("no-gossip")
    is_hidden = blocks_pings and blocks_port and breach.steps("restart", "crash")
    is_alone = len(breach.setup.names) == 2 and not breach.setup.has_gateway
    return breach.is_outage and is_hidden and is_alone and breach.lasts_s < 8


@LIMITS.stated(DETAILS, "The last node hears neither its gateway nor another node")
def the_last_node_waits_for_a_client(breach):
    """The judge's own clients ask at the end, so this excuses nothing after their first seconds."""
    is_last = sum(not breach.is_gone(name) for name in breach.setup.names) == 1
    has_no_gateway = breach.steps("no-gateway") or not breach.setup.has_gateway
    is_waiting = breach.is_outage or breach.what == "moving"
    return is_waiting and is_last and has_no_gateway and not breach.past("clients")


@LIMITS.stated(DETAILS, "The only successor dies while the former owner is cut off")
def the_former_owner_has_missed_the_takeover(breach):
    took_at = max(
        (at for at, ip, _, _ in breach.moves if ip == breach.ip and at <= breach.at), default=-inf
    )
    cuts = (step for name in breach.others for step in breach.past(*DISCONNECTIONS, on=name))
    return breach.what == "unserved" and any(
        cut.at <= took_at <= death.at <= cut.end + REJOIN_S
        for cut in cuts
        for death in breach.steps("off", "shutdown", *DISCONNECTIONS, on=breach.node)
    )


# Two answers, and addresses in the wrong place


@LIMITS.stated(DETAILS, "The gossip is cut, and the switch hides the nodes' frames from each other")
def the_gossip_is_cut_and_the_switch_hides_frames(breach):
    is_hidden = breach.setup.network is not Network.PLAIN
    is_double = breach.what in {"answered twice", "moving", "parted"}
    return is_double and is_hidden and breach.gossip_cuts(within_s=MERGE_S)


@LIMITS.stated("layer2.md", "they hear each other on the segment. One speaker withdraws after a")
def a_dispute_without_gossip_takes_a_moment(breach):
    """Each hears the other with its next announcement, which comes within 1.1 s."""
    return breach.what == "answered twice" and breach.gossip_cuts() and breach.lasts_s < 3.2


@LIMITS.stated(
    "layer2.md", "blocks UDP between the speakers, two nodes answer until the sides have"
)
def without_udp_the_former_owner_waits_for_the_gossip(breach):
    lacks_udp = any(step.words[0] == "udp" for step in breach.steps("drop", "reject"))
    has_returned = breach.steps(*DISCONNECTIONS, within_s=REJOIN_S)
    return breach.what == "answered twice" and lacks_udp and has_returned


@LIMITS.stated(DETAILS, "which looks like a speaker's exit, and a node regains NDP meanwhile")
def a_node_regains_ndp_behind_a_rejecting_firewall(breach):
    rejects = [cut for cut in breach.gossip_cuts() if cut.kind == "reject"]
    repairs = [step.end for step in breach.past("no-ndp") if step.end <= breach.at < step.end + 6]
    is_meanwhile = any(cut.at <= at for cut in rejects for at in repairs)
    return breach.what == "answered twice" and is_meanwhile


@LIMITS.stated(DETAILS, "Speakers have never met in the gossip | even in maintenance")
def speakers_have_never_met(breach):
    return breach.what in {"answered twice", "in maintenance"} and _have_never_met(breach)


@LIMITS.stated(DETAILS, "stops gossiping | 0.5 s | as in the row above, unless the owner still")
def an_owner_in_maintenance_cannot_hand_over_without_gossip(breach):
    return breach.what == "in maintenance" and breach.gossip_cuts(within_s=0.0)


@LIMITS.stated(DETAILS, "A node enters maintenance, and no other speaker has the API server")
def no_successor_learns_of_the_maintenance(breach):
    fit = [name for name in breach.others if not breach.steps("maintenance", on=name)]
    able = [name for name in fit if breach.is_healthy(name)]
    is_unknown = all(breach.steps(*API_LOSSES, on=name) for name in able)
    return breach.what == "in maintenance" and able and is_unknown


@LIMITS.stated(DETAILS, "A client waits, and no speaker can stand in.")
def no_speaker_can_stand_in(breach):
    """All speakers have restarted, and that of the owner is still missing."""
    have_restarted = all(breach.past("restart", "crash", on=name) for name in breach.others)
    is_missing = breach.steps("restart", "crash", on=breach.node, within_s=CONFIRM_S)
    return breach.what == "needless move" and have_restarted and is_missing


def _have_never_met(breach):
    return any(step.at == -inf for step in breach.gossip_cuts())
