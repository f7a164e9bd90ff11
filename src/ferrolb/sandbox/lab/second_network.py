"""Gives a running lab further networks, and a client that reaches them only through a firewall.

The firewall is on the router. It drops replies that do not come from the network of their address.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ferrolb.sandbox.lab.errors import LabError

if TYPE_CHECKING:
    from ferrolb.sandbox.lab.client import Lab

CLIENT_SUBNET: Final = "198.51.100.0/24"

_CLIENT: Final = """
ip -n client link set eth0 down
ip -n router link add far up type veth peer name eth1 netns client
ip -n client link set eth1 up
ip -n router address add 198.51.100.1/24 dev far
ip -n router address add fd00:51::1/64 dev far nodad
ip -n client address add 198.51.100.2/24 dev eth1
ip -n client address add fd00:51::2/64 dev eth1 nodad
ip -n client route replace default via 198.51.100.1
ip -n client route replace default via fd00:51::1
ip netns exec router nft 'add table inet firewall
  add chain inet firewall forward { type filter hook forward priority 0; }
  add rule inet firewall forward iifname eth0 oifname far drop'
"""

_NETWORK: Final = """
card=$1 ipv4=$2 ipv6=$3 numbered=$4; shift 4
ip link add br-$card up type bridge forward_delay 0 mcast_snooping 0
for pair; do host=${pair%:*} number=${pair#*:}
  ip link add $card-$host up master br-$card type veth peer name $card netns $host
  ip netns exec $host sysctl -q net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.$card.rp_filter=0
  ip -n $host link set $card up
  ip -n $host route flush $ipv4.0/24
  case $numbered$host in n[0-9]*) continue;; esac
  ip -n $host address add $ipv4.$number/24 dev $card
  ip -n $host address add $ipv6::$number/64 dev $card nodad
done
ip netns exec router nft "
  add rule inet firewall forward ip saddr $ipv4.0/24 iifname != $card drop
  add rule inet firewall forward ip6 saddr $ipv6::/64 iifname != $card drop
  add rule inet firewall forward iifname $card oifname $card drop"
"""


def add_second_network(lab: Lab) -> None:
    """Move the client behind the router, and add `eth1` in 203.0.113.0/24 and 2001:db8:1::/64."""
    _run(lab, _CLIENT)
    add_network(lab, "eth1", ipv4="203.0.113", ipv6="2001:db8:1")


def add_network(lab: Lab, card: str, *, ipv4: str, ipv6: str, is_numbered: bool = True) -> None:
    """Add one more network: the router is host 1, `rogue` 2, and numbered nodes begin at 11."""
    nodes = (f"{node.name}:{number}" for number, node in enumerate(lab.status().nodes, 11))
    _run(lab, _NETWORK, card, ipv4, ipv6, "yes" * is_numbered, "router:1", "rogue:2", *nodes)


def _run(lab: Lab, script: str, *arguments: str) -> None:
    done = lab.exec("sw", ["sh", "-ec", script, "sh", *arguments])
    if done.returncode:
        raise LabError(f"the network cannot be made: {done.stderr.strip()}")
