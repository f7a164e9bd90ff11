"""One node's passes over Services, by the plain rule, with the real announcer and no I/O."""

import json
from dataclasses import replace
from ipaddress import ip_address, ip_network
from types import MappingProxyType

from tests.fakes.event_recorder import FakeRecorder
from tests.support.frames import mac_of

from ferrolb.decisions.announce import Sharers, View
from ferrolb.decisions.failover import Decide, Ownership, Withdraw
from ferrolb.decisions.liveness import Speaker
from ferrolb.model import (
    AddressEntry,
    L2Advertisement,
    Node,
    NodeName,
    Pool,
    PoolName,
    PoolSet,
    ServiceKey,
)
from ferrolb.platform.kube import (
    AnnouncedServiceObject,
    Cache,
    EndpointIndex,
    EndpointSliceObject,
    ObjectKey,
    decode_announced_service,
    decode_endpoint_slice,
)
from ferrolb.platform.telemetry import ClientMetrics, SpeakerMetrics, new_registry, render
from ferrolb.protocols.arp_ndp import Announcer, ArpBudget
from ferrolb.protocols.records import NodeInterface
from ferrolb.speaker.interfaces.announcer import AnnouncerHandle
from ferrolb.speaker.layer2.services import ServiceAnnouncer
from ferrolb.speaker.lifecycle import Lifecycle, Phase
from ferrolb.speaker.reports import Reports

NODE = NodeName("n1")
KEY = ServiceKey("default", "web")
IP = ip_address("192.0.2.1")
OTHER_IP = ip_address("192.0.2.2")


class AnnouncingSpeaker:
    """One node, one pool, one advertisement, one Service with an endpoint."""

    def __init__(self, node: NodeName = NODE):
        self.node = node
        self.services: Cache[AnnouncedServiceObject] = Cache()
        self.slices: Cache[EndpointSliceObject] = Cache()
        self.recorder = FakeRecorder()
        self.touched: list[ServiceKey] = []
        self.reported: set[ServiceKey] = set()
        self.announcer = Announcer(refresh_s=0)
        self.endpoints = EndpointIndex(lambda _key: None)
        self.slices.subscribe(self.endpoints.on_change)
        self.registry = new_registry()
        self.life = Lifecycle(Phase.RESUMING)
        self.now = 0.0
        self.wakes: list[float] = []
        self.machine = Ownership(
            node,
            failover_s=0.3,
            grace_s=0.0,
            budget=ArpBudget(),
            chance=lambda: 0.5,
            node_at=lambda _: None,
            now=0.0,
        )
        self.machine.on_members({node: Speaker(protocol=0)}, now=0.0)
        self.set_interfaces("eth0", "eth1")
        self.machine.on_joined(now=0.0)
        self.machine.take_actions(now=0.0)
        self.announcer.set_listener(self.machine)
        self.passes = ServiceAnnouncer(
            decide=lambda *known: self.machine.services.decide(*known, now=self.now),
            services=self.services,
            sharers=Sharers(self.endpoints.endpoints),
            announcer=AnnouncerHandle(
                announcer=self.announcer,
                now=lambda: self.now,
                catch_up=lambda: None,
                changed=lambda: self.wakes.append(self.now),
            ),
            reports=Reports(
                node=node,
                metrics=SpeakerMetrics(self.registry, node=node),
                client_metrics=ClientMetrics(self.registry),
                recorder=self.recorder,
                status_changed=self.touched.append,
                is_resumed=lambda key: self.life.is_resuming and key in self.reported,
            ),
            life=self.life,
        )
        self.passes.set_interfaces(("eth0", "eth1"), usable=frozenset())
        self._version = 0
        self.set_slice()
        self.set_service()
        self.passes.set_view(view())

    def set_service(self, *ips, kind="LoadBalancer", name=KEY.name, uid="u-web", **spec):
        self._version += 1
        ingress = [{"ip": ip} for ip in ips or (str(IP),)]
        self.services.put(
            decode_announced_service(
                json.dumps(
                    {
                        "metadata": {
                            "namespace": KEY.namespace,
                            "name": name,
                            "uid": uid,
                            "resourceVersion": str(self._version),
                        },
                        "spec": {"type": kind, **spec},
                        "status": {"loadBalancer": {"ingress": ingress}},
                    }
                ).encode()
            )
        )

    def set_interfaces(self, *names):
        self.machine.set_interfaces(
            [NodeInterface(name=name, mac=mac_of(1)) for name in names], {}, now=self.now
        )

    def set_slice(self, *, ready=True):
        self._version += 1
        self.slices.put(
            decode_endpoint_slice(
                json.dumps(
                    {
                        "metadata": {
                            "namespace": KEY.namespace,
                            "name": "web-1",
                            "resourceVersion": str(self._version),
                            "labels": {"kubernetes.io/service-name": KEY.name},
                        },
                        "ports": [{"port": 8080}],
                        "endpoints": [{"nodeName": NODE, "conditions": {"ready": ready}}],
                    }
                ).encode()
            )
        )

    def delete_service(self):
        self._version += 1
        self.services.remove(ObjectKey(*KEY), str(self._version))

    def run(self, key=KEY):
        """Make one pass; it never waits, so it needs no event loop."""
        try:
            self.passes.reconcile(key).send(None)
        except StopIteration as done:
            return done.value
        raise AssertionError("a pass has waited")

    def act(self):
        """Do what the machine wants after a frame."""
        for action in self.machine.take_actions(now=self.now):
            if isinstance(action, Withdraw):
                self.announcer.withdraw(action.key, now=self.now)
            elif isinstance(action, Decide):
                self.run()

    def hear_claim(self):
        self.machine.on_frame("eth0", IP, mac_of(2), is_answer=False, now=self.now)
        self.act()

    def uids_told(self):
        return [event.subject.uid for event in self.recorder.events]

    def metrics(self):
        text = render(self.registry)[0].decode()
        return [line for line in text.splitlines() if line.startswith("metallb_speaker_announced{")]


def view(**changes):
    pool = Pool(
        name=PoolName("p"),
        entries=(AddressEntry(text="192.0.2.0/24", prefixes=(ip_network("192.0.2.0/24"),)),),
    )
    advertisement = L2Advertisement(name="a", nodes=frozenset({NODE}))
    return View(
        pools=PoolSet(pools=MappingProxyType({pool.name: pool})),
        advertisements={pool.name: (replace(advertisement, **changes),)},
        nodes={NODE: Node(name=NODE)},
    )
