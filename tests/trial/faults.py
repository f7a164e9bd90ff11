"""Faults in FerroLB's decision rules. Each is one edit to the source of a function."""

import inspect
import textwrap
from contextlib import contextmanager
from pkgutil import resolve_name
from types import CodeType

FAULTS = {
    "controller": {
        "the highest priority number wins": (
            "decisions.ipam.pools:precedence",
            "0, pool.allocation.priority",
            "0, -pool.allocation.priority",
        ),
        "autoAssign is ignored": (
            "decisions.ipam.choice:why_skipped",
            "if not pool.auto_assign:",
            "if False:",
        ),
        "avoidBuggyIPs is ignored": (
            "decisions.ipam.pools:PoolState.__init__",
            "pool.avoid_buggy_ips",
            "False",
        ),
        "a pool's namespaces are ignored": (
            "decisions.ipam.pools:is_compatible",
            "return False",
            "pass",
        ),
        "a pool's serviceSelectors are ignored": (
            "decisions.ipam.pools:is_compatible",
            "selector.matches(claim.labels)",
            "True",
        ),
        "two Services share a port": ("decisions.ipam.claim:claim_of", "service.ports", "()"),
        "Local shares with Cluster": ("decisions.ipam.claim:claim_of", "service.is_local", "False"),
        "RequireDualStack accepts one family": (
            "decisions.ipam.choice:pick",
            " if has_both else []",
            "",
        ),
        "spec.loadBalancerIP is ignored": (
            "decisions.assign.address_request:_metallb_request",
            "service.load_balancer_ip",
            "''",
        ),
        "a request for another pool is ignored": (
            "decisions.assign.validation:Validator._suits_request",
            "is_elsewhere or ",
            "",
        ),
        "a range lacks its last address": (
            "decisions.config.addresses:_parse_range",
            "(start, end)",
            "(start, end - 1)",
        ),
        "the old annotation prefix is ignored": (
            "model.service:Service.annotation",
            "name.legacy",
            "name.stable",
        ),
    },
    "speaker": {
        "the election hashes another text": (
            "decisions.election.order:digest",
            "{node}#{address}",
            "{address}#{node}",
        ),
        "layer 2 ignores Local": (
            "decisions.announce.ranking:_candidates",
            "if service.is_local:",
            "if False:",
        ),
        "layer 2 needs no endpoint": (
            "decisions.announce.decision:_judge",
            "not endpoints.has_usable",
            "False",
        ),
        "layer 2 ignores the exclude label": (
            "decisions.announce.view:View.excluding_rule",
            "found.is_excluded",
            "False",
        ),
        "layer 2 ignores NetworkUnavailable": (
            "decisions.announce.view:View.excluding_rule",
            "self.lacks_network(node)",
            "False",
        ),
        "layer 2 ignores nodeSelectors": (
            "decisions.announce.view:_find_eligible",
            "node in listed",
            "True",
        ),
        "layer 2 ignores serviceSelectors": (
            "decisions.announce.view:View.advertisements_of",
            "selector.matches(labels)",
            "True",
        ),
        "layer 2 uses all interfaces": (
            "decisions.announce.eligibility:interfaces_of",
            "all(lists)",
            "not lists",
        ),
        "BGP ignores Local": (
            "decisions.announce.routes:_endpoint_reason",
            "service.is_local",
            "False",
        ),
        "BGP ignores the exclude label": (
            "decisions.announce.routes:_node_reason",
            "found.is_excluded",
            "False",
        ),
        "BGP ignores an advertisement's peers": (
            "decisions.announce.routes:_routes_by_peer",
            "advertisement.allows(peer.name)",
            "True",
        ),
        "BGP ignores a peer's nodeSelectors": (
            "model.bgp:BgpPeer.is_at",
            "self.node_selectors",
            "()",
        ),
    },
}
"""By the observer that must report them."""

PREFIX_FAULTS = {
    "aggregationLength is ignored": (
        "decisions.announce.routes:_routes",
        "advertisement.length_for(address)",
        "address.max_prefixlen",
    ),
    "communities are dropped": (
        "decisions.announce.routes:_routes",
        "advertisement.communities",
        "frozenset()",
    ),
}
"""MetalLB publishes prefixes and their attributes only in the mode frr-k8s."""


def faults_of(mode):
    """Return the observer and the edit of each fault that can be seen in this mode, by name."""
    groups = [*FAULTS.items(), ("speaker", PREFIX_FAULTS if mode == "frr-k8s" else {})]
    return {name: (component, edit) for component, some in groups for name, edit in some.items()}


@contextmanager
def edited(name, old, new):
    """Replace the code of a function, so that every reference to it has the fault."""
    function = resolve_name(f"ferrolb.{name}")
    source, original = textwrap.dedent(inspect.getsource(function)), function.__code__
    assert source.count(old) == 1, f"{name} has changed: update its fault"
    constants = compile(source.replace(old, new), f"<{name}>", "exec").co_consts
    [function.__code__] = (
        one for one in constants if isinstance(one, CodeType) and one.co_name == original.co_name
    )
    try:
        yield
    finally:
        function.__code__ = original
