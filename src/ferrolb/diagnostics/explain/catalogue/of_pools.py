"""Findings about pools, advertisements and other configuration objects."""

from __future__ import annotations

from typing import Final

from ferrolb.diagnostics.explain.catalogue import of_services
from ferrolb.diagnostics.explain.catalogue.entry import (
    ByHand,
    Entry,
    Kind,
    Look,
    Offer,
    Run,
)
from ferrolb.diagnostics.report import Severity

NO_POOLS = Entry(
    "noPools",
    Severity.ERROR,
    (Kind.POOL,),
    "there is no pool in the namespace {namespace:q}",
    ("create an IPAddressPool in {namespace} with unused addresses of your network",),
    meaning=(
        "The installation's namespace has no IPAddressPool. Pools in a ConfigMap are not read."
    ),
    remedy="Create one.",
)

_ADD_ADDRESSES: Final = (Offer(), ByHand("{or}add addresses to the pool"))

NO_FREE_ADDRESS = Entry(
    "noFreeAddress",
    Severity.ERROR,
    (Kind.POOL,),
    "pool {pool:q} is full, and no other pool is available to it",
    _ADD_ADDRESSES,
    meaning="Every pool that the Service may use is full.",
    remedy="Add addresses, or request another pool.",
)
REQUESTED_POOL_FULL = NO_FREE_ADDRESS.variant(
    "pool {pool:q} is full, and the Service asks for that pool",
    *_ADD_ADDRESSES,
    Offer(value="taking"),
)
OWN_POOL_FULL = NO_FREE_ADDRESS.variant(
    "its own pool {pool:q} is full, and it takes no address from one for everybody",
    ByHand("add addresses to the pool"),
    Offer(),
)
NONE_LEFT = NO_FREE_ADDRESS.variant(
    "pool {pool:q} has no address left for it: {why}", *_ADD_ADDRESSES
)
NOT_SHARED = NO_FREE_ADDRESS.variant(
    "in pool {pool:q}, {why}",
    (
        "let the Services share an address: give them the same sharing key, different ports, and "
        "compatible traffic policies"
    ),
    *_ADD_ADDRESSES,
)
NOT_SHARED_ACROSS_PODS = NOT_SHARED.variant(NOT_SHARED.text, *_ADD_ADDRESSES)
FULL_BESIDE_SAME_PODS = NO_FREE_ADDRESS.variant(
    (
        "pool {pool:q} is full, and a Service with the same Pods could share its address if both "
        "had a common key in allow-shared-ip"
    ),
    *_ADD_ADDRESSES,
)
ALL_EXCLUDED = NO_FREE_ADDRESS.variant(
    "in pool {pool:q}, {why}", ByHand("correct ferrolb.io/exclude")
)
FAMILY_FULL = NO_FREE_ADDRESS.variant(
    "it is full: no IPv{version} address is free",
    ByHand("add addresses"),
    severity=Severity.WARNING,
)

POOL_FULL = Entry(
    "poolFull",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} is full: {usage}",
    (ByHand("add addresses"),),
    meaning="A pool with several addresses is full.",
    remedy="Add addresses.",
)

POOL_NEARLY_FULL = Entry(
    "poolNearlyFull",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} is nearly full: {usage}",
    (ByHand("add addresses"),),
    meaning="A pool is 85 % full.",
    remedy="Add addresses.",
)

NOT_AUTO_ASSIGN = Entry(
    "notAutoAssign",
    Severity.ERROR,
    (Kind.POOL,),
    "there are only pools with autoAssign: false, and the Service does not name one",
    (Offer(), ByHand("{or}set autoAssign")),
    meaning="The pools have `autoAssign: false`, so a Service must request one by name.",
    remedy="Set `metallb.io/address-pool`.",
)

NO_ADDRESS_OF_FAMILY = Entry(
    "noAddressOfFamily",
    Severity.ERROR,
    (Kind.POOL,),
    "pool {pool:q} does not have addresses of an IP family that the Service needs ({families})",
    _ADD_ADDRESSES,
    meaning="The pool does not have addresses of an IP family that the Service needs.",
    remedy="Add addresses of that family.",
)
NO_DUAL_STACK_POOL = NO_ADDRESS_OF_FAMILY.variant(
    NO_ADDRESS_OF_FAMILY.text, *of_services.PREFER_DUAL
)

_OPEN_POOL: Final = (
    Run("this opens the reserved pool to every Service in {namespace}"),
    "or use another pool",
)

RESERVED = Entry(
    "pinnedElsewhere",
    Severity.ERROR,
    (Kind.POOL,),
    "pool {pool:q} is reserved for other namespaces",
    _OPEN_POOL,
    meaning="`serviceAllocation` reserves the pool for other namespaces or labels.",
    remedy="Use another pool, label the Service, or widen the reservation.",
)
RESERVED_FOR_MISSING = RESERVED.variant(
    ("pool {pool:q} is reserved for other namespaces, of which {missing:qsome} does not exist"),
    *_OPEN_POOL,
)
RESERVED_FOR_LABELS = RESERVED.variant(
    "pool {pool:q} requires a label that the Service does not have: {selectors:qsome}",
    Offer(),
    ByHand("{or}change the serviceSelectors"),
)

_BY_RULE: Final = (Offer(), ByHand("{or}change the annotation of the pool"))

POOL_RETIRED = Entry(
    "poolRetired",
    Severity.ERROR,
    (Kind.POOL,),
    "{why}",
    _BY_RULE,
    meaning="The pool has the annotation `ferrolb.io/retired`, so it assigns no new addresses.",
    remedy="Use another pool, or remove the annotation.",
)

NAMESPACE_LIMIT = Entry(
    "namespaceLimit",
    Severity.ERROR,
    (Kind.POOL,),
    "{why}",
    _BY_RULE,
    meaning="The namespace has reached `ferrolb.io/max-per-namespace`.",
    remedy="Free or share an address, use another pool, or raise the limit.",
)

CLASS_NOT_ADMITTED = Entry(
    "classNotAdmitted",
    Severity.ERROR,
    (Kind.POOL,),
    "{why}",
    _BY_RULE,
    meaning="The pool's annotation `ferrolb.io/classes` does not list the Service's class.",
    remedy="Use another pool, or add the class.",
)

NOT_OWN_POOL = Entry(
    "notOwnPool",
    Severity.ERROR,
    (Kind.POOL,),
    "{why}",
    (Offer(),),
    meaning="The pool is for everybody, and the Service has [its own](allocation.md#a-teams-pool).",
    remedy="Make room there, or name this pool.",
)

POOL_OVERFLOWS = Entry(
    "poolOverflows",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} selects Services that have addresses for everybody: {others:some}; once it "
    "cannot serve a new Service, that one waits",
    (ByHand("add addresses"), Run("this lets its Services get addresses for everybody")),
    meaning="A team's Services have overflowed into a pool for everybody, or soon would.",
    remedy="Add addresses, or set `ferrolb.io/overflow`.",
)
POOL_WOULD_OVERFLOW = POOL_OVERFLOWS.variant(
    "pool {pool:q} {why}; further Services that it selects wait, and take no address from "
    "{others:qsome}",
    *POOL_OVERFLOWS.do,
)

RULE_UNREADABLE = Entry(
    "ruleUnreadable",
    Severity.ERROR,
    (Kind.POOL,),
    "{why}",
    (ByHand("correct the annotation"),),
    meaning="The pool assigns no new addresses, because one of its annotations is invalid.",
    remedy="Correct it.",
)

NOTHING_TO_ASSIGN = Entry(
    "poolExcluded",
    Severity.WARNING,
    (Kind.POOL,),
    "ferrolb.io/exclude covers all IPv{version} addresses of pool {pool:q}",
    (ByHand("correct the annotation. To close a pool on purpose, use ferrolb.io/retired"),),
    meaning="`ferrolb.io/exclude` covers all the pool's IPv4 or IPv6 addresses.",
    remedy="Correct the annotation. Note that `192.0.2.1/24` means the whole subnet.",
)

RULE_BROKEN = Entry(
    "ruleBroken",
    Severity.OK,
    (Kind.POOL, Kind.SERVICE),
    "according to {rule} of pool {pool:q}, {text}",
    meaning="A Service keeps an address that the pool's current rules forbid.",
    remedy="Move the Service to another address, or change the rule.",
)

NAMESPACE_NOT_FOUND = Entry(
    "namespaceNotFound",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} is reserved for the namespace {missing:qsome}, which does not exist",
    (ByHand("create the namespace, or correct serviceAllocation.namespaces"),),
    meaning="A pool is reserved for a namespace that does not exist.",
    remedy="Create the namespace, or correct its name in the pool.",
)

POOL_INVALID = Entry(
    "poolInvalid",
    Severity.ERROR,
    (Kind.POOL,),
    "pool {pool:q} is invalid: {why}",
    (Offer(otherwise=ByHand("correct {path}")),),
    meaning="A pool has an error, or overlaps another.",
    remedy="Correct the named field.",
)
EARLIER_POOL_IN_FORCE = POOL_INVALID.variant(
    "pool {pool:q} is invalid, and its last valid version is in force: {why}", *POOL_INVALID.do
)

NODE_IN_POOL = Entry(
    "nodeInPool",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} contains addresses of nodes: {addresses:some}",
    (
        ByHand(
            "keep only unused addresses in the pool, or list the addresses of the nodes in "
            "ferrolb.io/exclude"
        ),
    ),
    meaning="A pool contains a node's address.",
    remedy="Remove the address from the pool, or list it in `ferrolb.io/exclude`.",
)

SUBNET_ADDRESS_IN_POOL = Entry(
    "subnetAddressInPool",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} contains {ip}, which is {role}",
    (ByHand("remove the address from the pool, or list it in ferrolb.io/exclude"),),
    meaning="A layer-2 pool contains a node's default gateway, or its subnet's broadcast address.",
    remedy="Remove the address from the pool, or list it in `ferrolb.io/exclude`.",
)

API_SERVER_IN_POOL = Entry(
    "apiServerInPool",
    Severity.WARNING,
    (Kind.POOL,),
    "pool {pool:q} contains the API server's address {ip}",
    (ByHand("remove the address from the pool, or list it in ferrolb.io/exclude"),),
    meaning="A pool contains the API server's IP from your kubeconfig.",
    remedy="Remove the address from the pool, or list it in `ferrolb.io/exclude`.",
)

INVALID = Entry(
    "invalidConfiguration",
    Severity.ERROR,
    (Kind.OBJECT,),
    "{ref.kind} {ref.name:q} is invalid: {why}",
    (ByHand("correct {path}"),),
    meaning=(
        "An advertisement, a BGPPeer or another object has an error, or the controller or a "
        "speaker cannot apply it."
    ),
    remedy="Correct the named field.",
)
EARLIER_IN_FORCE = INVALID.variant(
    "{ref.kind} {ref.name:q} is invalid, and its last valid version is in force: {why}",
    ByHand("correct {path}"),
)
SPEAKER_REJECTS = INVALID.variant("the speaker reports: {message}", Look(), concerns=(Kind.NODE,))
CONTROLLER_REJECTS = INVALID.variant(
    "the controller reports: {message}", concerns=(Kind.CONTROLLER,)
)

EARLIER_NOT_SAVED = Entry(
    "lastValidNotSaved",
    Severity.ERROR,
    (Kind.OBJECT,),
    (
        "{ref.kind} {ref.name:q} is invalid, and a restart of the speaker on {nodes:some} will end "
        "what its last valid version announces: {why}"
    ),
    (ByHand("correct {path} before any speaker restarts"),),
    meaning=(
        "An object is invalid, and its last valid version exists [only in a speaker's "
        "memory](allocation.md#when-an-object-is-invalid)."
    ),
    remedy="Correct the object before any speaker restarts.",
    impairs=True,
)

REMARK = Entry(
    "configurationRemark",
    Severity.OK,
    (Kind.OBJECT,),
    "{ref.kind} {ref.name:q}: {message}",
    meaning="An object is valid, but a part of it has no effect or is unusual.",
    remedy="Correct the object, unless this is intended.",
)

WRONG_NAMESPACE = Entry(
    "wrongNamespace",
    Severity.ERROR,
    (Kind.OBJECT,),
    (
        "{ref.kind} {ref.name:q} is in the wrong namespace, {ref.namespace:q}; only "
        "{namespace:q} is read"
    ),
    (Offer(), "then delete the unused objects in {ref.namespace}"),
    meaning="An object is in a namespace that no installation reads.",
    remedy="Create the object in the installation's namespace.",
)

NO_ADVERTISEMENT = Entry(
    "noAdvertisement",
    Severity.ERROR,
    (Kind.POOL,),
    "no advertisement selects pool {pool:q}: there is no {kind}",
    (Offer(),),
    meaning="No advertisement selects the pool.",
    remedy="Create an L2Advertisement or a BGPAdvertisement.",
)
NO_PROTOCOL = NO_ADVERTISEMENT.variant(
    "no advertisement selects pool {pool:q}",
    "create an L2Advertisement or a BGPAdvertisement for the pool {pool}",
)
OTHER_POOL_ADVERTISED = NO_ADVERTISEMENT.variant(
    "no advertisement selects pool {pool:q}: {kind} {name:q} selects another pool", Offer()
)

SERVICE_NOT_SELECTED = Entry(
    "noMatchingAdvertisement",
    Severity.ERROR,
    (Kind.SERVICE,),
    (
        "the serviceSelectors of {ref.kind} {ref.name:q} require a label that the Service does "
        "not have: {selectors:qsome}"
    ),
    (Offer(otherwise=ByHand("change the serviceSelectors")),),
    meaning="The pool's advertisements select other Services.",
    remedy="Give the Service the labels that an advertisement selects.",
)

SHARED_WITH_SELECTOR = Entry(
    "sharedIPWithServiceSelector",
    Severity.ERROR,
    (Kind.SERVICE,),
    ("L2Advertisement {name:q} has serviceSelectors, so it cannot announce a shared address"),
    (
        "stop sharing the address",
        Run("or let the advertisement apply to every Service of its pools"),
    ),
    meaning="An L2Advertisement with `serviceSelectors` does not announce shared addresses.",
    remedy="Stop sharing the address, or remove the selectors.",
)

NOT_ON_LAYER2 = Entry(
    "notOnLayer2",
    Severity.WARNING,
    (Kind.POOL,),
    (
        "pool {pool:q} is in the nodes' subnet {subnet} and has no L2Advertisement: hosts in that "
        "subnet do not use the router, so they get no answer"
    ),
    (Offer(),),
    meaning=(
        "The pool is in the nodes' subnet, but uses only BGP. Hosts in that subnet cannot reach it."
    ),
    remedy="Add an L2Advertisement.",
)

UNIMPLEMENTED_FIELD = Entry(
    "unimplementedField",
    Severity.WARNING,
    (Kind.OBJECT,),
    "{ref.kind} {ref.name:q} sets {paths:qsome}, which FerroLB does not implement and ignores",
    (ByHand("look for a newer FerroLB, or check that you do not need the field"),),
    meaning=(
        "An object has a field that FerroLB does not know. It probably comes from a later MetalLB."
    ),
    remedy="Upgrade FerroLB, or check that you do not need the field.",
)
