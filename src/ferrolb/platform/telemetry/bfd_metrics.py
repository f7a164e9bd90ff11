"""The BFD metrics of MetalLB's FRR mode; written by hand, as their counters lack `_total`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ferrolb.platform.telemetry.metrics import Registry

type _Samples = Mapping[tuple[str, str], Mapping[str, int]]

_SERIES: Final = (
    ("session_up", "gauge", "BFD session state (1 is up, 0 is down)"),
    ("control_packet_input", "counter", "Number of received BFD control packets"),
    ("control_packet_output", "counter", "Number of sent BFD control packets"),
    ("echo_packet_input", "counter", "Number of received BFD echo packets"),
    ("echo_packet_output", "counter", "Number of sent BFD echo packets"),
    ("session_up_events", "counter", "Number of BFD session up events"),
    ("session_down_events", "counter", "Number of BFD session down events"),
    ("zebra_notifications", "counter", "Number of BFD state changes reported to BGP"),
)

_ESCAPES: Final = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})


def follow_bfd(registry: Registry, samples: Callable[[], _Samples]) -> None:
    """Add the series of BFD; `samples` returns their values by the labels `peer` and `vrf`."""
    registry.add_text(lambda: _lines(samples()))


def _lines(samples: _Samples) -> Iterator[str]:
    for name, kind, text in _SERIES if samples else ():
        yield f"# HELP metallb_bfd_{name} {text}\n# TYPE metallb_bfd_{name} {kind}\n"
        for labels, values in samples.items():
            peer, vrf = (label.translate(_ESCAPES) for label in labels)
            yield f'metallb_bfd_{name}{{peer="{peer}",vrf="{vrf}"}} {values[name]}.0\n'
