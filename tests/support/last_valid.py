"""A controller and two speakers that only load the configuration, and can be restarted."""

from copy import deepcopy
from dataclasses import replace
from itertools import count
from typing import Any

from tests.support.announcing import ends
from tests.support.builders import make_service

from ferrolb.decisions.announce import Advertise, View, decide_routes
from ferrolb.decisions.config import ConfigurationObjects, Passwords, field_condition
from ferrolb.decisions.last_valid import (
    Accepted,
    InForce,
    Keeper,
    Saved,
    earlier_condition,
    earlier_versions,
    pack,
    read_unsaved,
    unpack,
    unsaved_condition,
)
from ferrolb.model import Node

NODES = {"n1": {"rack": "1"}, "n2": {"rack": "2"}}


def made(kind: str, name: str, *, labels=None, annotations=None, **spec: Any) -> dict[str, Any]:
    metadata = {"name": name, "namespace": "metallb-system"}
    metadata |= {"labels": labels or {}, "annotations": annotations or {}}
    return {"kind": kind, "metadata": metadata, "spec": spec}


def key_of(obj: dict[str, Any]) -> tuple[str, str]:
    return obj["kind"], obj["metadata"]["name"]


class Speaker:
    def __init__(self, node: str, cluster: Cluster) -> None:
        self.node, self.cluster = node, cluster
        self.versions = InForce()

    def load(self) -> None:
        objects = self.cluster.configuration()
        before = self.versions.prepare(
            objects.by_ref(),
            unpack(self.cluster.secret),
            reported=read_unsaved([self.cluster.states.get(self.node)]),
            passwords=Passwords(self.cluster.of_kind("Secret")),
        )
        nodes = {name: Node(name=name, labels=labels) for name, labels in NODES.items()}
        pools = objects.load_pools(before.pools)
        layer2 = objects.load_advertisements(before.layer2, nodes=nodes, pools=pools)
        self.bgp = objects.load_bgp(
            before.bgp,
            pools=pools,
            node_labels=NODES[self.node],
            is_frr=self.cluster.is_frr,
            secrets=self.cluster.of_kind("Secret"),
        )
        self.accepted = Accepted(pools.accepted, layer2.accepted, self.bgp.accepted)
        self.versions.commit(self.accepted)
        self.view = View(pools=pools.pools, advertisements=layer2.by_pool, nodes=nodes)
        self.errors = (*pools.errors, *layer2.errors, *self.bgp.errors)

    def earlier(self):
        return earlier_versions(
            self.accepted,
            self.errors,
            objects=self.cluster.configuration().by_ref(),
            saved=unpack(self.cluster.secret),
            passwords=Passwords(self.cluster.of_kind("Secret")),
        )

    def state(self) -> dict[str, Any]:
        unsaved = unsaved_condition(self.versions.unsaved_generations(unpack(self.cluster.secret)))
        return state_with(field_condition(self.errors), earlier_condition(self.earlier()), unsaved)

    def seen(self, addresses):
        """Yield what routers and neighbours see of this node; they know no names of objects."""
        profiles = {profile.name: profile for profile in self.bgp.bfd_profiles}
        for peer in self.bgp.peers:
            yield (
                "session",
                peer.endpoint,
                peer.hold_time_s,
                peer.password,
                profiles.get(peer.bfd_profile),
            )
        for address in addresses:
            service = make_service(status=address)
            decision = decide_routes(service, ends(self.node), self.view, self.bgp, node=self.node)
            for peer in self.bgp.peers if isinstance(decision, Advertise) else ():
                yield from (
                    ("route", peer.endpoint, one) for one in decision.routes.get(peer.name, ())
                )
            pool = self.view.pool_of(service, service.addresses_in_status)
            for one in self.view.advertisements_for(service, pool):
                if self.node in one.nodes:
                    yield "layer2", address, one.interfaces, one.failback_s


def state_with(*conditions) -> dict[str, Any]:
    return {
        "status": {"conditions": [{"type": one.type, "message": one.message} for one in conditions]}
    }


class Cluster:
    def __init__(self, *objects: dict[str, Any], is_frr=False) -> None:
        self.is_frr = is_frr
        self.now = 0.0
        self.states: dict[str, Any] = {}
        self.objects: dict[tuple[str, str], dict[str, Any]] = {}
        self.secret: Any = None
        self.keeper = Keeper(Saved())
        self.speakers = [Speaker(node, self) for node in NODES]
        self._serials = count()
        self.apply(*objects)

    def of_kind(self, kind: str) -> list[Any]:
        return [obj for obj in self.objects.values() if obj["kind"] == kind]

    def configuration(self) -> ConfigurationObjects:
        return replace(ConfigurationObjects.by_kind(self.of_kind), read_at=self.now)

    def apply(self, *changes, missed_by=()) -> None:
        """Write objects and delete keys, before any program looks; those in `missed_by` do not."""
        for change in deepcopy(changes):
            if isinstance(change, tuple):
                del self.objects[change]
                continue
            old = self.objects.get(key_of(change))
            uid = old["metadata"]["uid"] if old else f"{next(self._serials):05}"
            change["metadata"] |= {"uid": uid, "creationTimestamp": uid}
            generation = old["metadata"]["generation"] if old else 0
            generation += not old or old.get("spec") != change.get("spec")
            change["metadata"] |= {
                "generation": generation,
                "resourceVersion": str(next(self._serials)),
            }
            self.objects[key_of(change)] = change
        for speaker in self.speakers:
            if speaker.node not in missed_by:
                speaker.load()
                self.states[speaker.node] = speaker.state()
        if "controller" not in missed_by:
            self.save(self.states)

    def save(self, states) -> None:
        self.keeper.update(self.configuration(), nodes=NODES, states=states)
        self.secret = {"data": pack(self.keeper.saved)}

    def restart(self) -> None:
        """Replace all programs; the controller comes first, and finds no report."""
        self.keeper = Keeper(unpack(self.secret))
        self.states = {}
        self.save({})
        self.speakers = [Speaker(node, self) for node in NODES]
        self.apply()

    def seen(self, *addresses: str) -> set[Any]:
        return {(one.node, *fact) for one in self.speakers for fact in one.seen(addresses)}

    def unsaved(self) -> set[str]:
        return {
            version.ref.name
            for one in self.speakers
            for version in one.earlier()
            if not version.is_saved
        }
