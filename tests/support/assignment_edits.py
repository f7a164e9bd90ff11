"""Random edits of a few Services and pools, which are small enough to compete for addresses."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from tests.support.cluster import pool, service

NAMESPACES = ("blog", "shop")
NAMES = ("blog/a", "blog/b", "shop/a", "shop/b", "shop/c")
CHOICES: dict[str, list[Any]] = {
    "key": ["", "k", "k", "k", "other"],
    "port": [("TCP", 53), ("UDP", 53), ("TCP", 80)],
    "is_local": [False, False, True],
    "app": ["web", "web", "web", "mail", ""],
    "tier": ["inner", "inner", "edge"],
    "request": ["", "", "", "", "", "10.1.0.1", "10.1.0.1", "10.1.0.2", "lan", "manual"],
}


@dataclass(frozen=True)
class Wish:
    """The fields of a Service that decide its address; `request` is an address or a pool."""

    key: str
    port: tuple[str, int]
    is_local: bool
    app: str
    tier: str
    request: str

    @property
    def address(self) -> str:
        return self.request if "." in self.request else ""

    def manifest(self, name: str) -> dict[str, Any]:
        request = "loadBalancerIPs" if self.address else "address-pool"
        marks = {"allow-shared-ip": self.key, request: self.request}
        made = service(
            name.partition("/")[2],
            annotations={f"metallb.io/{mark}": value for mark, value in marks.items() if value},
            ports=[{"protocol": self.port[0], "port": self.port[1]}],
            selector={"app": self.app} if self.app else {},
            externalTrafficPolicy="Local" if self.is_local else "Cluster",
        )
        made["metadata"] |= {"namespace": name.partition("/")[0], "labels": {"tier": self.tier}}
        return made


def any_pools(rng: Random) -> list[dict[str, Any]]:
    """Return pools of different ranks: among equal ones, MetalLB's choice is random."""
    edge = {"priority": rng.choice([1, 3]), "serviceSelectors": [{"matchLabels": {"tier": "edge"}}]}
    team = {"priority": 2, "namespaces": [rng.choice([*NAMESPACES, "default", "default"])]}
    return [
        pool("lan", f"10.1.0.{rng.choice([1, 1, 2])}-10.1.0.{rng.randint(2, 5)}"),
        pool("edge", "10.2.0.1-10.2.0.2", serviceAllocation=edge),
        pool("team", "10.3.0.1/32", serviceAllocation=team),
        pool("manual", f"10.4.0.1-10.4.0.{rng.randint(1, 2)}", autoAssign=False),
    ]


def edits(rng: Random, count: int) -> Iterator[tuple[str, Wish | None] | dict[str, Any]]:
    """Yield a changed pool, or a Service's name with its new fields; None deletes it."""
    wishes = {
        name: Wish(**{field: rng.choice(values) for field, values in CHOICES.items()})
        for name in NAMES
    }
    existing: set[str] = set()
    for _ in range(count):
        name, field = rng.choice(NAMES), rng.choice(list(CHOICES))
        if rng.random() < 0.12:
            yield rng.choice(any_pools(rng))
        elif name in existing and rng.random() < 0.45:
            existing.remove(name)
            yield name, None
        else:
            if name in existing or rng.random() < 0.6:
                others = [
                    value for value in CHOICES[field] if value != getattr(wishes[name], field)
                ]
                wishes[name] = replace(wishes[name], **{field: rng.choice(others)})
            existing.add(name)
            yield name, wishes[name]
