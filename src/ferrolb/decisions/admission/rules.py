"""The validation rule of each kind, by the webhook path that MetalLB's manifests use.

An object is not refused because another one is invalid, nor because it refers to something that may
still be created: a community's name, a BFDProfile or a Secret.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from ferrolb.decisions.admission.reviews import AdmissionResult, Refusal
from ferrolb.decisions.config import (
    BFD_PROFILE_KIND,
    BGP_ADVERTISEMENT_KIND,
    COMMUNITY_KIND,
    L2_ADVERTISEMENT_KIND,
    LEGACY_POOL_KIND,
    PEER_KIND,
    POOL_KIND,
    ConfigurationObjects,
    conflicting_peer,
    label_map,
    missing_names,
    peer_remarks,
    pool_issues,
    read_answer_ping,
    read_bfd_profile,
    read_bgp_advertisement,
    read_ip_address_pool,
    read_path_annotations,
    read_peer,
    read_reply_via,
    twin_remark,
    unused_label,
)
from ferrolb.model import Json, JsonObject, object_at, quote

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ferrolb.decisions.config import ConfigError, ConfigRemark, Issue

_DISABLE_MP: Final = (
    "disable mp is deprecated and has no effect since it's the default behavior now"
)

type Existing = Mapping[str, Sequence[Json]]
"""The objects in the installation's namespace, by kind, without the one under review."""

type Check = Callable[[Json, Existing], AdmissionResult]


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """How the admission webhook validates writes and deletions of one kind of object."""

    kind: str
    others: tuple[str, ...] = ()
    """The kinds of existing objects that a created or updated object is validated against."""
    check: Check
    """Validates an object that is created or updated."""
    may_harm: bool = False
    """Whether a valid object, or its labels, can cause an error in a BGPAdvertisement."""
    users: tuple[str, ...] = ()
    """Kinds whose objects may need an object that is to be deleted."""
    check_deletion: Check | None = None
    """Validates a deletion; None if deleting is always allowed."""


NODE_KIND: Final = "Node"


def _check_with_pools(kind: str, new: Json, existing: Existing) -> AdmissionResult:
    """Validate a new or changed pool or Community together with the existing configuration."""
    together = {**existing, kind: [*existing.get(kind, ()), new]}
    config = ConfigurationObjects.by_kind(lambda wanted: together.get(wanted, ())).load_pools()
    return _decision(kind, new, map(_with_remedy, config.errors), config.remarks)


def _with_remedy(error: ConfigError) -> ConfigError:
    """Say how to replace the pool that a new one overlaps."""
    if not error.conflicts_with or error.object.kind != POOL_KIND:
        return error
    remedy = (
        f"to replace {quote(error.conflicts_with)}, delete it and apply this pool again at once; "
        "until then, advertisements for this pool do not announce those addresses"
    )
    return replace(error, cause=f"{error.cause}; {remedy}")


def _check_l2_advertisement(new: Json, _existing: Existing) -> AdmissionResult:
    config = ConfigurationObjects(l2_advertisements=[new]).load_advertisements(nodes={})
    of_spec = _decision(L2_ADVERTISEMENT_KIND, new, config.errors)
    of_annotations = _refuse_unless_transient([*read_reply_via(new)[1], *read_answer_ping(new)[1]])
    return AdmissionResult(refusals=of_spec.refusals + of_annotations.refusals)


def _check_peer(new: Json, existing: Existing) -> AdmissionResult:
    peer, issues = read_peer(new)
    remarks = peer_remarks(peer)
    if not issues:
        others = [
            other for other, wrong in map(read_peer, existing.get(PEER_KIND, ())) if not wrong
        ]
        nodes = [label_map(raw) for raw in existing.get(NODE_KIND, ())]
        found = conflicting_peer(peer, others, nodes)
        issues = [] if found is None else [found]
        remarks += unused_label(peer, nodes)
        remarks += [twin_remark(other) for other in others if peer.is_twin_of(other)][:1]
    warnings = [f"{remark.path}: {remark.message}" for remark in remarks if not issues]
    if _spec(new).get("disableMP") is True:
        warnings.append(_DISABLE_MP)
    return replace(_refuse_unless_transient(issues), warnings=tuple(warnings))


def _check_bgp_advertisement(new: Json, existing: Existing) -> AdmissionResult:
    advertisement, issues = read_bgp_advertisement(new, {})
    others = (read_bgp_advertisement(raw, {}) for raw in existing.get(BGP_ADVERTISEMENT_KIND, ()))
    pools = (
        (pool, raw)
        for raw in existing.get(POOL_KIND, ())
        for pool, wrong in [read_ip_address_pool(raw)]
        if not wrong
    )
    # an advertisement with an unknown community alias applies once the alias is defined
    valid = [other for other, wrong in others if all(issue.transient for issue in wrong)]
    nodes = [label_map(raw) for raw in existing.get(NODE_KIND, ())]
    issues += pool_issues(advertisement, valid, pools, nodes)
    peers = frozenset(map(_name, existing.get(PEER_KIND, ())))
    missing = missing_names(advertisement.peers, peers, kind=PEER_KIND, path="spec.peers")
    return replace(
        _refuse_unless_transient(
            [*issues, *read_path_annotations(new).invalid, *read_answer_ping(new)[1]]
        ),
        warnings=tuple(
            f"{issue.path}: {issue.message}" for issue in missing if PEER_KIND in existing
        ),
    )


def _check_bfd_profile(new: Json, _existing: Existing) -> AdmissionResult:
    return _refuse_unless_transient(read_bfd_profile(new)[1])


def _check_bfd_deletion(old: Json, existing: Existing) -> AdmissionResult:
    name = _name(old)
    users = [_name(raw) for raw in existing.get(PEER_KIND, ()) if _uses_profile(raw, name)]
    texts = (f"failed to delete BFDProfile {name}, used by BGPPeer {user}" for user in users)
    return AdmissionResult(refusals=tuple(Refusal("", text) for text in texts))


def _uses_profile(peer: Json, name: str) -> bool:
    return _spec(peer).get("bfdProfile") == name


def _refuse_unless_transient(issues: Iterable[Issue]) -> AdmissionResult:
    """Return an admission decision with a refusal for each issue that is not transient.

    A transient issue, such as a missing BFDProfile, can be fixed by creating another object.
    """
    wrong = (issue for issue in issues if not issue.transient)
    return AdmissionResult(refusals=tuple(Refusal.of(issue) for issue in wrong))


def _decision(
    kind: str, new: Json, errors: Iterable[ConfigError], remarks: Iterable[ConfigRemark] = ()
) -> AdmissionResult:
    """Return an admission decision from the errors and warnings that concern the new object."""
    name = _name(new)

    def concerns(finding: ConfigError | ConfigRemark) -> bool:
        return finding.object.kind == kind and finding.object.name == name

    return AdmissionResult(
        refusals=tuple(
            Refusal.of(error) for error in errors if concerns(error) and not error.transient
        ),
        warnings=tuple(
            f"{remark.path}: {remark.message}" for remark in remarks if concerns(remark)
        ),
    )


def _name(raw: Json) -> str:
    name = object_at(raw, "metadata").get("name")
    return name if isinstance(name, str) else ""


def _spec(raw: Json) -> JsonObject:
    return object_at(raw, "spec")


def _path(version: str, kind: str) -> str:
    return f"/validate-metallb-io-{version}-{kind.lower()}"


RULES: Final[Mapping[str, Rule]] = MappingProxyType(
    {
        _path("v1beta1", POOL_KIND): Rule(
            kind=POOL_KIND,
            others=(POOL_KIND, LEGACY_POOL_KIND, COMMUNITY_KIND, BGP_ADVERTISEMENT_KIND, NODE_KIND),
            may_harm=True,
            check=partial(_check_with_pools, POOL_KIND),
        ),
        _path("v1beta1", LEGACY_POOL_KIND): Rule(
            kind=LEGACY_POOL_KIND,
            others=(POOL_KIND, LEGACY_POOL_KIND),
            check=partial(_check_with_pools, LEGACY_POOL_KIND),
        ),
        _path("v1beta1", L2_ADVERTISEMENT_KIND): Rule(
            kind=L2_ADVERTISEMENT_KIND, check=_check_l2_advertisement
        ),
        _path("v1beta1", COMMUNITY_KIND): Rule(
            kind=COMMUNITY_KIND,
            others=(COMMUNITY_KIND, BGP_ADVERTISEMENT_KIND, NODE_KIND),
            may_harm=True,
            check=partial(_check_with_pools, COMMUNITY_KIND),
        ),
        _path("v1beta2", PEER_KIND): Rule(
            kind=PEER_KIND, others=(PEER_KIND, NODE_KIND), check=_check_peer
        ),
        _path("v1beta1", BGP_ADVERTISEMENT_KIND): Rule(
            kind=BGP_ADVERTISEMENT_KIND,
            others=(BGP_ADVERTISEMENT_KIND, POOL_KIND, PEER_KIND, NODE_KIND),
            check=_check_bgp_advertisement,
        ),
        _path("v1beta1", BFD_PROFILE_KIND): Rule(
            kind=BFD_PROFILE_KIND,
            check=_check_bfd_profile,
            users=(PEER_KIND,),
            check_deletion=_check_bfd_deletion,
        ),
    }
)
"""The validation to run for each URL path in MetalLB's ValidatingWebhookConfiguration."""
