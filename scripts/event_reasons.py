"""The reasons of all events that the programs write, for the table in docs/codes.md.

Each has the objects that get it, and its meaning. tests/unit/test_public_api.py fails unless the
table has exactly the reasons in the code.
"""

from typing import Final

EVENTS: Final = {
    "IPAllocated": ("Service", "An address was assigned."),
    "ClearAssignment": ("Service", "The address was removed."),
    "IPReleased": (
        "Service",
        "Some of [several addresses](allocation.md#several-addresses) were removed.",
    ),
    "AllocationFailed": ("Service", "Why there is no address."),
    "AdditionalAssignFailed": ("Service", "Why there is no address of the second IP family."),
    "AddressesMissing": ("Service", "Why some of several addresses are missing."),
    "LoadBalancerFailed": ("Service", "The requested address is malformed."),
    "AddressNotInPool": ("Service", "The requested address is in no pool."),
    "AddressPoolNotFound": ("Service", "The requested pool is missing."),
    "NoAddressPool": ("Service", "The controller's namespace has no pool."),
    "not enough clusterips": ("Service", "`RequireDualStack` needs two cluster IPs."),
    "noclusterIPsIPFamily": ("Service", "The cluster IPs are an invalid combination."),
    "nolbIPsIPFamily": ("Service", "The status addresses are an invalid combination."),
    "AddressInUse": (
        "Service",
        "The address is [in use elsewhere](allocation.md#addresses-in-use-elsewhere).",
    ),
    "DuplicateAddress": (
        "Service",
        "The address [belongs to another Service](allocation.md#addresses-in-use-elsewhere).",
    ),
    "AddressFrozen": ("Service", "No valid pool contains the address."),
    "AddressReplaced": (
        "Service",
        "[Another host](layer2.md#another-host-has-the-address) already uses the newly assigned "
        "address, or it is a gateway's or a subnet's broadcast address. The Service gets another.",
    ),
    "LinkLocalAddress": ("Service", "Only hosts on the same segment reach the address."),
    "TooManyExternalIPs": ("Service", "Only the first 1,024 `externalIPs` are read."),
    "AnnotationIgnored": (
        "Service, FerroLB's Pod",
        "An annotation is unknown, meant for another kind of object, overridden, or written as a "
        "label. Or a new Service names a pool in `ip-allocated-from-pool` instead of "
        "`address-pool`, and does not get it.",
    ),
    "StaleAnnotation": ("Service", "`metallb.universe.tf/ip-allocated-from-pool` is outdated."),
    "OtherLoadBalancerClass": (
        "Service",
        "A Service of another `loadBalancerClass` has MetalLB's annotations, and is still pending "
        "after 10 s.",
    ),
    "StatusOverwritten": (
        "Service",
        "[Another program](switching.md#two-load-balancers) writes the status or the pool "
        "annotation too.",
    ),
    "StatusRefused": (
        "Service",
        "The API server or a webhook refuses to store the address.",
    ),
    "StatusSettled": ("Service", "No other program has overwritten the status for 15 minutes."),
    "nodeAssigned": ("Service", "A node has begun to announce the address."),
    "notAnnounced": (
        "Service",
        "Why [no node announces](layer2.md#status-and-events) the address.",
    ),
    "announceFailed": ("Service", "The elected node does not have the advertised interfaces."),
    "addressClaimed": (
        "Service",
        "[Another host](layer2.md#another-host-has-the-address), or a node's own interface, has "
        "the address too.",
    ),
    "interfacesInOneSubnet": ("Service", "The announcing node has two interfaces in one subnet."),
    "severalAnnouncers": ("Service", "Several speakers keep announcing the address."),
    "socketNotOpened": (
        "Service, Node",
        "A speaker cannot open an interface's socket for ARP or NDP.",
    ),
    "ConfigurationError": ("configuration object", "The object is invalid."),
    "ConfigurationRemark": (
        "configuration object",
        "The object is valid, but [suspicious](allocation.md#status-and-events).",
    ),
    "addressesHandedOver": (
        "Node",
        "A node in [maintenance](failover.md#maintenance) announces nothing any more.",
    ),
    "addressesKept": ("Node", "A node in maintenance keeps addresses that no other may take."),
    "maintenanceUnclear": ("Node", "`ferrolb.io/maintenance` is neither true nor false."),
    "needlessFailover": (
        "Node",
        "The node lost its addresses, and [returned without a restart]"
        "(failover.md#when-a-node-dies).",
    ),
    "nodeNotServing": ("Node", "The [forwarding check](forwarding.md) has found a fault."),
    "podsNotReached": ("Node", "A starting speaker stopped waiting for the Pod network."),
    "proxyNotHealthy": ("Node", "A starting speaker stopped waiting for the service proxy."),
    "speakerLacksAPI": ("Node", "The node's speaker cannot reach the API server."),
    "LeaderElection": (
        "Lease",
        "A controller has become [the leader](production.md#several-controllers).",
    ),
    "MissingRight": ("FerroLB's Pod", "The program's role does not have [a permission](rbac.md)."),
    "NodeSilent": (
        "Pod",
        "Its node is dead, so the Pod was [marked as not "
        "ready](forwarding.md#drop-a-dead-nodes-endpoints).",
    ),
}
