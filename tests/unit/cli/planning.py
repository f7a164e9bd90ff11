"""Runs `ferrolb plan` on saved objects."""

import json
from datetime import UTC, datetime

import yaml
from click.testing import CliRunner
from tests.support.cluster import advertisement, node, pool, service
from tests.support.saved import ask_saved

from ferrolb.cli.root import root
from ferrolb.decisions.config import NodeFacts, facts_condition

LAN = pool("lan", "192.0.2.10-192.0.2.40")
SHRUNK = pool("lan", "192.0.2.33-192.0.2.40")
THEN = datetime(2026, 1, 1, tzinfo=UTC)
YAML = yaml.safe_dump(SHRUNK)
ROUTED = advertisement() | {"kind": "BGPAdvertisement"}
PEER = advertisement("router", myASN=1, peerASN=2, peerAddress="192.0.2.1") | {
    "apiVersion": "metallb.io/v1beta2",
    "kind": "BGPPeer",
}


def served(name, ip, **spec):
    marked = {"metallb.io/ip-allocated-from-pool": "lan"}
    status = {"loadBalancer": {"ingress": [{"ip": ip}]}}
    yield service(name, annotations=marked, clusterIP="10.96.0.9", **spec) | {"status": status}
    yield {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "namespace": "default",
            "name": name,
            "labels": {"kubernetes.io/service-name": name},
        },
        "ports": [{"port": 8080}],
        "endpoints": [{"nodeName": "n1"}],
    }


class Saved:
    def __init__(self, folder):
        self.path = folder / "cluster.json"
        self.objects = [
            LAN,
            advertisement(),
            node("n1"),
            node("n2"),
            node("default") | {"kind": "Namespace"},
            *served("web", "192.0.2.10"),
            *served("smtp", "192.0.2.11", loadBalancerIP="192.0.2.11"),
            *served("kept", "192.0.2.40"),
        ]

    def drop(self, kind):
        self.objects = [one for one in self.objects if one["kind"] != kind]

    def report(self, name, **fields):
        """Add what the speaker of a node says about itself."""
        facts = facts_condition(
            NodeFacts(node=name, version="", started=THEN, written=THEN, **fields)
        )
        condition = {"type": facts.type, "status": "True", "reason": "", "message": facts.message}
        self.objects.append(
            advertisement(f"speaker-{name}")
            | {"kind": "ConfigurationState", "status": {"conditions": [condition]}}
        )

    def option(self):
        self.path.write_text(json.dumps({"kind": "List", "items": self.objects}))
        return f"--from={self.path}"

    def plan(self, *words, stdin=None):
        """Return exit status and output; objects among the words go to standard input."""
        if objects := [one for one in words if isinstance(one, dict)]:
            stdin = yaml.safe_dump_all(objects)
        words = [one for one in words if isinstance(one, str)] + ["-f-"] * (stdin is not None)
        source = self.option()

        def ask():
            result = CliRunner().invoke(
                root, ["plan", source, *words], stdin, catch_exceptions=False
            )
            return result.exit_code, result.output

        answer = ask()
        # complaints about the input may quote kubectl, with the time
        return answer if answer[0] == 2 else ask_saved(self.path, self.objects, ask)

    def codes(self, *words):
        changes = json.loads(self.plan("-ojson", *words)[1])["changes"]
        return {one["service"].removeprefix("default/"): one["code"] for one in changes}
