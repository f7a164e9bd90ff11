"""What MetalLB's webhooks refuse, rule by rule, in MetalLB's words."""

from typing import Any

import pytest
from tests.support.webhook_caller import NAMESPACE, review
from tests.unit.decisions.admission.judging import PLURALS, judged

from ferrolb.decisions.admission import RULES, decide, read_review

PEER = {"myASN": 64512, "peerASN": 64513, "peerAddress": "192.0.2.1"}


def made(kind: str, name: str = "x", namespace: str = NAMESPACE, **spec: Any) -> dict[str, Any]:
    version = PLURALS.get(kind, "v1")
    return {
        "apiVersion": f"metallb.io/{version}",
        "kind": kind,
        "metadata": {
            "name": name,
            "namespace": namespace,
            "creationTimestamp": "2026-01-01T00:00:00Z",
        },
        "spec": spec,
    }


def pool(name: str, *addresses: str, **labels: str) -> dict[str, Any]:
    found = made("IPAddressPool", name, addresses=list(addresses))
    found["metadata"]["labels"] = labels
    return found


def refusal(new: Any, *existing: dict[str, Any], **request: Any) -> str:
    response = judged(new, *existing, **request)
    assert not response["allowed"], new
    status = response["status"]
    assert (status["code"], status["reason"]) == (403, "Forbidden")
    return str(status["message"])


def warning(new: Any, *existing: dict[str, Any], **request: Any) -> str:
    response = judged(new, *existing, **request)
    assert response["allowed"], response
    return "\n".join(response.get("warnings", ()))


def is_allowed(new: Any, *existing: dict[str, Any], **request: Any) -> bool:
    return bool(judged(new, *existing, **request)["allowed"])


def test_every_kind_has_the_path_that_metallbs_manifests_name() -> None:
    assert {rule.kind for rule in RULES.values()} == set(PLURALS)
    assert len(RULES) == 7


@pytest.mark.rule("S-100")
def test_an_object_is_checked_among_the_others_and_in_its_own_place() -> None:
    old = pool("a", "192.0.2.0/24")
    assert is_allowed(pool("b", "198.51.100.0/24"), old)
    assert "overlaps" in refusal(pool("b", "192.0.2.7/32"), old)
    assert is_allowed(pool("a", "192.0.2.0/25"), old, old=old)


@pytest.mark.rule("S-101")
@pytest.mark.parametrize("kind", PLURALS)
def test_elsewhere_nothing_is_made_and_the_right_namespace_is_named(kind: str) -> None:
    """Also where something else is wrong: what is reported first is where it belongs."""
    text = f"resource must be created in {NAMESPACE} namespace (metadata.namespace)"
    assert refusal(made(kind, namespace="default", addresses=["?"])) == text


def test_what_is_elsewhere_already_may_be_changed_and_deleted() -> None:
    old = made("IPAddressPool", namespace="default", addresses=["?"])
    new = made("IPAddressPool", namespace="default", addresses=["!"])
    assert is_allowed(new, old=old)
    assert is_allowed(None, old=made("BFDProfile", namespace="default"), operation="DELETE")


@pytest.mark.rule("S-102")
def test_pools_that_overlap_are_refused_when_made_and_when_changed() -> None:
    first = pool("a", "1.1.1.1-1.1.1.100")
    assert "overlaps with already defined CIDR" in refusal(pool("b", "1.1.1.15-1.1.1.20"), first)
    second = pool("b", "1.1.2.0/24")
    new = pool("b", "1.1.1.0/28")
    assert "overlaps with already defined CIDR" in refusal(new, first, second, old=second)


def test_the_new_pool_is_at_fault_whatever_its_name_is() -> None:
    assert "overlaps" in refusal(pool("a", "192.0.2.0/28"), pool("b", "192.0.2.0/24"))


def test_the_refusal_of_a_renamed_pool_gives_the_remedy() -> None:
    said = refusal(pool("new", "192.0.2.0/24"), pool("old", "192.0.2.0/24"))
    assert 'to replace "old", delete it and apply this pool again' in said


def test_a_pool_and_a_legacy_pool_share_names_and_addresses() -> None:
    legacy = made("AddressPool", "a", protocol="layer2", addresses=["192.0.2.0/24"])
    assert 'duplicate definition of pool "a"' in refusal(pool("a", "198.51.100.0/24"), legacy)
    assert "overlaps" in refusal(legacy, pool("b", "192.0.2.0/24"))
    unknown = made("AddressPool", "a", protocol="x", addresses=["192.0.2.0/24"])
    assert refusal(unknown).startswith('parsing address pool a: unknown protocol "x"')


def test_a_refusal_names_each_field() -> None:
    response = judged(pool("a", "192.0.2.0/24", "192.0.3.7", "x"))
    causes = response["status"]["details"]["causes"]
    assert [one["field"] for one in causes] == ["spec.addresses[1]", "spec.addresses[2]"]
    first = response["status"]["message"].splitlines()[0]
    assert first.startswith('parsing address pool a: invalid CIDR "192.0.3.7" in pool "a": ')
    assert first.endswith("write 192.0.3.7/32 (spec.addresses[1])")


def test_what_may_surprise_is_a_warning() -> None:
    response = judged(pool("a", "192.0.2.10/24"))
    assert response["allowed"]
    assert "means all of 192.0.2.0/24" in response["warnings"][0]


def test_somebody_elses_mistake_is_no_reason() -> None:
    assert is_allowed(pool("b", "198.51.100.0/24"), pool("a", "?"), pool("c"))


def test_an_invalid_object_may_still_be_labelled_and_deleted() -> None:
    bad = pool("a", "?")
    assert is_allowed(pool("a", "?", team="x"), old=bad)
    going = pool("a", "!")
    going["metadata"]["deletionTimestamp"] = "2026-01-02T00:00:00Z"
    assert is_allowed(going, old=bad)
    assert is_allowed(None, old=bad, operation="DELETE")


def test_kubectl_annotate_is_checked_too() -> None:
    def annotated(**annotations: str) -> dict[str, Any]:
        found = pool("a", "192.0.2.0/24")
        found["metadata"]["annotations"] = annotations
        return found

    good, bad = (annotated(**{"ferrolb.io/exclude": one}) for one in ("192.0.2.1", "?"))
    assert is_allowed(good, old=annotated())
    assert "ferrolb.io/exclude" in refusal(bad, old=annotated())
    assert "ferrolb.io/exclude" in refusal(bad, old=good)
    assert is_allowed(annotated(team="x", **bad["metadata"]["annotations"]), old=bad)


@pytest.mark.rule("S-103")
def test_an_advertisement_beyond_its_pool_is_refused() -> None:
    text = refusal(
        made("BGPAdvertisement", aggregationLength=26, ipAddressPools=["p"]),
        pool("p", "1.1.1.0/28"),
    )
    assert text == (
        "invalid aggregation length 26: prefix 28 in this pool is more specific than the "
        "aggregation length for addresses 1.1.1.0/28 (spec.aggregationLength)"
    )


def test_two_local_preferences_for_one_route_are_refused() -> None:
    node = made("Node", "n")
    other = made("BGPAdvertisement", "a", localPref=100)
    new = made("BGPAdvertisement", "b", localPref=200)
    existing = (other, pool("p", "192.0.2.0/24"), node)
    assert refusal(new, *existing).startswith(
        "invalid local preference 200: local preferernce 100 was already set for the same type"
    )
    assert is_allowed({**new, "spec": {"localPref": 200, "aggregationLength": 24}}, *existing)


@pytest.mark.rule("S-104")
def test_a_peer_without_an_ip_address_is_refused() -> None:
    text = refusal(made("BGPPeer", **{**PEER, "peerAddress": "1.1.1"}))
    assert text == (
        'parsing peer x invalid BGPPeer address "1.1.1": 1.1.1 has 3 parts, an IPv4 '
        "address has 4; write an address like 192.168.1.10 or 2001:db8::10 (spec.peerAddress)"
    )


@pytest.mark.rule("S-105")
def test_two_peers_of_one_address_are_refused_where_a_node_has_both() -> None:
    nodes = [made("Node", name) for name in ("n1", "n2")]
    for node in nodes:
        node["metadata"]["labels"] = {"host": node["metadata"]["name"]}

    def peer(name: str, host: str) -> dict[str, Any]:
        return made("BGPPeer", name, **PEER, nodeSelectors=[{"matchLabels": {"host": host}}])

    assert is_allowed(peer("b", "n2"), peer("a", "n1"), *nodes)
    assert "same spec as BGPPeer a" in warning(peer("b", "n1"), peer("a", "n1"), *nodes)
    everywhere = made("BGPPeer", "b", **PEER)
    assert "peer 192.0.2.1 already exists" in refusal(everywhere, peer("a", "n1"), *nodes)


def annotated_peer(name, value, **fields):
    peer = made("BGPPeer", **PEER | fields)
    peer["metadata"]["annotations"] = {f"ferrolb.io/{name}": value}
    return peer


@pytest.mark.parametrize(
    ("name", "value", "fields", "cause"),
    [
        *(
            ("source-address-from", value, {}, "write one CIDR")
            for value in ("", "10.0.0.0/33", "10.0.0.1", "fd00::1", "lo,eth0", "a" * 16)
        ),
        ("source-address-from", "fd00::/64", {}, "needs a CIDR of IPv4"),
        ("source-address-from", "lo", {"sourceAddress": "10.0.0.1"}, "contradicts sourceAddress"),
        ("source-address-from", "lo", {"peerAddress": "", "interface": "eth0"}, "unnumbered"),
        *(
            ("my-asn-from-label", value, {}, "write the key of a Node label")
            for value in ("", "asn=65001", "a/b/c", "65001")
        ),
    ],
)
def test_a_malformed_annotation_of_a_peer_is_refused(name, value, fields, cause):
    text = refusal(annotated_peer(name, value, **fields))
    assert f'invalid ferrolb.io/{name} "{value}"' in text
    assert cause in text


def test_a_label_that_no_node_has_is_named_in_a_warning():
    node = made("Node", "n1")
    node["metadata"]["labels"] = {"example.com/asn": "65001"}
    right = annotated_peer("my-asn-from-label", "example.com/asn", myASN=0)
    assert is_allowed(right, node)
    assert warning(right, node) == ""
    mistyped = annotated_peer("my-asn-from-label", "example.com/ans")
    assert 'did you mean "example.com/asn"?' in warning(mistyped, node)


@pytest.mark.rule("S-106")
def test_what_may_still_arrive_denies_nothing() -> None:
    peer = made("BGPPeer", **PEER, bfdProfile="later", passwordSecret={"name": "later"})
    assert is_allowed(peer)
    assert is_allowed(made("BGPAdvertisement", communities=["later"]))
    assert "invalid community format" in refusal(made("BGPAdvertisement", communities=["1:2:3"]))


@pytest.mark.rule("S-108")
def test_a_bfd_profile_in_use_is_not_deleted() -> None:
    profile, peer = made("BFDProfile", "fast"), made("BGPPeer", "r1", **PEER, bfdProfile="fast")
    text = refusal(None, peer, old=profile, operation="DELETE")
    assert text == "failed to delete BFDProfile fast, used by BGPPeer r1"
    assert is_allowed(None, made("BGPPeer", "r1", **PEER), old=profile, operation="DELETE")


def test_a_deprecated_field_is_a_warning_and_the_rest_is_checked() -> None:
    response = judged(made("BGPPeer", **PEER, disableMP=True))
    assert response["allowed"]
    assert response["warnings"][0].startswith("disable mp is deprecated")
    assert "missing local ASN" in refusal(made("BGPPeer", **{**PEER, "myASN": 0}, disableMP=True))


@pytest.mark.parametrize(
    ("bad", "text"),
    [
        (
            made("L2Advertisement", ipAddressPools=["a", "a"]),
            'duplicate definition of ipAddressPools "a" (spec.ipAddressPools[1])',
        ),
        (
            made("Community", communities=[{"name": "a", "value": "1:x"}]),
            'parsing community "a": invalid community value: invalid section "x" of community',
        ),
        (made("BFDProfile", detectMultiplier=1), "invalid value 1, must be in 2-255 range"),
    ],
)
def test_the_other_kinds_are_refused_in_metallbs_words(bad: Any, text: str) -> None:
    assert refusal(bad).startswith(text)


def test_an_alias_is_defined_once() -> None:
    alias = [{"name": "a", "value": "1:2"}]
    other = made("Community", "one", communities=alias)
    text = 'duplicate definition of community "a" (spec.communities[0].name)'
    assert refusal(made("Community", "another", communities=alias), other) == text


@pytest.mark.rule("DEP-3")
@pytest.mark.parametrize(("addresses", "allowed"), [("192.0.2.128/25", True), ("wrong", False)])
def test_dry_run_only_warns_about_an_overlap_but_rejects_an_invalid_pool(addresses, allowed):
    body = review(pool("upper", addresses))
    body["request"]["dryRun"] = True
    rule = RULES["/validate-metallb-io-v1beta1-ipaddresspool"]
    existing = {"IPAddressPool": [pool("whole", "192.0.2.0/24")]}
    decision = decide(rule, read_review(body), existing, namespace=NAMESPACE)
    assert decision.is_allowed is allowed
    assert any("overlaps" in text for text in decision.warnings) is allowed


@pytest.mark.parametrize("kind", PLURALS)
def test_an_annotation_without_effect_is_warned_of_once(kind: str) -> None:
    spec = {"addresses": ["192.0.2.0/28"], "protocol": "layer2"} if "Pool" in kind else {}
    new = made(kind, **(PEER if kind == "BGPPeer" else spec))
    new["metadata"]["annotations"] = {"ferrolb.io/maintenance": "true"}
    response = judged(new)
    [warning] = response["warnings"]
    assert response["allowed"]
    assert warning.endswith('"ferrolb.io/maintenance" has no effect here: set it on the Node')


def test_a_pool_is_admitted_with_a_warning_that_names_the_advertisement_it_harms() -> None:
    selectors = [{"matchLabels": {"public": "yes"}}]
    summary = made(
        "BGPAdvertisement", "sum", aggregationLength=24, ipAddressPoolSelectors=selectors
    )
    private, public = pool("dns", "10.0.0.53/32"), pool("dns", "10.0.0.53/32", public="yes")
    assert warning(private, summary) == ""
    assert "makes BGPAdvertisement sum invalid" in warning(public, summary)
    assert "pool dns gets no route" in warning(public, summary, private, old=private)
    assert warning(pool("other", "10.1.0.0/16", public="yes"), summary, public) == ""


def test_removing_an_alias_that_is_in_use_gives_a_warning() -> None:
    old = made("Community", communities=[{"name": "edge", "value": "1:2"}])
    user = made("BGPAdvertisement", "user", communities=["edge"])
    assert "BGPAdvertisement user" in warning(made("Community"), user, old, old=old)


def test_a_peer_that_does_not_exist_is_named_in_a_warning() -> None:
    router = made("BGPPeer", "router", **PEER)
    assert warning(made("BGPAdvertisement", peers=["router"]), router) == ""
    assert '"ruoter", which does not exist' in warning(
        made("BGPAdvertisement", peers=["ruoter"]), router
    )
