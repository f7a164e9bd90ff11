"""The host firewalls of simulated nodes. They do not see ARP or NDP."""

from dataclasses import dataclass
from math import inf

PROTOCOLS = {
    "echo": {"echo"},
    "kubelet": {"kubelet"},
    "all-but-gossip": {"echo", "kubelet"},
    "tcp": {"tcp"},
    "udp": {"udp"},
    "ip": {"echo", "kubelet", "tcp", "udp", "reply"},
}
"""What a rule matches. `tcp` and `udp` are the gossip's port. Only `ip` also stops replies."""

DELAY_S = 0.4
BURST = 5
"""A limit passes one packet a second, and saves up so many, as nftables does."""


@dataclass(eq=False)
class Rule:
    action: str
    """drop, reject by ICMP, limit, for the kubelet's port reset, or for datagrams delay."""
    protocol: str
    source: str
    target: str
    """Each is a node's name, or `all`."""

    def matches(self, source, target, protocol):
        is_between = self.source in {source, "all"} and self.target in {target, "all"}
        return is_between and source != target and protocol in PROTOCOLS[self.protocol]


class Firewall:
    def __init__(self):
        self.rules = []
        self._empty_at = {}

    def action(self, source, target, protocol, *, now):
        """Return what happens to a packet: accept, drop, reject, reset or delay."""
        verdict = "accept"
        for rule in self.rules:
            if not rule.matches(source, target, protocol):
                continue
            if rule.action == "delay":
                verdict = "delay"
            elif rule.action != "limit":
                return rule.action
            elif (due := max(self._empty_at.get((rule, target), -inf), now - BURST) + 1) > now:
                return "drop"
            else:
                self._empty_at[rule, target] = due
        return verdict

    def blocks(self, source, target, protocol):
        return any(
            rule.action in {"drop", "reject"} and rule.matches(source, target, protocol)
            for rule in self.rules
        )

    def connects(self, source, target, protocol):
        """Return whether a question and its answer both pass."""
        back = "udp" if protocol == "udp" else "reply"
        return not self.rules or not (
            self.blocks(source, target, protocol) or self.blocks(target, source, back)
        )
