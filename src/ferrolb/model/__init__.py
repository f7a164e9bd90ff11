"""Values that all packages share: names, addresses, pools, selectors, Services, verdicts.

Only checked, frozen values live here, with the arithmetic that belongs to them. No API object
(raw JSON stays in `kube`, `config`, `apimachinery`, `store` and `devserver`), no decision, no
state.
"""

from __future__ import annotations

from ferrolb.model.address import (
    BadAddress,
    Family,
    IPAddress,
    IPInterface,
    IPNetwork,
    RequestedAddress,
    families_of,
    family_of,
    is_buggy,
    other_family,
    parse_address,
    summarize_range,
)
from ferrolb.model.bgp import (
    BGP_PORT,
    BfdProfile,
    BgpAdvertisement,
    BgpPeer,
    Community,
    DynamicAsn,
    RangeLength,
    Route,
)
from ferrolb.model.classes import (
    NO_CLASS,
    describe_classes,
    is_served,
    parse_classes,
    served_classes,
)
from ferrolb.model.event import EventNote, EventType
from ferrolb.model.fitness import FailedInterface, Fitness
from ferrolb.model.json import Json, JsonArray, JsonObject, array_at, object_at, text_at
from ferrolb.model.layer2 import (
    CONTROL_PLANE_TAINT,
    EXCLUDE_LABEL,
    MAINTENANCE_ANNOTATION,
    Endpoints,
    InterfaceRule,
    L2Advertisement,
    MacAddress,
    Node,
    is_maintenance,
    is_virtual_router,
)
from ferrolb.model.names import Namespace, NodeName, ObjectRef, PoolName, ServiceKey
from ferrolb.model.old_names import find_old_name, with_old_methods
from ferrolb.model.other_products import (
    OTHER_ANNOTATIONS,
    OTHER_FINALIZERS,
    OTHER_REQUESTS,
    OTHER_SHARING_KEYS,
)
from ferrolb.model.pool import (
    TAKEAWAY_DELAY_S,
    AddressEntry,
    Pool,
    PoolSet,
    Reserved,
    ServiceAllocation,
    Withheld,
)
from ferrolb.model.pool_ranges import PoolRanges
from ferrolb.model.pool_rules import NO_RULES, PoolRule, PoolRules, Reservation
from ferrolb.model.selector import LabelSelector, Operator, Requirement, label_keys
from ferrolb.model.service import (
    ADDRESS_ASSIGNED,
    ADDRESS_COUNT_ANNOTATION,
    ADDRESSES_ANNOTATION,
    ANNOTATION_PREFIXES,
    MAX_ADDRESS_COUNT,
    SOURCE_RANGES_ANNOTATION,
    AddressCondition,
    Annotation,
    Ingress,
    IPFamilyPolicy,
    Port,
    Service,
)
from ferrolb.model.tables import hanging_lines, table_lines
from ferrolb.model.text import quote, quote_list, quote_short, quote_some, read_boolean
from ferrolb.model.verdict import PoolVerdict, Reason, Verdict

__all__ = [
    "ADDRESSES_ANNOTATION",
    "ADDRESS_ASSIGNED",
    "ADDRESS_COUNT_ANNOTATION",
    "ANNOTATION_PREFIXES",
    "BGP_PORT",
    "CONTROL_PLANE_TAINT",
    "EXCLUDE_LABEL",
    "MAINTENANCE_ANNOTATION",
    "MAX_ADDRESS_COUNT",
    "NO_CLASS",
    "NO_RULES",
    "OTHER_ANNOTATIONS",
    "OTHER_FINALIZERS",
    "OTHER_REQUESTS",
    "OTHER_SHARING_KEYS",
    "SOURCE_RANGES_ANNOTATION",
    "TAKEAWAY_DELAY_S",
    "AddressCondition",
    "AddressEntry",
    "Annotation",
    "BadAddress",
    "BfdProfile",
    "BgpAdvertisement",
    "BgpPeer",
    "Community",
    "DynamicAsn",
    "Endpoints",
    "EventNote",
    "EventType",
    "FailedInterface",
    "Family",
    "Fitness",
    "IPAddress",
    "IPFamilyPolicy",
    "IPInterface",
    "IPNetwork",
    "Ingress",
    "InterfaceRule",
    "Json",
    "JsonArray",
    "JsonObject",
    "L2Advertisement",
    "LabelSelector",
    "MacAddress",
    "Namespace",
    "Node",
    "NodeName",
    "ObjectRef",
    "Operator",
    "Pool",
    "PoolName",
    "PoolRanges",
    "PoolRule",
    "PoolRules",
    "PoolSet",
    "PoolVerdict",
    "Port",
    "RangeLength",
    "Reason",
    "RequestedAddress",
    "Requirement",
    "Reservation",
    "Reserved",
    "Route",
    "Service",
    "ServiceAllocation",
    "ServiceKey",
    "Verdict",
    "Withheld",
    "array_at",
    "describe_classes",
    "families_of",
    "family_of",
    "find_old_name",
    "hanging_lines",
    "is_buggy",
    "is_maintenance",
    "is_served",
    "is_virtual_router",
    "label_keys",
    "object_at",
    "other_family",
    "parse_address",
    "parse_classes",
    "quote",
    "quote_list",
    "quote_short",
    "quote_some",
    "read_boolean",
    "served_classes",
    "summarize_range",
    "table_lines",
    "text_at",
    "with_old_methods",
]
