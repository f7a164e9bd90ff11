"""Lets Pods' links come and go on the nodes of `memory_network`."""

from dataclasses import replace

from tests.fakes.memory_network import HOST, Links


class PodLinks(Links):
    def add(self, name, *, has_master=False):
        """Return the new link's index."""
        index, card = max(self.by_index) + 1, self.by_index[1]
        link = replace(
            card,
            index=index,
            name=name,
            kind="veth",
            mac=bytes([6, index]) + card.mac[2:],
            subnets=frozenset(),
            has_master=has_master,
        )
        self._set({**self.by_index, index: link})
        return index

    def delete(self, name):
        self._set({index: link for index, link in self.by_index.items() if link.name != name})

    def _set(self, by_index):
        self.by_index = by_index
        self._on_change(by_index)


def with_pod_links(monkeypatch):
    """Return the links of the speakers that start from now on, by number of the node."""
    links = {}

    def monitor(on_change):
        links[HOST.get()[1]] = made = PodLinks(on_change)
        return made

    monkeypatch.setattr("ferrolb.speaker.interfaces.component.InterfaceMonitor", monitor)
    return links
