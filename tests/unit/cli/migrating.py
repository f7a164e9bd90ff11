"""Runs `ferrolb migrate check` on saved objects."""

import copy
import json
from functools import cache

from tests.support.checking import ask
from tests.support.cluster import advertisement, node, pool, service
from tests.support.installers import ROOT, objects_in
from tests.support.saved import ask_saved

IMAGE = "--image=registry.example/ferrolb:1"
WORKLOADS = {"controller": "Deployment/controller", "speaker": "DaemonSet/speaker"}
EXCLUDED = {"node.kubernetes.io/exclude-from-external-load-balancers": ""}


@cache
def own_manifest():
    """Return our objects as JSON, which is much quicker to parse for each test than YAML."""
    files = ("base/controller", "base/speaker", "rbac/controller", "rbac/speaker")
    text = "---\n".join((ROOT / "deploy" / f"{name}.yaml").read_text() for name in files)
    return json.dumps(objects_in(text))


class Saved:
    """Our manifest with MetalLB's images, a pool and a served Service."""

    def __init__(self, folder):
        self.file = folder / "saved.json"
        self.objects = json.loads(own_manifest())
        for program in WORKLOADS:
            del self.container(program)["command"]
        self.images("quay.io/metallb/{}:v0.16.1")
        self.add(pool("lan", "192.0.2.0/28"), advertisement(), node("n1"), node("n2"))
        self.serve("web", "192.0.2.5")

    def add(self, *objects):
        self.objects |= {f"{one['kind']}/{one['metadata']['name']}": one for one in objects}
        return self

    def make(self, api_version, kind, name, meta=(), **fields):
        metadata = {"name": name, "namespace": "metallb-system", **dict(meta)}
        return self.add({"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields})

    def serve(self, name, ip, **fields):
        status = {"loadBalancer": {"ingress": [{"ip": ip}] if ip else []}}
        fields.setdefault("clusterIPs", ["10.96.0.9"])
        self.add(service(name, **fields) | {"status": status})
        meta = {"namespace": "default", "labels": {"kubernetes.io/service-name": name}}
        endpoints = [{"addresses": ["10.1.0.1"], "nodeName": "n1"}]
        return self.make(
            "discovery.k8s.io/v1",
            "EndpointSlice",
            name,
            meta,
            ports=[{"port": 8080}],
            endpoints=endpoints,
        )

    def workload(self, program="speaker"):
        return self.objects[WORKLOADS[program]]

    def container(self, program="speaker"):
        return self.workload(program)["spec"]["template"]["spec"]["containers"][0]

    def images(self, pattern):
        for program in WORKLOADS:
            self.container(program)["image"] = pattern.format(program)
        return self

    def bgp(self, mode, **spec):
        self.container()["env"].append({"name": "METALLB_BGP_TYPE", "value": mode})
        if mode == "frr":
            self.workload()["spec"]["template"]["spec"]["containers"].append({"name": "frr"})
        self.make("metallb.io/v1beta1", "BFDProfile", "fast", spec={})
        spec |= {"myASN": 64512, "peerASN": 64513, "peerAddress": "10.0.0.1"}
        return self.make("metallb.io/v1beta2", "BGPPeer", "router", spec=spec)

    def frr(self, name, address="10.0.0.1"):
        spec = {
            "bgp": {"routers": [{"neighbors": [{"address": address}]}]},
            "nodeSelector": {"matchLabels": {"kubernetes.io/hostname": "n1"}},
        }
        self.make("frrk8s.metallb.io/v1beta1", "FRRConfiguration", name, spec=spec)

    def alert(self, expr):
        spec = {"groups": [{"rules": [{"expr": expr}]}]}
        self.make("monitoring.coreos.com/v1", "PrometheusRule", "mine", spec=spec)

    def webhook(self, path):
        webhooks = [{"name": "new.metallb.io", "clientConfig": {"service": {"path": path}}}]
        kind = ("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration")
        self.make(*kind, "metallb-webhook-configuration", webhooks=webhooks)

    def roll_out(self, revision, pattern):
        self.images(pattern)
        for program, kind in (("controller", "ReplicaSet"), ("speaker", "ControllerRevision")):
            meta = {"ownerReferences": [{"name": program}]}
            fields = {"spec": copy.deepcopy(self.workload(program)["spec"])}
            if kind == "ReplicaSet":
                meta["annotations"] = {"deployment.kubernetes.io/revision": str(revision)}
            else:
                fields = {"data": fields, "revision": revision}
            self.make("apps/v1", kind, f"{program}-{revision}", meta, **fields)

    def check(self, *words):
        return ask_saved(self.file, [*self.objects.values()], lambda: check(self.file, *words))


def check(path, *words):
    status, text = ask("migrate", "check", IMAGE, f"--from={path}", "-ojson", *words)
    return json.loads(text) | {"status": status}


CORDONED = node("n1") | {"spec": {"unschedulable": True}}
