"""A cluster's network on one machine: nodes, switch, router and client as network namespaces.

One supervisor owns every namespace and process of a lab, and all of it ends with the supervisor.
`Lab` is its client. What runs below the supervisor (programs, backends, service proxy, faults) is
in this package too, but is not loaded by a client. What the programs do is not: they are started as
a user would start them.

Without real kubelets, the lab schedules, runs and ends Pods itself. A Pod without `nodeName` gets a
node, and a deleted one goes at once. `kubectl logs` works only for speakers on the dev server. In
the lab's own service proxy, UDP flows stay with the endpoint where they began. Three nodes start in
2 s and take 80 MB; with the real API server 9 s and 450 MB, plus 58 MB for each kube-proxy.

The hosts are on the bridge `br0` of the switch `sw`: `client` is .1, `router` .2, `rogue` .9, and
nodes start at .11. On each, the API server is at 127.0.0.1:6443, with the file `kubeconfig-node` of
the lab's folder; an external server needs a certificate for that address. The lab's service proxy
has source ranges and both traffic policies, but no node ports, `externalIPs`, session affinity or
NetworkPolicies. `--overlay` is not available on real nodes.

A lab has at most 50 nodes, because every broadcast wakes every speaker. With more than six, hosts
have permanent neighbour entries for each other, which hide ARP and NDP faults between nodes. A
client reaches only about 900 addresses at once, because all namespaces share one neighbour table.
On cgroup v2, real nodes leave the controllers enabled that a kubelet needs. After a killed `lab
up`, the folder and its keys stay until `lab down`.
"""

from __future__ import annotations

from ferrolb.sandbox.lab.client import Lab, Progress
from ferrolb.sandbox.lab.errors import LabError, NoLabError, RefusedError
from ferrolb.sandbox.lab.folders import default_root, lab_folder
from ferrolb.sandbox.lab.judging.frames import Kind
from ferrolb.sandbox.lab.judging.invariants import Bounds, Invariant, Violation
from ferrolb.sandbox.lab.judging.judge import Judge
from ferrolb.sandbox.lab.judging.probing import Span, doubles, silences
from ferrolb.sandbox.lab.judging.sightings import Sighting
from ferrolb.sandbox.lab.judging.witness import Witness
from ferrolb.sandbox.lab.machine import Problem, check_machine, check_real_nodes
from ferrolb.sandbox.lab.measuring.figures import summary
from ferrolb.sandbox.lab.measuring.holding import holding
from ferrolb.sandbox.lab.measuring.measure import Measured, failover, run_measurement
from ferrolb.sandbox.lab.measuring.stage import Stage
from ferrolb.sandbox.lab.measuring.steadiness import steadiness
from ferrolb.sandbox.lab.options import (
    DEFAULT_NAME,
    DEFAULT_SERVICE_NETWORKS,
    MAX_NODES,
    ApiKind,
    KubeletKind,
    LabOptions,
    ProxyKind,
    ProxyMode,
)
from ferrolb.sandbox.lab.shell import path_command
from ferrolb.sandbox.lab.status import (
    Completed,
    FaultEffect,
    LabStatus,
    NodeStatus,
    PodStatus,
    ProgramStatus,
    to_json,
)
from ferrolb.sandbox.lab.supervising.fault_kinds import FAULT_KINDS
from ferrolb.sandbox.lab.supervising.launch import run_supervisor

__all__ = [
    "DEFAULT_NAME",
    "DEFAULT_SERVICE_NETWORKS",
    "FAULT_KINDS",
    "MAX_NODES",
    "ApiKind",
    "Bounds",
    "Completed",
    "FaultEffect",
    "Invariant",
    "Judge",
    "Kind",
    "KubeletKind",
    "Lab",
    "LabError",
    "LabOptions",
    "LabStatus",
    "Measured",
    "NoLabError",
    "NodeStatus",
    "PodStatus",
    "Problem",
    "ProgramStatus",
    "Progress",
    "ProxyKind",
    "ProxyMode",
    "RefusedError",
    "Sighting",
    "Span",
    "Stage",
    "Violation",
    "Witness",
    "check_machine",
    "check_real_nodes",
    "default_root",
    "doubles",
    "failover",
    "holding",
    "lab_folder",
    "path_command",
    "run_measurement",
    "run_supervisor",
    "silences",
    "steadiness",
    "summary",
    "to_json",
]
