"""A real API server on this machine: kube-apiserver, etcd and a controller manager, for tests.

The name is the field's: what controller authors call a control plane without nodes. The binaries
are named by `KUBEBUILDER_ASSETS`, or built by `scripts/build_envtest.sh`. A running one looks like
a dev API server from outside: same start, same kubeconfig, same end.

The Service `kubernetes` has no endpoint, as no Pod could reach a server on the host's loopback.
Without the controller manager, deleted Namespaces stay and owner references do nothing.

New role bindings and custom resources take a moment to apply. There are 2,768 node ports; for more
Services, set `allocateLoadBalancerNodePorts: false`. Without `--data`, etcd does not wait for the
disk, so writes look faster.
"""

from __future__ import annotations

from ferrolb.platform.pki import Endpoint, NodeAccess
from ferrolb.sandbox.envtest.binaries import Binaries, EnvtestError, find_binaries
from ferrolb.sandbox.envtest.options import ALL_CONTROLLERS, DEFAULT_CONTROLLERS, EnvtestOptions
from ferrolb.sandbox.envtest.server import serve

__all__ = [
    "ALL_CONTROLLERS",
    "DEFAULT_CONTROLLERS",
    "Binaries",
    "Endpoint",
    "EnvtestError",
    "EnvtestOptions",
    "NodeAccess",
    "find_binaries",
    "serve",
]
