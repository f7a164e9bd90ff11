"""A program is not ready while a definition that it needs has been missing since its start.

That stops a rolling update, which would replace the programs that still know the deleted objects.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ferrolb.platform.kube import Definitions
    from ferrolb.platform.runtime.endpoints import Health

_NAME: Final = "definitions"


def require_definitions(definitions: Definitions, health: Health) -> None:
    """From now on, mark `health` as failing while a required CRD is awaited."""

    def update() -> None:
        if definitions.is_any_awaited():
            health.failing(_NAME, "; ".join(definitions.lines()))
        else:
            health.recovered(_NAME)

    definitions.subscribe(update)
    update()
