"""The cause that `explain` names for a pending Service is real.

Each cause has one repair, which undoes only that. The repair must find something to undo, and lead
to an address or to another cause.
"""

import json
import re
from copy import deepcopy
from random import Random

import pytest
from tests.support.checking import ask
from tests.support.cluster import advertisement, pool, service
from tests.support.repetitions import examples
from tests.unit.diagnostics.explain.saved_objects import BARE, PROGRAMS, pod

pytestmark = pytest.mark.rule("A4")

SHARED, COUNT = "metallb.io/allow-shared-ip", "ferrolb.io/address-count"
POOL = "metallb.io/address-pool"
NETS = {"a": "10.1.0", "b": "10.2.0"}
RULES = {
    "poolRetired": ("ferrolb.io/retired", ["yes", "no", "?"]),
    "namespaceLimit": ("ferrolb.io/max-per-namespace", ["0", "1", "?"]),
    "classNotAdmitted": ("ferrolb.io/classes", ["gold", "none"]),
    "addressExcluded": ("ferrolb.io/exclude", ["10.0.0.1/8", "10.1.0.0,10.2.0.0", "?"]),
    "never a cause": ("ferrolb.io/reuse-after", ["1d", "?"]),
}


def marks(obj):
    return obj["metadata"].setdefault("annotations", {})


def draw_service(random, name):
    key = random.choice(({}, {SHARED: "k"}, {SHARED: "k"}, {SHARED: "other"}))
    return service(
        name,
        annotations=dict(key),
        ports=[{"port": random.choice((80, 80, 443))}],
        clusterIP="10.96.0.9",
        selector={"app": "any"},
        externalTrafficPolicy=random.choice(("Cluster", "Cluster", "Local")),
    )


class Cluster:
    """Pools with rules, the holders of most addresses, and the Service `new`."""

    def __init__(self, random):
        self.pools, self.holders, self.new = {}, {}, draw_service(random, "new")
        for name in random.choice(("a", "ab")):
            size = random.randint(1, 2)
            made = self.pools[name] = pool(name, f"{NETS[name]}.0/{33 - size}")
            for rule, values in random.sample(list(RULES.values()), random.randint(0, 2)):
                marks(made)[rule] = random.choice(values)
            limits = ({"autoAssign": False}, {"serviceAllocation": {"namespaces": ["other"]}})
            made["spec"] |= random.choice(({}, {}, {}, *limits))
            if "serviceAllocation" not in made["spec"]:
                for at in range(random.choice((size - 1, size, size))):
                    status = {"loadBalancer": {"ingress": [{"ip": f"{NETS[name]}.{at}"}]}}
                    holder = draw_service(random, f"{name}{at}")
                    self.holders[f"{name}{at}"] = holder | {"status": status}
        marks(self.new).update(random.choice(({}, {}, {POOL: "a"}, {POOL: name}, {COUNT: "x"})))
        requests = [{"loadBalancerIP": ip} for ip in ("10.1.0.0", "10.1.0.0", "10.9.9.9")]
        self.new["spec"] |= random.choice([{}] * 5 + requests + [{"clusterIP": "fd96::9"}])

    def objects(self):
        return [*self.pools.values(), *self.holders.values(), self.new]

    def explain(self, folder):
        items = [*BARE, *(pod(*program) for program in PROGRAMS), advertisement(), *self.objects()]
        (folder / "all.json").write_text(json.dumps({"kind": "List", "items": items}))
        return json.loads(
            ask("explain", "service", "default/new", "-ojson", f"--from={folder}").text
        )

    def repair(self, code, text):
        if code == "badRequest":
            del marks(self.new)[COUNT]
        elif code == "notRequested":
            del marks(self.new)[POOL]
        elif code == "notInPool":
            self.pools["a"]["spec"]["addresses"].append("10.9.9.9/32")
        elif code == "portInUse":
            self.new["spec"]["ports"] = [{"port": 22}]
        elif code in ("sharingRefused", "addressInUse"):
            for sharer in (self.new, self.holders[re.search(r"default/([ab]\d)", text)[1]]):
                marks(sharer)[SHARED] = "k"
                sharer["spec"]["externalTrafficPolicy"] = "Cluster"
        elif code == "notAutoAssign":
            for made in self.pools.values():
                made["spec"].pop("autoAssign", None)
        else:
            self.repair_pool(re.search(r'pool "?([ab])\b', text)[1], code, text)

    def repair_pool(self, name, code, text):
        made = self.pools[name]
        if code == "noFreeAddress":  # a pool is full only if a Service's leaving would help
            self.holders = {key: held for key, held in self.holders.items() if key[0] != name}
        elif code == "noAddressOfFamily":
            made["spec"]["addresses"].append(f"fd00:{name}::1/128")
        elif code == "pinnedElsewhere":
            del made["spec"]["serviceAllocation"]
        elif code == "ruleUnreadable":
            assert marks(made).pop(re.search(r"ferrolb.io/[\w-]+", text)[0]) == "?"
            assert "reuse-after" not in text
        else:
            del marks(made)[RULES[code][0]]


@pytest.mark.parametrize("seed", range(examples(120)))
def test_removing_the_cause_assigns_an_address_or_reveals_the_next(seed, tmp_path):
    cluster, seen = Cluster(Random(seed)), []
    while (answer := cluster.explain(tmp_path))["code"] != "notAssignedYet":
        cause, before = (answer["code"], answer["verdict"]), deepcopy(cluster.objects())
        assert cause not in seen
        seen.append(cause)
        cluster.repair(*cause)
        assert cluster.objects() != before, seen
