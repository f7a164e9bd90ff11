"""Speakers that write their ServiceL2Status objects to one API in memory."""

from typing import TYPE_CHECKING

from prometheus_client import CollectorRegistry
from tests.support.background import in_background

from ferrolb.model import InterfaceRule, NodeName, ServiceKey
from ferrolb.platform.kube import PodOwner, ServiceStatusWriter
from ferrolb.platform.telemetry import ClientMetrics
from ferrolb.speaker.service_status import ServiceStatusReconciler

if TYPE_CHECKING:
    from ferrolb.speaker.service_status_plan import Share

WEB = ServiceKey("default", "web")
ALL = InterfaceRule()


class Speaker:
    def __init__(self, api, name):
        self.name = name
        self.announced: dict[ServiceKey, InterfaceRule] = {}
        self.shares: dict[ServiceKey, dict[NodeName, Share]] = {}
        self.duplicates = {}
        self.reconciler = ServiceStatusReconciler(
            node=NodeName(name),
            statuses=api.watch(),
            writer=ServiceStatusWriter(
                api, namespace="metallb-system", metrics=ClientMetrics(CollectorRegistry())
            ),
            announced=self.announced.get,
            shares=lambda key: self.shares.get(key, {}),
            report_duplicates=self.duplicates.__setitem__,
        )
        self.owner = PodOwner(f"pod-{name}", f"uid-pod-{name}")

    def announce(self, *keys, rule=ALL):
        for key in keys:
            self.announced[key] = rule
            self.reconciler.touch(key)

    def withdraw(self, *keys):
        for key in keys:
            del self.announced[key]
            self.reconciler.touch(key)


def running(*speakers):
    return in_background(*(speaker.reconciler.run(speaker.owner) for speaker in speakers))
