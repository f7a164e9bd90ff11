"""`ferrolb get` with the rights of one namespace."""

import json

import pytest
from click.testing import CliRunner
from tests.integration.users import as_user
from tests.support.api_server import Kind
from tests.support.cluster import pool, running_cluster, service

from ferrolb.cli.root import root

TEAM = """
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: team, namespace: default}
rules: [{apiGroups: [""], resources: [services], verbs: [list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: team, namespace: default}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: team}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: team}]
"""


@pytest.mark.rule("ASK-4")
def test_a_team_lists_its_services_and_learns_what_is_hidden(tmp_path):
    with running_cluster(tmp_path, "--rbac", kind=Kind.DEV) as cluster:
        cluster.apply(TEAM)
        cluster.apply(pool("lan", "192.0.2.0/30"), service("web"))
        assigned = {
            "metadata": {"annotations": {"metallb.io/ip-allocated-from-pool": "lan"}},
            "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}},
        }
        for part in ((), ("--subresource=status",)):
            cluster.kubectl(
                "patch", "service/web", *part, "--type=merge", "-p", json.dumps(assigned)
            )
        team = f"--kubeconfig={as_user(cluster, 'team').kubeconfig}"

        def get(words):
            return CliRunner().invoke(root, ["get", *words.split(), team])

        listed = json.loads(get("services -n default --pool lan -o json").stdout)
        [web] = listed["items"]
        assert (web["addresses"], web["pool"], web["state"]) == (["192.0.2.1"], "lan", "unknown")
        assert "you may not list nodes" in listed["unknown"]
        assert "you may not list services" not in listed["unknown"]
        for words, cause in {
            "services": "you may not list services; -n lists one namespace",
            "services -n other": "you may not list services in other",
            "services -n default --pool lna": "you may not list ipaddresspools",
            "services -n default --node n1": "you may not list nodes",
            "sessions": "you may not list bgppeers",
        }.items():
            result = get(words)
            assert (result.exit_code, cause in result.stderr) == (2, True), result.output
        answer = json.loads(
            CliRunner().invoke(root, ["status", "-ndefault", "-ojson", team]).stdout
        )
        assert (answer["severity"], answer["services"]["unknown"]) == ("unknown", 1)
        assert "default/web has 192.0.2.1" in answer["verdict"]
