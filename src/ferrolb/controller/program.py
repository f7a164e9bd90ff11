"""The controller program: builds its parts, starts them in order, supervises them."""

from __future__ import annotations

import asyncio
from contextlib import closing
from typing import TYPE_CHECKING, Final

from ferrolb.controller.assigner import COMPONENT, Assigner
from ferrolb.controller.dead_endpoints import drop_dead_endpoints
from ferrolb.controller.decision_log import BYTES_PER_DAY
from ferrolb.controller.leader_election import Leadership, hold_identity
from ferrolb.controller.memberlist import MemberlistSecret
from ferrolb.controller.webhook import run_webhooks
from ferrolb.decisions.announce import UnannouncedReason
from ferrolb.model import ServiceKey, text_at
from ferrolb.model.rbac import Program
from ferrolb.platform.kube import (
    ConfigError,
    EventRecorder,
    OwnPod,
    RecorderSettings,
    RightEvents,
    Rights,
    allocated_from,
    connect,
    wait_for_lists,
)
from ferrolb.platform.runtime import (
    DecisionLog,
    Health,
    StartupError,
    require_definitions,
    serve_endpoints,
)
from ferrolb.platform.telemetry import (
    ControllerMetrics,
    PoolSample,
    PoolSamples,
    UnannouncedGauge,
    get_logger,
    new_registry,
)

if TYPE_CHECKING:
    from ferrolb.controller.options import ControllerOptions
    from ferrolb.platform.kube import ApiClient

GIVE_WAY_S: Final = 0.5
"""Seconds for which the leader pauses on finding that another controller also assigns addresses.

That controller takes no part in the election. The pause lets it finish its writes, and the leader
then adopts its assignments. Otherwise the two would overwrite each other for as long as they run.
"""


async def run_controller(options: ControllerOptions) -> None:
    """Run the controller until cancelled.

    Raises:
        StartupError: there is no usable cluster configuration, a port is taken, or the memberlist
            secret cannot be made.
    """
    rights = Rights(Program.CONTROLLER)
    try:
        client = connect(options.kubeconfig, rights=rights)
    except ConfigError as error:
        raise StartupError(str(error)) from error
    async with client:
        get_logger().info(
            "starting", server=client.server, namespace=options.namespace, lb_class=options.lb_class
        )
        await _Controller(client, options, rights).run()


class _Controller:
    """Owns the parts that outlast a term as leader: probes, metrics, webhooks, election."""

    def __init__(self, client: ApiClient, options: ControllerOptions, rights: Rights) -> None:
        self._client = client
        self._options = options
        self._rights = rights
        self._registry = new_registry()
        self._metrics = ControllerMetrics(self._registry)
        self._unannounced = UnannouncedGauge(self._registry, UnannouncedReason)
        self._health = Health(remarks=rights.lines)
        self._pod = OwnPod(client, namespace=options.namespace, name=options.pod_name)
        settings = RecorderSettings(component=COMPONENT, instance=options.pod_name)
        self._recorder = EventRecorder(client, settings, metrics=self._metrics)
        self._is_prepared = False
        self._decisions = DecisionLog(node="", bytes_per_day=BYTES_PER_DAY)
        self._assigner = self._make_assigner()
        self._registry.register(PoolSamples(self._samples))
        rights.subscribe(self._on_rights)

    def _make_assigner(self) -> Assigner:
        return Assigner(
            self._client,
            self._options,
            rights=self._rights,
            metrics=self._metrics,
            unannounced=self._unannounced,
            pod=self._pod,
            decisions=self._decisions,
        )

    def _samples(self) -> list[PoolSample]:
        return self._assigner.samples()

    def _assigned_addresses(self) -> dict[ServiceKey, list[str]]:
        return {
            ServiceKey(obj.metadata.namespace, obj.metadata.name): [
                text_at(entry, "ip") for entry in obj.ingress
            ]
            for obj in self._assigner.watches.services.values()
            if len(obj.ingress) > 1 and allocated_from(obj)
        }

    def _on_rights(self) -> None:
        self._assigner.reload()

    async def run(self) -> None:
        """Serve probes, metrics and webhooks, and alternate between standby and leader."""
        self._decisions.add("controller", state="standby")  # so its log shows no gap
        with hold_identity(self._options.pod_name) as identity, closing(self._decisions):
            leadership = Leadership(
                self._client,
                self._options,
                identity,
                metrics=self._metrics,
                recorder=self._recorder,
                rights=self._rights,
            )
            async with asyncio.TaskGroup() as group:
                self._serve(group)
                # in tasks side by side, so that the handover does not wait for the last passes
                group.create_task(leadership.run(), name="leadership")
                group.create_task(self._run_terms(leadership), name="terms")

    def _serve(self, group: asyncio.TaskGroup) -> None:
        options = self._options
        serve_endpoints(
            group,
            options,
            health=self._health,
            registry=self._registry,
            steps=self._assigner.watches.steps(),
            client=self._client,
        )
        events = RightEvents(
            self._rights, self._recorder, pod=self._pod, namespace=options.namespace
        )
        group.create_task(self._recorder.run(), name="own events")
        group.create_task(events.run(), name="missing rights")
        if options.pod_settings is not None:
            options.pod_settings.report(self._recorder)
        if options.drops_dead_endpoints:
            dropping = drop_dead_endpoints(
                options, rights=self._rights, recorder=self._recorder, metrics=self._metrics
            )
            group.create_task(dropping, name="dead endpoints")
        if options.webhooks is not None:
            webhooks = run_webhooks(
                self._client,
                options.webhooks,
                namespace=options.namespace,
                assigned=self._assigned_addresses,
            )
            group.create_task(webhooks, name="webhooks")

    async def _run_terms(self, leadership: Leadership) -> None:
        await leadership.tried.wait()  # a controller that leads at once has to list only once
        async with asyncio.TaskGroup() as group:
            while True:
                task = group.create_task(self._assign(leadership, group), name="assigner")
                term = await leadership.wait_for_term()
                await _wait_for_any(term.ended, self._assigner.overruled)
                task.cancel()
                await asyncio.wait([task])
                self._metrics.pending.set(0)
                if not term.ended.is_set():
                    get_logger().warning("another controller is active, adopting its assignments")
                    term.start_over()
                    await asyncio.sleep(GIVE_WAY_S)
                self._assigner = self._make_assigner()

    async def _assign(self, leadership: Leadership, lasting: asyncio.TaskGroup) -> None:
        """Fill the caches, wait to be elected, then assign addresses for one term as leader.

        Tasks that must keep running after the term are started in the group `lasting`.
        """
        assigner = self._assigner
        watches = self._assigner.watches

        def on_return() -> None:
            leadership.hasten()
            assigner.hasten()
            self._recorder.hasten()

        async with asyncio.TaskGroup() as group:
            listed_in = leadership.term
            require_definitions(watches.definitions, self._health)
            follower = watches.start(
                group, self._client, metrics=self._metrics, on_return=on_return
            )
            await wait_for_lists(watches.steps(), self._health.done)
            if not self._is_prepared:
                await self._prepare_namespace(lasting)
                self._is_prepared = True
            assigner.stand_by(group, follower)
            await leadership.on_listed()
            term = await leadership.wait_for_term()
            if term is not listed_in:  # a watch may be behind what the last leader saw and wrote
                await follower.list_again(watches.for_assignment())
            await assigner.lead(group, term)

    async def _prepare_namespace(self, group: asyncio.TaskGroup) -> None:
        options = self._options
        if not options.ml_secret_name:
            return
        secret = MemberlistSecret(
            self._client,
            namespace=options.namespace,
            name=options.ml_secret_name,
            deployment=options.deployment,
        )
        if not await secret.ensure():
            group.create_task(secret.insist(self._health), name="memberlist secret")


async def _wait_for_any(*events: asyncio.Event) -> None:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(event.wait()) for event in events]
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in tasks:
            task.cancel()
