"""Access to the Kubernetes API: client, watches, caches, work queue, writes and decoding.

Everything that sends a request to the API or decodes a response is here, and the conversion to
`model` values. Speaker and controller share this package, so it has none of their reconciliation
logic. Times are read from the event loop's clock.

No library fits. lightkube loses deletions after a 410, hangs on silent connections, and ignores
parts of a kubeconfig. The official client keeps every field of every object in memory.

Reading: a list comes in compressed pages of 500 objects, and a watch follows it. All requests share
one HTTP/2 connection, which is pinged every 8 s. A request times out after 10 s, a page after 60 s.
A response may have 32 MiB, a list 1 GiB. An object that cannot be decoded keeps its previous
version. An optional resource that answers 403 or 404 for 30 s counts as empty, and is tried again
every minute.

After a lost connection, or a 429 or 5xx to a watch, all caches are reloaded, because etcd may have
been restored. `Retry-After` is honoured for up to 5 minutes. The controller reloads at once, and
assigns nothing meanwhile. A speaker first resumes its watches, and reloads after a delay that grows
with the cluster and with repeated losses, up to two minutes.

Writing: up to 16 objects at a time, and only changes. A failed write is retried at intervals of up
to 30 s, without delaying others. A speaker writes at most 50 statuses of a kind a second, and the
controller a pool's status once a second. Events are limited per object and type to a burst of 25,
then one in 5 minutes; ten with one reason in 10 minutes are combined. Up to 5,400 Warnings are
repeated while their cause lasts. An event that cannot be written for two minutes is dropped.
"""

from __future__ import annotations

__lazy_modules__ = [  # no speaker uses these
    "ferrolb.platform.kube.decoding.convert",
    "ferrolb.platform.kube.writers.managers",
    "ferrolb.platform.kube.writers.status",
]

from ferrolb.platform.kube.api.client import (
    IMPATIENT,
    USER_AGENT,
    ApiClient,
    ClientSettings,
    ListOptions,
    PatchType,
    WatchOptions,
    connect,
    decode_answer,
    parse_object,
)
from ferrolb.platform.kube.api.connections import new_transport
from ferrolb.platform.kube.api.paging import each_page
from ferrolb.platform.kube.api.rights import Rights, refused_right
from ferrolb.platform.kube.decoding.convert import (
    allocated_from,
    condition_from,
    own_pool_from,
    service_from,
)
from ferrolb.platform.kube.decoding.frr_node_state import FrrNodeStateObject, decode_frr_node_state
from ferrolb.platform.kube.decoding.objects import (
    LIKE_OUR_ANNOTATIONS,
    OWN_MANAGER,
    Identity,
    NamespaceObject,
    ObjectMeta,
    RawObject,
    ServiceObject,
    decode_namespace,
    decode_raw,
    decode_service,
)
from ferrolb.platform.kube.decoding.passwords import PASSWORD_CANDIDATES, decode_password_secret
from ferrolb.platform.kube.decoding.service_status_objects import (
    NODE_LABEL,
    BgpStatusContent,
    NodeOwner,
    PodOwner,
    ServiceStatusContent,
    ServiceStatusLabels,
    ServiceStatusMeta,
    ServiceStatusObject,
    decode_bgp_status,
    decode_l2_status,
)
from ferrolb.platform.kube.decoding.speaker_objects import (
    AnnouncedServiceObject,
    EndpointSliceObject,
    LabelledMeta,
    NodeObject,
    PodObject,
    announced_service_from,
    decode_announced_service,
    decode_endpoint_slice,
    decode_node,
    decode_pod,
    endpoints_from,
    node_from,
)
from ferrolb.platform.kube.decoding.yaml_documents import YamlError, decode_text, load_yaml_stream
from ferrolb.platform.kube.decoding.yaml_scalars import parse_number
from ferrolb.platform.kube.errors import (
    AlreadyExistsError,
    ApiError,
    BadAnswerError,
    BadRequestError,
    ConfigError,
    ConflictError,
    ForbiddenError,
    GoneError,
    InvalidError,
    KubeError,
    LoginError,
    NotFoundError,
    ServerError,
    SilentError,
    TooManyRequestsError,
    UnauthorizedError,
    UnendedLineError,
    UnreachableError,
    is_not_admitted,
    is_outage,
    is_refusal,
)
from ferrolb.platform.kube.jitter import half_to_full
from ferrolb.platform.kube.login.access import Access, load_access
from ferrolb.platform.kube.login.key_pair import load_key_pair
from ferrolb.platform.kube.pods import each_pod, find_pod, list_pods
from ferrolb.platform.kube.resource import (
    ADDRESS_POOLS,
    BFD_PROFILES,
    BGP_ADVERTISEMENTS,
    BGP_PEERS,
    COMMUNITIES,
    CONFIG_MAPS,
    CONFIGURATION_STATES,
    CUSTOM_RESOURCE_DEFINITIONS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    EVENTS,
    FRR_CONFIGURATIONS,
    FRR_NODE_STATES,
    IP_ADDRESS_POOLS,
    L2_ADVERTISEMENTS,
    LEASES,
    NAMESPACES,
    NODES,
    PODS,
    SECRETS,
    SELF_SUBJECT_ACCESS_REVIEWS,
    SERVICE_BGP_STATUSES,
    SERVICE_L2_STATUSES,
    SERVICES,
    SUBJECT_ACCESS_REVIEWS,
    TOKEN_REVIEWS,
    VALIDATING_WEBHOOK_CONFIGURATIONS,
    ApiPath,
    Resource,
)
from ferrolb.platform.kube.reviews import UserInfo, has_right, may_get, review_token
from ferrolb.platform.kube.watch.cache import (
    ApiObject,
    Cache,
    Change,
    ObjectKey,
    Origin,
    key_of,
    version_of,
)
from ferrolb.platform.kube.watch.configuration import (
    ConfigurationCaches,
    contents,
    is_selected_anew,
    is_spec_changed,
)
from ferrolb.platform.kube.watch.definitions import Definitions, Keep, Need, Policy
from ferrolb.platform.kube.watch.endpoint_index import EndpointIndex, ServiceIndex
from ferrolb.platform.kube.watch.following import FailureCounter, Follower, wait_for_lists
from ferrolb.platform.kube.watch.node_index import NodeIndex
from ferrolb.platform.kube.watch.queue import (
    DEFAULT_WORKERS,
    QueueDriver,
    QueueObserver,
    RequeueAfter,
)
from ferrolb.platform.kube.watch.reflector import Reflector, ReflectorObserver, ReflectorOptions
from ferrolb.platform.kube.writers.configuration_state import (
    ConfigurationState,
    StateIdentity,
)
from ferrolb.platform.kube.writers.frr_configuration import HOSTNAME_LABEL, FrrNode
from ferrolb.platform.kube.writers.frr_form import FrrForm
from ferrolb.platform.kube.writers.frr_writer import FrrConfigurationWriter
from ferrolb.platform.kube.writers.managers import (
    CONTROLLER_MANAGERS,
    WrittenField,
    decode_address_writer,
)
from ferrolb.platform.kube.writers.own_state import OwnPod, OwnState
from ferrolb.platform.kube.writers.pruning import pruned_fields
from ferrolb.platform.kube.writers.recorder import EventRecorder, RecorderSettings
from ferrolb.platform.kube.writers.right_events import RightEvents
from ferrolb.platform.kube.writers.service_status import ServiceStatusWriter
from ferrolb.platform.kube.writers.status import PoolCounters, StatusWriter, record_of
from ferrolb.platform.kube.writers.subjects import find_subject, pod_subject, subject_of

__all__ = [
    "ADDRESS_POOLS",
    "BFD_PROFILES",
    "BGP_ADVERTISEMENTS",
    "BGP_PEERS",
    "COMMUNITIES",
    "CONFIGURATION_STATES",
    "CONFIG_MAPS",
    "CONTROLLER_MANAGERS",
    "CUSTOM_RESOURCE_DEFINITIONS",
    "DEFAULT_WORKERS",
    "DEPLOYMENTS",
    "ENDPOINT_SLICES",
    "EVENTS",
    "FRR_CONFIGURATIONS",
    "FRR_NODE_STATES",
    "HOSTNAME_LABEL",
    "IMPATIENT",
    "IP_ADDRESS_POOLS",
    "L2_ADVERTISEMENTS",
    "LEASES",
    "LIKE_OUR_ANNOTATIONS",
    "NAMESPACES",
    "NODES",
    "NODE_LABEL",
    "OWN_MANAGER",
    "PASSWORD_CANDIDATES",
    "PODS",
    "SECRETS",
    "SELF_SUBJECT_ACCESS_REVIEWS",
    "SERVICES",
    "SERVICE_BGP_STATUSES",
    "SERVICE_L2_STATUSES",
    "SUBJECT_ACCESS_REVIEWS",
    "TOKEN_REVIEWS",
    "USER_AGENT",
    "VALIDATING_WEBHOOK_CONFIGURATIONS",
    "Access",
    "AlreadyExistsError",
    "AnnouncedServiceObject",
    "ApiClient",
    "ApiError",
    "ApiObject",
    "ApiPath",
    "BadAnswerError",
    "BadRequestError",
    "BgpStatusContent",
    "Cache",
    "Change",
    "ClientSettings",
    "ConfigError",
    "ConfigurationCaches",
    "ConfigurationState",
    "ConflictError",
    "Definitions",
    "EndpointIndex",
    "EndpointSliceObject",
    "EventRecorder",
    "FailureCounter",
    "Follower",
    "ForbiddenError",
    "FrrConfigurationWriter",
    "FrrForm",
    "FrrNode",
    "FrrNodeStateObject",
    "GoneError",
    "Identity",
    "InvalidError",
    "Keep",
    "KubeError",
    "LabelledMeta",
    "ListOptions",
    "LoginError",
    "NamespaceObject",
    "Need",
    "NodeIndex",
    "NodeObject",
    "NodeOwner",
    "NotFoundError",
    "ObjectKey",
    "ObjectMeta",
    "Origin",
    "OwnPod",
    "OwnState",
    "PatchType",
    "PodObject",
    "PodOwner",
    "Policy",
    "PoolCounters",
    "QueueDriver",
    "QueueObserver",
    "RawObject",
    "RecorderSettings",
    "Reflector",
    "ReflectorObserver",
    "ReflectorOptions",
    "RequeueAfter",
    "Resource",
    "RightEvents",
    "Rights",
    "ServerError",
    "ServiceIndex",
    "ServiceObject",
    "ServiceStatusContent",
    "ServiceStatusLabels",
    "ServiceStatusMeta",
    "ServiceStatusObject",
    "ServiceStatusWriter",
    "SilentError",
    "StateIdentity",
    "StatusWriter",
    "TooManyRequestsError",
    "UnauthorizedError",
    "UnendedLineError",
    "UnreachableError",
    "UserInfo",
    "WatchOptions",
    "WrittenField",
    "YamlError",
    "allocated_from",
    "announced_service_from",
    "condition_from",
    "connect",
    "contents",
    "decode_address_writer",
    "decode_announced_service",
    "decode_answer",
    "decode_bgp_status",
    "decode_endpoint_slice",
    "decode_frr_node_state",
    "decode_l2_status",
    "decode_namespace",
    "decode_node",
    "decode_password_secret",
    "decode_pod",
    "decode_raw",
    "decode_service",
    "decode_text",
    "each_page",
    "each_pod",
    "endpoints_from",
    "find_pod",
    "find_subject",
    "half_to_full",
    "has_right",
    "is_not_admitted",
    "is_outage",
    "is_refusal",
    "is_selected_anew",
    "is_spec_changed",
    "key_of",
    "list_pods",
    "load_access",
    "load_key_pair",
    "load_yaml_stream",
    "may_get",
    "new_transport",
    "node_from",
    "own_pool_from",
    "parse_number",
    "parse_object",
    "pod_subject",
    "pruned_fields",
    "record_of",
    "refused_right",
    "review_token",
    "service_from",
    "subject_of",
    "version_of",
    "wait_for_lists",
]
