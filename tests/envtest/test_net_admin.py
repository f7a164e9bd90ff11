"""`preflight` asks a real API server whether admission would refuse NET_ADMIN."""

import json

from tests.support.api_server import Kind
from tests.support.checking import codes_of, printed
from tests.support.cluster import running_cluster, wait_until

POLICY = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: capabilities}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
    - expression: >-
        object.spec.containers.all(c, c.securityContext.capabilities.add == ['NET_RAW'])
      message: too many capabilities
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: capabilities}
spec: {policyName: capabilities, validationActions: [Deny]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: metallb-system}
"""


def test_a_policy_against_the_capability_is_found_without_creating_a_pod(tmp_path):
    with running_cluster(tmp_path, kind=Kind.REAL) as cluster:

        def answer():
            return json.loads(printed(cluster, "preflight", "-ojson"))

        policy, _, account = POLICY.rpartition("---")
        cluster.apply(account)
        assert "NET_ADMIN" in answer()["passed"]
        cluster.apply(policy)
        wait_until("the policy is in force", lambda: "netAdminRefused" in codes_of(answer()))
        shown = printed(cluster, "preflight")
        assert "too many capabilities" in " ".join(shown.split())
        assert "no-keep-connections" in shown
        assert not cluster.kubectl("get", "pods", "-A", "-o=name")
