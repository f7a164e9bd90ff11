"""A lab whose Services are on a second network, as a client behind its firewall sees them."""

import json
import re
from contextlib import ExitStack, contextmanager

from tests.support.cluster import advertisement, pool, wait_until
from tests.support.lab_router import RoutedCluster, web

from ferrolb.decisions.config import ANSWER_PING, REPLY_VIA
from ferrolb.sandbox.lab import holding

ROUTERS = "203.0.113.1/24, 2001:db8:1::1/64"
BOTH = {REPLY_VIA: ROUTERS, ANSWER_PING: "true"}
PUBLIC = pool("public", "203.0.113.100-203.0.113.120", "2001:db8:1::100-2001:db8:1::120")


def addresses(number):
    return f"203.0.113.{number}", f"2001:db8:1::{number}"


def annotated(obj, annotations):
    return {**obj, "metadata": {**obj["metadata"], "annotations": annotations}}


def service_at(name, ips, **spec):
    requested = {"metallb.io/loadBalancerIPs": ",".join(ips)}
    made = web(name, annotations=requested, ipFamilyPolicy="RequireDualStack")
    return {**made, "spec": made["spec"] | spec}


def named(node):
    return {"matchLabels": {"kubernetes.io/hostname": node}}


class SecondNetwork(RoutedCluster):
    def on(self, host, script):
        done = self.lab.exec(host, ["sh", "-ec", script])
        assert done.returncode == 0, done.stderr
        return done.stdout

    def advertise(self, annotations, *, name="public", card="eth1", **spec):
        """Let n1 announce a pool, if it can."""
        spec["preferredNodeSelectors"] = [{"weight": 100, "preference": named("n1")}]
        made = advertisement(name, ipAddressPools=[name], interfaces=[card], **spec)
        self.apply(annotated(made, annotations))

    def reached(self, ips, host="client"):
        """Return the addresses at which a Pod answers."""
        urls = {ip: f"http://[{ip}]" if ":" in ip else f"http://{ip}" for ip in ips}
        tries = (f"curl -sfg -m 1 -o /dev/null {url} && echo {ip} &" for ip, url in urls.items())
        return set(self.on(host, f"{' '.join(tries)} wait").split())

    def pinged(self, ips, host="client"):
        """Return the addresses that answer two echo requests once each."""
        check = "grep -q ' 2 received, 0%'"
        tries = (f"ping -c 2 -i 0.2 -W 1 {ip} | {check} && echo {ip} &" for ip in ips)
        return set(self.on(host, f"{' '.join(tries)} wait").split())

    def wait_reached(self, ips, host="client"):
        wait_until(f"{host} reaches {ips}", lambda: self.reached(ips, host) == {*ips})

    def wait_pinged(self, ips, host="client"):
        wait_until(f"{ips} answer {host}'s ping", lambda: self.pinged(ips, host) == {*ips})

    def wait_at(self, node, ips):
        """Wait until the router sends to this node."""
        (card,) = json.loads(self.on(node, "ip -j link show eth1"))

        def has_moved():
            known = json.loads(self.on("router", "ip -j neighbour show dev eth1"))
            return {one["dst"] for one in known if one.get("lladdr") == card["address"]} >= {*ips}

        wait_until(f"the router sends to {node}", has_moved)

    def rules(self, node):
        """Return what the node's kernel has for the two annotations."""
        listed = self.on(node, "nft list tables; ip rule; ip -6 rule; ip route show table all")
        return sorted(re.findall(r".*(?:ferrolb-replies|ferrolb-ping| 747|746:).*", listed))

    @contextmanager
    def unbroken(self, ips, count=5):
        with ExitStack() as stack:
            held = {ip: stack.enter_context(holding(self.lab, ip, count)) for ip in ips}
            yield
        assert {ip: one.broken for ip, one in held.items()} == dict.fromkeys(ips, 0)

    def maintain_n1(self, ips):
        """Move the addresses to n2 and back."""
        self.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance=true")
        try:
            self.wait_at("n2", ips)
            self.wait_reached(ips)
        finally:
            self.kubectl("annotate", "node", "n1", "ferrolb.io/maintenance-")
        self.wait_at("n1", ips)
