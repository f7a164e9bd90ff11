"""Saved objects that use FerroLB's annotations."""

from tests.fakes.memory_api import merge
from tests.support.cluster import pool
from tests.unit.diagnostics.explain.saved_objects import OURS, facts, served, waiting

from ferrolb.decisions.config import SEVERAL_ADDRESSES
from ferrolb.decisions.election import MARK, Report, with_report


def annotated(one, **values):
    names = {f"ferrolb.io/{name.replace('_', '-')}": text for name, text in values.items()}
    return merge(one, {"metadata": {"annotations": names}})


def holding(name, *ips):
    return {**waiting(name), "status": {"loadBalancer": {"ingress": [{"ip": ip} for ip in ips]}}}


def lan(**rules):
    return annotated(pool("lan", "10.0.0.8/29"), **rules)


def modern(at, **fields):
    gossip = {"port": 7946, "mark": with_report(MARK, PLACING).decode()}
    return facts(at, gossip=gossip, features=[SEVERAL_ADDRESSES], **fields)


def status_of(node, *ips):
    made = served("web", "")[2]
    made = merge(made, {"metadata": {"name": f"web-{node}" if node != "n1" else "web"}})
    return annotated(merge(made, {"status": {"node": node}}), addresses=",".join(ips))


PLACING = Report(protocol=1)
MODERN = [*OURS, lan(), modern("n1"), modern("n2")]
WEB = annotated(holding("web", "10.0.0.8", "10.0.0.9"), address_count="2")
APART = [*MODERN, WEB, status_of("n1", "10.0.0.8"), status_of("n2", "10.0.0.9")]
