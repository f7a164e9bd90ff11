"""The whole controller and whole speakers on an API and a network in memory, in virtual time."""

import asyncio
import json
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

from tests.fakes.memory_api import MemoryApi, merge
from tests.fakes.memory_network import HOST, Network
from tests.support.frames import question_of_client

from ferrolb.controller import ControllerOptions
from ferrolb.controller.program import _Controller
from ferrolb.model.rbac import Program
from ferrolb.platform.kube import Rights
from ferrolb.protocols.arp_ndp import Reply
from ferrolb.speaker.options import FailoverProfile, GossipOptions, SpeakerOptions
from ferrolb.speaker.program import _Speaker

OWN = "metallb-system"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
MARK = "metallb.io/ip-allocated-from-pool"
COMMON = {"namespace": OWN, "port": 0, "health_probe_port": 0}
NOWHERE = {"addresses": [], "layer2": None, "bgp": {}}


def network_down(*, age_s=0):
    """Return the condition that calico-node writes when it stops."""
    at = datetime.now(UTC) - timedelta(seconds=age_s)
    condition = {"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}
    return condition | {"lastTransitionTime": f"{at:%Y-%m-%dT%H:%M:%SZ}"}


class MemoryCluster:
    """Nodes are named n1, n2 and so on. The methods do what kubectl and Kubernetes would."""

    def __init__(
        self, group, *, has_gossip, lb_class="", profile=FailoverProfile.METALLB, **gossip
    ):
        """`gossip` has further fields of the speakers' `GossipOptions`."""
        self.api, self.network, self.tasks = MemoryApi(), Network(), {}
        self._group, self._has_gossip = group, has_gossip
        self._gossip = {"failover_profile": profile, **gossip}
        self.speakers = {}
        """The latest program of each node."""
        self._common = COMMON | {"lb_class": lb_class}

    def start_controller(self):
        options = ControllerOptions(**self._common, leader_elect=False)
        self.controller = program = _Controller(self.api, options, Rights(Program.CONTROLLER))
        self.tasks["controller"] = self._group.create_task(program.run())

    def start_speaker(self, node, **more):
        """`more` has further fields of its `SpeakerOptions`."""
        ip = f"10.0.9.{node[1:]}"
        arguments = [f"--ml-bindaddr={ip}" if self._has_gossip else "--port=0"]
        arguments.append(f"--lb-class={self._common['lb_class']}")
        pod = {
            "metadata": {"namespace": OWN, "name": node, "labels": {"component": "speaker"}},
            "spec": {"nodeName": node, "containers": [{"image": "ferrolb", "args": arguments}]},
            "status": {"phase": "Running", "podIP": ip},
        }
        self.api.put("pods", pod)
        gossip = GossipOptions(
            bind_address=ip_address(ip),
            labels="component=speaker",
            **self._gossip,
        )
        options = SpeakerOptions(
            **self._common,
            node_name=node,
            pod_name=node,
            gossip=gossip if self._has_gossip else None,
            **more,
        )

        async def run():
            HOST.set((self.network, int(node[1:])))
            self.speakers[node] = _Speaker(self.api, options, Rights(Program.SPEAKER))
            await self.speakers[node].run()

        self.tasks[node] = self._group.create_task(run())

    def apply(self, obj):
        """Replace an object: every earlier version was applied too, so nothing is merged."""
        plural = "communities" if obj["kind"] == "Community" else obj["kind"].lower() + "s"
        meta = obj["metadata"]
        old = self.api.objects[plural].get((meta.get("namespace", ""), meta["name"]), {})
        mark = old.get("metadata", {}).get("annotations", {}).get(MARK)
        annotations = {LAST_APPLIED: json.dumps(obj), MARK: mark}
        new = merge(
            obj,
            {
                "metadata": {"annotations": annotations},
                "status": old.get("status", obj.get("status")),
            },
        )
        if plural == "services":
            count = 1 if obj["spec"]["ipFamilyPolicy"] == "SingleStack" else 2
            is_only_six = obj["spec"].get("clusterIPs") == ["fd96::1"]
            ips = ["fd96::1"] if is_only_six else ["10.96.0.1", "fd96::1"][:count]
            new = merge(new, {"spec": {"clusterIPs": ips}})
            if obj["spec"]["type"] != "LoadBalancer":
                new = merge(new, {"status": {"loadBalancer": None}})
        self.api.put(plural, new)

    async def drain(self, node):
        """Hand the addresses over, evict the Pods, and switch the node off."""
        path = f"/api/v1/nodes/{node}"
        await self.api.patch(
            path, {"metadata": {"annotations": {"ferrolb.io/maintenance": "true"}}}
        )
        await asyncio.sleep(0.5)
        for one in list(self.api.objects["endpointslices"].values()):
            moved = [
                end | {"nodeName": "elsewhere"} if end["nodeName"] == node else end
                for end in one["endpoints"]
            ]
            self.api.put("endpointslices", one | {"endpoints": moved})
        self.tasks[node].cancel()
        await asyncio.wait([self.tasks.pop(node)])
        await self.api.patch(
            path, {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
        )
        await self.api.patch(
            f"/api/v1/namespaces/{OWN}/pods/{node}", {"status": {"phase": "Failed"}}
        )

    async def revive(self, node):
        await self.api.patch(
            f"/api/v1/nodes/{node}",
            {"metadata": {"annotations": {"ferrolb.io/maintenance": None}}, "status": None},
        )
        self.start_speaker(node)

    def observe(self):
        """Return each load balancer's addresses and nodes; None during a handover."""
        found = {}
        for key, one in self.api.objects["services"].items():
            if one["spec"]["type"] == "LoadBalancer":
                ingress = one.get("status", {}).get("loadBalancer", {}).get("ingress", [])
                found["/".join(key)] = {
                    **NOWHERE,
                    "addresses": sorted(e["ip"] for e in ingress),
                    "bgp": {},
                }
        for name, status, _ in self._statuses("servicebgpstatuses"):
            found[name]["bgp"][status["node"]] = sorted(status["peers"])
        places = {name: {} for name in found}
        for name, status, listed in self._statuses("servicel2statuses"):
            for ip in listed.split(",") if listed else found[name]["addresses"]:
                if places[name].setdefault(ip, status["node"]) != status["node"]:
                    return None
        for name, one in found.items():
            ips, nodes = one["addresses"], places[name]
            one["layer2"] = next((nodes[ip] for ip in ips if ip in nodes), None)
            if len(ips) > len({":" in ip for ip in ips}):
                one["layer2ByAddress"] = nodes
        answered = {place for nodes in places.values() for place in nodes.items()}
        ips = {ip for one in found.values() for ip in one["addresses"]}
        return found if answered == {(ip, n) for ip in ips for n in self.answering(ip)} else None

    def _statuses(self, plural):
        for one in self.api.objects[plural].values():
            if (status := one.get("status", {})).get("node") in self.tasks:
                listed = one["metadata"].get("annotations", {}).get("ferrolb.io/addresses")
                yield f"{status['serviceNamespace']}/{status['serviceName']}", status, listed

    def answering(self, ip):
        """Yield the nodes that answer a client's ARP or NDP request."""
        question = question_of_client(ip_address(ip))
        for number, frames in self.network.frames.items():
            if any(isinstance(frames.receive(index, question), Reply) for index in (1, 2)):
                yield f"n{number}"
