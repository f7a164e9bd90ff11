"""A saved Service that is announced, with the results of probes and test connections."""

from tests.unit.diagnostics.explain.saved_objects import ETH0, OURS, facts, served

from ferrolb.model import ServiceKey

KEY = ServiceKey("default", "web")
WEB, DB = ("10.0.0.8", 80), ("10.0.0.9", 80)
MAC = "02:00:00:00:00:01"
SERVICE, SLICE, _ = served("web", WEB[0])
ON_N2 = SLICE | {"endpoints": [{"addresses": ["10.244.2.5"], "nodeName": "n2"}]}
COMMANDS = [("explain", "default/web"), ("status", "--fail-on=warning")]


def probed(through_n1, through_n2=(), **of_n1):
    """n1 announces, and the Pod is on n2."""
    lane = {"version": 4, "pools": ["lan"]}
    local = lane | dict(through_n2, node="n2", path="local")
    return [
        *OURS,
        ON_N2,
        facts("n1", lanes=[local], interfaces=[ETH0 | {"mac": MAC}], **of_n1),
        facts("n2", lanes=[lane | dict(through_n1, node="n1", path="remote")]),
    ]


SOUND = probed({"answered": [WEB]})
NO_OVERLAY = probed({"silent": [WEB]}, {"answered": [WEB]})
