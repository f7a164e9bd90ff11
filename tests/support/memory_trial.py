"""The lab's trials, for faults that are only in objects: the programs run in a `Scenario`.

Users write to a dev API server, so that real kubectl can run the pasted remedies, and they are
validated. Their changes are then copied into the scenario.
"""

from ipaddress import ip_address, ip_network

from tests.fakes.memory_api import merge
from tests.programs.scenario import NODES, REACT_S, SUBNETS
from tests.support.cluster import DEADLINE_S, Kubectl, node
from tests.support.lab_tenant import Tenant, difference
from tests.support.lab_trial import Trial

_COPIED = (
    "/api/v1/nodes",
    "/api/v1/namespaces",
    "/api/v1/pods",
    "/apis/metallb.io/v1beta1/ipaddresspools",
    "/apis/metallb.io/v1beta1/l2advertisements",
    "/api/v1/services",
)


class Mirror:
    """Copies users' changes from a dev API server into a scenario."""

    def __init__(self, server, scenario):
        self.http, self.scenario = server.http, scenario
        self.kubectl = Kubectl(folder=server.kubectl.home, kubeconfig=server.kubeconfig)
        self._copied = {path: {} for path in _COPIED}
        self._version = None
        for name in NODES:
            labelled = node(name, **{"kubernetes.io/hostname": name})
            self.http.post("/api/v1/nodes", json=labelled).raise_for_status()

    def remove_configuration(self, *, but):
        """Delete the pools and advertisements of all tenants but one."""
        others = {"fieldSelector": f"metadata.name!={but}"}
        for plural in ("l2advertisements", "ipaddresspools"):
            path = f"/apis/metallb.io/v1beta1/namespaces/metallb-system/{plural}"
            self.http.delete(path, params=others).raise_for_status()

    def catch_up(self):
        """Copy what has changed, and let the programs react."""
        version = self.http.get("/api/v1/nodes").json()["metadata"]["resourceVersion"]
        if version == self._version:
            return
        self._version = version
        for path in _COPIED:
            self._copy(path)
        for service in self.scenario.api.objects["services"].values():
            self.scenario.apply(self._endpoints(service))
        self.scenario.wait(REACT_S / 2)

    def nodes_of_pods(self, service):
        return [
            pod["spec"]["nodeName"]
            for (namespace, _), pod in self.scenario.api.objects["pods"].items()
            if namespace == service["metadata"]["namespace"]
            and service["spec"].get("selector") == pod["metadata"]["labels"]
        ]

    def _copy(self, path):
        api, plural = self.scenario.api, path.rpartition("/")[2]
        items = self.http.get(path).json()["items"]
        old, new = self._copied[path], {obj["metadata"]["uid"]: obj for obj in items}
        self._copied[path] = new
        for uid in old.keys() - new.keys():
            api.remove(plural, _key(old[uid]))
        for uid in sorted(new, key=lambda uid: int(new[uid]["metadata"]["resourceVersion"])):
            if patch := difference(old.get(uid), new[uid]):
                api.put(plural, merge(api.objects[plural].get(_key(new[uid])), patch))

    def _endpoints(self, service):
        namespace, name = _key(service)
        labels = {"kubernetes.io/service-name": name}
        return {
            "kind": "EndpointSlice",
            "metadata": {"namespace": namespace, "name": name, "labels": labels},
            "addressType": "IPv4",
            "ports": [{"port": 8080, "protocol": "TCP"}],
            "endpoints": [{"nodeName": home} for home in self.nodes_of_pods(service)],
        }


class MemoryTenant(Tenant):
    def __init__(self, mirror):
        super().__init__(mirror.kubectl, mirror.http)
        self.mirror, self.scenario = mirror, mirror.scenario

    def service(self, name="web"):
        self.mirror.catch_up()
        return self.scenario.api.objects["services"][self.name, name]

    def is_served(self):
        """Return whether a client on the segment is led to a node that forwards to a Pod."""
        service, addresses = self.service(), self.addresses()
        homes = self.mirror.nodes_of_pods(service)
        is_local = service["spec"].get("externalTrafficPolicy") == "Local"
        serving = {*(homes if is_local else NODES)}

        def is_reached(ip):
            answers = self.scenario.answers(ip)
            is_on_link = any(ip_address(ip) in ip_network(subnet) for subnet in SUBNETS)
            return is_on_link and len(answers) == 1 and answers <= serving

        return bool(homes and addresses) and all(map(is_reached, addresses))


class MemoryTrial(Trial):
    def _wait_answer(self, what, is_right):
        seen = []

        def check():
            self.tenant.mirror.catch_up()
            seen[:] = [self.tenant.scenario.explain("web", self.tenant.name)]
            return is_right(seen[0]["exit"], seen[0])

        self._wait(what, check, pause_s=10.0, seen=seen)
        return seen[0]

    def _wait(self, what, check, *, pause_s=REACT_S, seen=()):
        for _ in range(int(DEADLINE_S / pause_s)):
            if check():
                return
            self.tenant.scenario.wait(pause_s)
        raise AssertionError(f"not within {DEADLINE_S:.0f} virtual seconds: {what}; {seen}")


def _key(obj):
    return obj["metadata"].get("namespace", ""), obj["metadata"]["name"]
