"""The embedded API server for development and tests: what `kubectl` and the controller talk to.

HTTP, discovery, OpenAPI, watches, admission, certificates and the journal belong here. What an
API server does to JSON objects is `apimachinery`, versions and history are `store`. It is a
development and test cluster, never a production one.

`server` starts it, `app` takes each request: `requests` reads it, `access` decides whether it
is allowed, `handlers` does it, `responses` words the answer. What a kind adds is in `kinds`,
`definitions` and `services`. `cluster` holds what all of them share.

It exists because tests need an API server that pip can install, and into which they can inject
faults (`faults.rules`, at /ferrolb/faults, only on loopback). It gains a feature only when a test
needs one. A request has at most 3 MiB; there are at most 2,000 connections and 1,000 watches.

It differs from a real API server as follows. `tests/contract` names these items by their labels.

- Missing: HTTP/2, client certificates, bound tokens, API aggregation, `/scale` and `/exec`.
- Controllers: they only delete objects and aggregate ClusterRoles; none creates EndpointSlices.
- Grace periods: Pods are deleted at once.
- Validation: built-in kinds other than Services are only checked against their schema and a few
  rules. Workloads get almost no defaults.
- Webhooks: those for admission are never called, and those for conversion are refused.
- Cost of rules: CEL gets no type check and no cost estimate.
- History: a resource keeps 8,192 changes or 32 MiB, and an Event is kept for an hour.
- Watches of a new CRD: they may begin at a `resourceVersion` that predates it.
- Requests: bodies are JSON, YAML, or the protobuf of `kubectl create`; answers are JSON. There are
  no `/api/v1/watch/` paths, `/proxy`, `/binding`, `/eviction` or `namespaces/finalize`. `/log`
  serves whole files from `--pod-logs`.
- Built-in kinds: the creator of a Node also owns its status. A `generation` sent for a kind
  without one is dropped. Of a webhook registration, only missing fields are refused.
- Definitions take effect at once. Schemas of `metadata.name` and rare formats are not enforced.
  Embedded objects are stored as they come.
- CEL: a `date-time` or `duration` is a string, and lists of type set or map are compared in order.
  Functions for quantities, URLs, formats and semantic versions are missing. `find` and `findAll`
  run on Python's engine. Patterns that grow too large are refused.
- Watches: an unknown `resourceVersion` ends with 410 because the server may have restarted without
  `--data`, and the client would wait for hours.
- Lists: a continue token fits its own list only. Selectors have no `>` and `<`.
- Server-side apply: applying the status of a missing Service is a 404, not a 422. A set with an
  entry twice is owned as one value. No manager owns an empty list of rules in a role.
- Refusals: fields of a quoted object, and warnings, come in another order.
- Tokens end with their account at once, and have at most 16,384 characters. Secrets of type
  `kubernetes.io/service-account-token` stay empty, there is no `default` account, and the signing
  keys are not published. The kubeconfig's user is in `system:masters`.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

from ferrolb.platform.pki import Endpoint
from ferrolb.sandbox.devserver.options import DevServerOptions

if TYPE_CHECKING:
    from ferrolb.sandbox.devserver.server import serve

__all__ = ["DevServerOptions", "Endpoint", "serve"]


def __getattr__(name: str) -> object:
    """Load the server on first use: `store` and `apimachinery` work without its libraries."""
    if name != "serve":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return import_module(f"{__name__}.server").serve
