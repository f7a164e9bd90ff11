"""Each kind that the controller watches, changed where it matters."""

from functools import partial

from tests.programs.cluster import (
    AT_ONCE_S,
    CONTROLLER,
    NEW_POOL_S,
    REMARK_S,
    TAKEAWAY_S,
    WARNING_S,
    in_virtual_time,
)
from tests.programs.convergence import Change, check, each_of
from tests.programs.objects import (
    BFD,
    BGP,
    CALLED,
    IP,
    LAYER2,
    PEER,
    POOL,
    ROUTES,
    SECOND,
    SECOND_IP,
    SELECTED,
    SHARING,
    TWO_ADDRESSES,
    WEB,
    WEBHOOKS,
    annotated,
    assigned,
    joined,
    labelled,
    service,
    spec,
    status,
)

from ferrolb.model import EXCLUDE_LABEL

Controller = partial(Change, CONTROLLER)
Assigned = partial(Controller, shows=f"address web {IP}", undoing_takes_s=TAKEAWAY_S + AT_ONCE_S)
Remarked = partial(Controller, reported_s=REMARK_S)
Unannounced = partial(
    Controller, shows="event Service web Warning notAnnounced", reported_s=WARNING_S
)

KEEPS_ADDRESS = "a Service keeps an address that it may have"
LEGACY = "AddressPool old"
LEGACY_POOL = spec(LEGACY, addresses=[f"{IP}/32"], protocol="layer2")
SPARE_POOL = spec("IPAddressPool spare", addresses=["10.7.0.0/30"], autoAssign=False)
ALIAS = spec("Community c", communities=[{"name": "quiet", "value": "1:2"}])
LEFT_WEBHOOKS = {WEBHOOKS: {"webhooks": [CALLED]}}
EXCLUDED = labelled("Node n1", EXCLUDE_LABEL) | labelled("Node n2", EXCLUDE_LABEL)

CHANGES = {
    "a Service": Controller(service("www"), "pool p assignedIPv4=2", TWO_ADDRESSES),
    "a waiting Service": Controller(service("www"), "gauge c1 ferrolb_services_pending()=1"),
    "a freed address": Controller(
        {WEB: None}, f"address www {IP}", service("www"), lasts_because=KEEPS_ADDRESS
    ),
    "a requested address": Controller(
        spec(WEB, loadBalancerIP=SECOND_IP),
        f"address web {SECOND_IP}",
        TWO_ADDRESSES | spec(WEB, loadBalancerIP=IP),
    ),
    "an address that another Service leaves": Controller(
        spec(WEB, loadBalancerIP=SECOND_IP),
        f"address www {IP}",
        TWO_ADDRESSES | spec(WEB, loadBalancerIP=IP) | service("www", loadBalancerIP=IP),
        lasts_because=KEEPS_ADDRESS,
    ),
    "a sharing key": Controller(
        annotated(WEB, SHARING),
        f"address www {IP}",
        joined(service("www", port=81), annotated(SECOND, SHARING)),
        lasts_because=KEEPS_ADDRESS,
    ),
    "another class": Unannounced(
        joined(
            service("www", loadBalancerClass="example.org/other"),
            annotated(SECOND, "metallb.io/address-pool", "p"),
        ),
        shows="event Service www Warning OtherLoadBalancerClass",
    ),
    "a pool": Assigned(
        spec(POOL, addresses=[f"{IP}/32"]), given={POOL: None} | SPARE_POOL, takes_s=NEW_POOL_S
    ),
    "an unused pool": Controller(SPARE_POOL, "pool spare availableIPv4=4"),
    "a pool's size": Controller(TWO_ADDRESSES, "pool p availableIPv4=1"),
    "an invalid pool": Controller(
        spec("IPAddressPool bad", addresses=["none"]), "event IPAddressPool bad Warning"
    ),
    "a pool's annotation": Assigned(
        annotated(POOL, "retired", None),
        given=annotated(POOL, "retired"),
        lasts_because=KEEPS_ADDRESS,
    ),
    "a Service beyond a quota": Controller(
        {SECOND: None},
        "no state controller noRemarks=False *max-per-namespace",
        joined(
            TWO_ADDRESSES,
            annotated(POOL, "max-per-namespace", "1"),
            service("www"),
            assigned(WEB, IP),
            assigned(SECOND, SECOND_IP),
        ),
        lasts_because="the quota refuses a new Service",
    ),
    "a legacy pool": Assigned(LEGACY_POOL, given={POOL: None} | SPARE_POOL, takes_s=NEW_POOL_S),
    "an invalid Community": Controller(
        spec("Community c", communities=[{"name": "x", "value": "y"}]), "state controller Invalid"
    ),
    "a Namespace's label": Assigned(
        labelled("Namespace default"),
        given=spec(POOL, serviceAllocation={"namespaceSelectors": SELECTED}),
    ),
    "MetalLB's ConfigMap": Controller(
        {"ConfigMap config": {"data": {"config": "address-pools:\n- name: p"}}},
        "event ConfigMap config Warning",
    ),
    "MetalLB's webhooks": Controller(LEFT_WEBHOOKS, "state controller noRemarks=False *webhooks"),
    "their Service": Controller(
        spec("Service metallb-webhook-service", type="ClusterIP"),
        "state controller noRemarks=True",
        LEFT_WEBHOOKS,
    ),
    # What the controller reads only to warn
    "no advertisement": Unannounced({LAYER2: None}),
    "an unadvertised Service": Unannounced(service("web"), given={LAYER2: None, WEB: None}),
    "an advertisement's Services": Unannounced(spec(LAYER2, serviceSelectors=SELECTED)),
    "a Service's label": Unannounced(
        labelled(WEB, value="no"), given=labelled(WEB) | spec(LAYER2, serviceSelectors=SELECTED)
    ),
    "a pool's label": Unannounced(
        labelled(POOL, value="no"),
        given=joined(
            SPARE_POOL,
            labelled("IPAddressPool spare"),
            labelled(POOL),
            spec(LAYER2, ipAddressPoolSelectors=SELECTED),
        ),
    ),
    "a Node's label": Unannounced(
        labelled("Node n1", value="no"),
        given=labelled("Node n1") | spec(LAYER2, nodeSelectors=SELECTED),
    ),
    "excluded Nodes": Unannounced(EXCLUDED),
    "no BGPAdvertisement": Unannounced({ROUTES: None}, given=BGP),
    "no BGPPeer": Unannounced({PEER: None}, given=BGP, reported_s=WARNING_S + 1),
    "a selected Node": Remarked(
        labelled("Node n1"),
        "state controller noRemarks=True",
        joined(BGP, spec(PEER, nodeSelectors=SELECTED)),
    ),
    "a named pool": Remarked(
        SPARE_POOL, "state controller noRemarks=True", spec(LAYER2, ipAddressPools=["p", "spare"])
    ),
    "a named BFDProfile": Remarked(
        {"BFDProfile quick": None}, "event BGPPeer r Warning", joined(BGP, BFD)
    ),
    "a named Community": Remarked(
        {"Community c": None},
        "event BGPAdvertisement b Warning",
        joined(BGP, ALIAS, spec(ROUTES, communities=["quiet"])),
    ),
    "a Node's misspelt annotation": Remarked(
        annotated("Node n1", "maintainance"), "event Node n1 Warning"
    ),
    "a Namespace's annotation": Remarked(
        annotated("Namespace default", "retired"), "event Namespace default Warning"
    ),
    **{
        f"a misplaced {kind}": Remarked(spec(f"{kind} default/lost"), f"event {kind} lost Warning")
        for kind in ("IPAddressPool", "L2Advertisement", "BGPAdvertisement")
    },
    "another installation's pool": Remarked(
        status("IPAddressPool default/theirs", assignedIPv4=0),
        "state controller noRemarks=True",
        spec("IPAddressPool default/theirs"),
    ),
}


@each_of(CHANGES)
@in_virtual_time
async def test_running_programs_reach_what_new_ones_would(change):
    await check(change)
