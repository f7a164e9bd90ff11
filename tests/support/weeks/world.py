"""All that surrounds the programs in a week."""

from tests.support.weeks.clients import Segment
from tests.support.weeks.connections import Connections
from tests.support.weeks.kubernetes import Kubernetes
from tests.support.weeks.layout import SETTINGS, controllers_of, installation
from tests.support.weeks.machines import Machines, Trouble
from tests.support.weeks.router import Router
from tests.support.weeks.story import Way

from ferrolb.platform import clock


class World:
    def __init__(self, cluster, story):
        cluster.change(*installation(story))
        self.story = story
        self.settings = SETTINGS[story.settings]
        self.cluster = cluster
        for node in story.nodes:
            cluster[node].has_net_admin = self.settings.keeps_connections
        self.machines = Machines(cluster, story)
        self.kubernetes = Kubernetes(cluster, self.machines, story.apps)
        self.workloads = list(self.kubernetes.workloads.values())
        self.router = Router(cluster, self.machines, story, has_bfd=self.settings.is_production)
        self.segment = Segment(cluster, story)
        self.connections = Connections(self)
        self.routed_at = {workload: {} for workload in self.workloads}
        """When the router has last had a route from each node, or a backup."""
        self.day_began = clock.now()
        self.steps_today = []
        """Those that have begun."""
        self.ongoing = []
        self.stepped_at = clock.now()
        """When a step has last begun or ended."""
        self.is_rested = True
        """Whether all faults have ended, and the cluster has had the time to recover."""

    def start(self):
        for workload in self.workloads:
            self.kubernetes.apply_services(workload)
            if workload.app.way is Way.LAYER2:
                self.segment.add(workload.app.ip)
        self.kubernetes.reconcile()
        self.cluster.start(*controllers_of(self.story))
        for machine in self.machines.values():
            machine.start_speaker()

    def tick(self):
        self.kubernetes.reconcile()
        self.router.tick()
        self.segment.read_frames()
        for workload in self.workloads:
            if clients := self.clients_of(workload):
                clients.tick(serving=self.serving(workload))
            else:
                nodes = self.offers(workload) | self.router.backups(workload.app.ip)
                self.routed_at[workload] |= dict.fromkeys(nodes, clock.now())

    def clients_of(self, workload):
        """Return an app's clients on layer 2; None with BGP."""
        return self.segment.clients.get(workload.app.ip)

    def entrances(self, workload):
        """Return the nodes to which the router or the ARP cache sends an app's packets."""
        if clients := self.clients_of(workload):
            return {clients.cached} - {None}
        return self.router.next_hops(workload.app.ip)

    def offers(self, workload):
        """Return the `entrances` that the speakers offer, whatever the router's own policy."""
        is_routed = workload.app.way is Way.BGP
        return self.router.offers(workload.app.ip) if is_routed else self.entrances(workload)

    @property
    def has_cordon_flag(self):
        """Whether all running speakers have `--cordon-is-maintenance`."""
        speakers = self.machines.keys() & self.cluster.tasks.keys()
        return self.settings.is_production or speakers <= {*self.story.cordon_flag}

    def heeds_cordons(self, workload):
        return self.settings.moves_harmlessly(workload.app) or self.has_cordon_flag

    def in_maintenance(self, workload):
        """Return the nodes that should leave an app's traffic to others."""
        cordon = (Trouble.CORDONED,) if self.heeds_cordons(workload) else ()
        machines = self.machines.values()
        return {one.name for one in machines if one.has(Trouble.MAINTENANCE, *cordon)}

    def serving(self, workload):
        """Return the nodes that would serve a client's request, if it was sent to them."""
        unreachable = self.story.unreachable if workload.app.way is Way.LAYER2 else ()
        nodes = (node for node in self.machines if node not in unreachable)
        return {node for node in nodes if self.kubernetes.backends(workload, node)}
