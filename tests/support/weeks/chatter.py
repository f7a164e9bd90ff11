"""Limits the packets that speakers send while nothing happens."""

from collections import Counter
from ipaddress import ip_address

from tests.programs.objects import node_ip
from tests.support.weeks.machines import Trouble
from tests.support.weeks.story import Kind

from ferrolb.platform import clock

SETTLING_S = {False: 8.0, True: 20.0}
"""After the last step has begun or ended, by whether some still last."""
WINDOW_S = 3.5

LASTING = (Kind.MAINTENANCE, Kind.CORDON, Kind.SELECTOR, Kind.PORT, Kind.REMOVE)
"""The states in which a cluster may rest for days."""

PER_SPEAKER = 120
"""Packets a second. Owners, carriers and replacements can each get ten pings a second."""
TO_DELETED_NODE = 5
"""Packets a second from all speakers."""


class Chatter:
    def __init__(self, world):
        self._world = world
        self._began = None
        self._before = {}

    def excesses(self):
        """Describe what has exceeded a limit in a window that ends now. Call it at each tick."""
        world = self._world
        now = clock.now()
        is_steady = all(step.kind in LASTING for step in world.ongoing)
        if not is_steady or now < world.stepped_at + SETTLING_S[bool(world.ongoing)]:
            self._began = None
            return []
        if self._began is not None and now < self._began + WINDOW_S:
            return []
        sent = {name: machine.host.packets.copy() for name, machine in world.machines.items()}
        found = [] if self._began is None else [*self._judge(sent, now - self._began)]
        self._began, self._before = now, sent
        return found

    def _judge(self, sent, seconds):
        new = {name: packets - self._before[name] for name, packets in sent.items()}
        received = sum(new.values(), Counter())
        for name, machine in self._world.machines.items():
            if (rate := new[name].total() / seconds) > PER_SPEAKER:
                yield f"{name} sends {rate:.0f} a second"
            rate = received[ip_address(node_ip(name))] / seconds
            if machine.has(Trouble.REMOVED) and rate > TO_DELETED_NODE:
                yield f"the deleted {name} gets {rate:.0f} a second"
