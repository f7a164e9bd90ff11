"""The annotations `ferrolb.io/reply-via` and `ferrolb.io/answer-ping`, as people type them."""

import pytest
from tests.support.cluster import advertisement

from ferrolb.decisions.admission import RULES
from ferrolb.decisions.config import (
    ANSWER_PING,
    REPLY_VIA,
    AcceptedAdvertisements,
    AdvertisementObjects,
    parse_advertisements,
    read_reply_via,
    stray_annotations,
)


def annotated(annotations):
    return {"metadata": {"name": "public", "annotations": annotations}, "spec": {}}


@pytest.mark.parametrize(
    "value",
    [
        "192.0.2.1/24,2001:db8::1/64",
        " 2001:DB8::1/64\r\n192.0.2.1 / 24\n",
        "\ufeff192.0.2.1/255.255.255.0;\u00a02001:db8::1/64,",
    ],
)
def test_spellings(value):
    routers, issues = read_reply_via(annotated({REPLY_VIA: value}))
    assert ([*map(str, routers)], issues) == (["192.0.2.1/24", "2001:db8::1/64"], [])


@pytest.mark.parametrize(
    ("kind", "key", "value", "cause"),
    [
        *(
            ("L2Advertisement", REPLY_VIA, value, cause)
            for value, cause in {
                "": "empty",
                "eth1": "no IP address",
                "192.0.2.1": "lacks the prefix length",
                "192.0.2.1/33": "invalid prefix length",
                "192.0.2.1/0": "invalid prefix length",
                "192.0.2.0/24": "address of a subnet",
                "ff02::2/64": "cannot be a router",
                "192.0.2.1/24 192.0.2.2/24": "more than one IPv4",
                "1" * 257: "longer than 256",
            }.items()
        ),
        ("L2Advertisement", ANSWER_PING, "ture", "neither true nor false"),
        ("BGPAdvertisement", ANSWER_PING, "ture", "neither true nor false"),
    ],
)
def test_the_webhook_names_the_mistake(kind, key, value, cause):
    rule = next(one for one in RULES.values() if one.kind == kind)
    [refusal] = rule.check(annotated({key: value}), {}).refusals
    assert cause in refusal.message


def test_the_last_valid_values_stay_also_beside_an_equal_advertisement():
    accepted, seen = AcceptedAdvertisements(), []
    for values in (("192.0.2.1/24", "Yes"), ("?", "?"), ()):
        raw = annotated(dict(zip((REPLY_VIA, ANSWER_PING), values, strict=False)))
        objects = AdvertisementObjects(l2_advertisements=[advertisement(), raw])
        config = parse_advertisements(objects, accepted=accepted)
        accepted, last = config.accepted, config.defaults[-1]
        seen.append((len(last.reply_via), last.answers_ping))
    assert seen == [(1, True), (1, True), (0, False)]


def test_only_ping_is_read_on_a_bgp_advertisement():
    [stray] = stray_annotations("BGPAdvertisement", [REPLY_VIA, ANSWER_PING])
    assert stray.message.endswith("set it on the L2Advertisement")
    [stray] = stray_annotations("Service", [ANSWER_PING])
    assert stray.message.endswith("set it on the L2Advertisement or BGPAdvertisement")
