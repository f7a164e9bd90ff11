"""The clients on layer 2: one with an ARP or NDP cache, and a stream of new ones that must ask."""

from collections import defaultdict
from ipaddress import ip_address
from itertools import count

from tests.fakes.memory_hosts import ARP, read_arp
from tests.support.frames import CLIENT, question_of_client
from tests.support.weeks.layout import (
    NODES_NETWORK,
    NODES_NETWORK_6,
    SECOND_NETWORK,
    clients_segment,
)

from ferrolb.platform import clock
from ferrolb.protocols.arp_ndp import decode_nd

ASK_EVERY_S = 0.5
"""A new client comes so often, for each address."""
REPEAT_S = 1.0
"""Linux repeats a request that got no answer after so long."""
CACHE_S = 30.0
"""Linux asks again for an entry that no reply has confirmed for about so long."""

_FIRST_CLIENT = 64 * 256
"""Its offset in the subnet, beyond the pools and the nodes."""


class Clients:
    """Those of one address."""

    def __init__(self, segment, ip):
        self.ip = ip
        self.owner = None
        """The node that has last announced the address, on whichever network."""
        self.cached = None
        """The node in the ARP cache."""
        self.answers = set()
        """The nodes that were named in the replies to the latest request."""
        self._segment = segment
        self._asker = None
        self._next_at = clock.now()
        self._is_asking = False
        self._confirmed_at = clock.now()

    def tick(self, *, serving):
        now = clock.now()
        if self._is_asking:
            self._is_asking = False
            self.answers = self._segment.replies.pop(self.ip, set())
            if not self.answers:
                self._next_at += REPEAT_S - ASK_EVERY_S
            elif now > self._confirmed_at + CACHE_S or self.cached is None:
                self.cached = min(self.answers)
        elif not self.answers:  # a client takes a reply for as long as it waits
            self.answers = self._segment.replies.pop(self.ip, set())
        if self.cached in serving:
            self._confirmed_at = now
        if now >= self._next_at:
            if self.answers or self._asker is None:
                self._asker = self._segment.new_client(self.ip.version)
            self._segment.ask(self.ip, self._asker)
            self._is_asking = True
            self._next_at = now + ASK_EVERY_S


class Segment:
    """The clients' network."""

    def __init__(self, cluster, story):
        self.clients = {}
        """By address."""
        self.replies = defaultdict(set)
        self._network = cluster.network
        self._name = clients_segment(story)
        ipv4 = SECOND_NETWORK if story.unreachable else NODES_NETWORK
        self._subnets = {4: ipv4, 6: NODES_NETWORK_6}
        self._offsets = count(_FIRST_CLIENT)
        self._cards = {}
        self._heard = set()
        for node in story.nodes:
            host = cluster[node]
            for index, card in host.interfaces.items():
                self._cards[card.mac] = node
                if host.segments[index] == self._name:
                    self._heard.add(card.mac)

    def add(self, ip):
        self.clients[ip] = Clients(self, ip)

    def new_client(self, version):
        client = self._subnets[version][next(self._offsets)]
        self._network.strangers_on[self._name][client] = CLIENT
        return client

    def ask(self, ip, client):
        self.replies.pop(ip, None)
        self._network.carry(self._name, question_of_client(ip, client))

    def read_frames(self):
        for _, _, frame in self._network.frames:
            if frame[12:14] == ARP:
                _, mac, ip, target = read_arp(frame)
                self._read(ip, mac, is_unsolicited=ip == target, to=frame[:6])
            elif not (message := decode_nd(frame)).is_solicitation:
                ip, to = ip_address(message.target), message.destination_mac
                self._read(ip, message.link_layer, is_unsolicited=bool(to[0] & 1), to=to)
        self._network.frames.clear()

    def _read(self, ip, mac, *, is_unsolicited, to):
        if (clients := self.clients.get(ip)) is None:
            return
        node = self._cards[mac]
        if is_unsolicited:
            clients.owner = node
            if mac in self._heard:
                clients.cached = node
        elif to == CLIENT:
            self.replies[ip].add(node)
