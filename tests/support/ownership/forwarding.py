"""The forwarding check of a simulated speaker, as `speaker.forwarding` runs it."""

import asyncio

from tests.support.ownership.nodes import WAY_S, Network

from ferrolb.decisions.election import Rules
from ferrolb.decisions.forwarding import ROUND_S, ForwardingCheck, HostQuery, Peer, Sign, Target
from ferrolb.model import FaultCause
from ferrolb.protocols.syn import Reply


class Forwarding:
    def __init__(self, process, budget):
        self._process, self._world, self._node = process, process.world, process.node
        self._check = ForwardingCheck(
            process.node.name,
            announced=lambda: process.announcer.addresses,
            hosts_of=process.machine.known_hosts if process.node.has_second_card else lambda _: (),
            budget=budget,
            is_restarting=process.machine.nodes.is_restarting,
            is_unattended=process.machine.nodes.is_unattended,
        )
        process.machine.nodes.follow_probes(self._check.drops_traffic)

    def on_members(self):
        process, facts = self._process, self._process.machine.facts
        peers = {
            name: Peer(
                facts[name].interfaces if name in facts and not facts[name].is_returning else (),
                process.findings[name],
                judges_probation=bool(member.protocol),
            )
            for name, member in process.members.items()
            if name != self._node.name
            and name in process.findings
            and not (member.is_suspected or member.is_starting)
        }
        own = facts[self._node.name].interfaces
        may_move = Rules.SERVING in process.rules
        self._check.set_cluster(own, peers, may_move=may_move, is_starting=process.is_starting)
        self._publish()

    async def run(self):
        check, node, answers, seen = self._check, self._node, [], None
        while True:
            api, facts = self._process.api, self._process.machine.facts
            if seen != (inputs := (api, *facts.values())):
                seen, homes, is_local = inputs, api.endpoints.nodes, self._world.setup.is_local
                ips = api.groups if homes else ()
                check.set_targets({ip: Target(ip, "p", "eth0", 80, homes, is_local) for ip in ips})
                self.on_members()
            signs = {FaultCause.FORWARDING: node.no_forwarding, FaultCause.PODS: node.no_overlay}
            for cause, faults in signs.items():
                check.signs.on_readings(cause, {Sign(cause): not faults})
            queries = check.step(answers, now=self._world.now)
            answers = [Reply.PASSED if self._send(query) else Reply.NONE for query in queries]
            for name in check.deserted():
                self._process.machine.nodes.on_not_serving(name, now=self._world.now)
            self._publish()
            await asyncio.sleep(ROUND_S)

    def _publish(self):
        if self._node.protocol:
            obstacle = self._check.probation.failback_obstacle
            self._process.machine.set_failback_obstacle(obstacle, self._check.held)
        if self._process.own_findings != self._check.findings:
            self._process.own_findings = self._check.findings
            self._world.after(WAY_S, self._world.gossip)
        if self._process.machine.has_news:
            self._process.act()

    def _send(self, query):
        world, node = self._world, self._node
        if isinstance(query, HostQuery):
            self._process.heard.clear()
            for sent in self._process.announcer.probes_through(*query, None, is_ordinary=True):
                world.probe(node, sent, None)
            return query.ip in self._process.heard
        via = world.by_mac[query.mac]
        if world.setup.network is Network.ISOLATED or not world.delivers(via.name, query.ip):
            return False
        return all(map(world.passes, (node, via, via, node)))
