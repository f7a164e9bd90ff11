"""The commands elect from the inputs that the speakers have derived from the gossip."""

import msgspec
import pytest
from tests.programs.asking import containers, survey
from tests.programs.cluster import in_virtual_time, running
from tests.programs.objects import BGP, FRR_K8S, LAYER2, spec

from ferrolb.decisions.announce import session_id
from ferrolb.decisions.election import MARK, gossip_inputs, read_report, with_report
from ferrolb.diagnostics.collect import ask_status
from ferrolb.diagnostics.snapshot import Decisions

NODES = ["n1", "n2"]
LOST_INTERFACE = spec(LAYER2, interfaces=["eth0", "eth9"])


async def decisions_in(cluster):
    reader = survey(cluster)
    await ask_status(reader)
    return Decisions(reader.snapshot())


def inputs_of(decisions):
    view = decisions.view
    return view.rules, view.lost_interfaces, view.fitness, decisions.election.links.sessions


@pytest.mark.parametrize(
    "patch",
    [BGP, FRR_K8S, LOST_INTERFACE],
    ids=["a session with one family", "frr-k8s", "a lost interface"],
)
@in_virtual_time
async def test_commands_have_the_speakers_inputs(patch, monkeypatch):
    derived = []

    def record(by_node, **options):
        derived.append(gossip_inputs(by_node, **options))
        return derived[-1]

    monkeypatch.setattr("ferrolb.speaker.members.metadata.gossip_inputs", record)
    async with running(NODES, patch, containers(), for_s=30) as cluster:
        rules, lost_interfaces, fitness, sessions = inputs_of(await decisions_in(cluster))
    heard = derived[-1]
    assert (rules, fitness, sessions) == (heard.rules, heard.fitness, heard.sessions)
    assert lost_interfaces == {
        node: names for node, lost in heard.lost_interfaces.items() if (names := lost - {"/"})
    }
    assert any(sessions.values()) == (patch in (BGP, FRR_K8S))
    assert bool(lost_interfaces) == (patch == LOST_INTERFACE)


@in_virtual_time
async def test_a_report_of_an_earlier_release_is_completed_from_its_other_fields():
    """Its mark has neither the BGP sessions nor the lost interfaces."""
    async with running(NODES, BGP | LOST_INTERFACE, containers(), for_s=30) as cluster:
        current, stored = await decisions_in(cluster), await decisions_in(cluster)
    for node, facts in stored.facts.items():
        mark = with_report(MARK, read_report(facts.gossip.mark.encode())).decode()
        gossip = msgspec.structs.replace(facts.gossip, mark=mark, is_mark_complete=False)
        stored.facts[node] = msgspec.structs.replace(facts, gossip=gossip)
    assert current.view.lost_interfaces
    assert inputs_of(stored)[:-1] == inputs_of(current)[:-1]
    both = {session_id("r", version) for version in (4, 6)}  # it does not say which one is used
    assert stored.election.links.sessions == dict.fromkeys(NODES, both)
