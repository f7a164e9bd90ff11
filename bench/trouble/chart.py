"""The chart of the samples: how long each event leaves clients without service."""

from collections.abc import Iterator
from html import escape
from typing import Final

from bench.programs import ROOT
from bench.trial import Product
from bench.trouble.results import Outage, Results
from bench.trouble.rows import ROWS
from bench.trouble.table import TOLERANCE_S, median_harm

CHART: Final = ROOT / "docs" / "images" / "ordinary-trouble.svg"

_TITLE: Final = "Seconds without service after one event"
_COLOURS: Final = {Product.FERROLB: "#0a5bc4", Product.METALLB: "#bc4c00"}
_WIDTH, _LEFT, _TOP, _LONGEST_BAR, _ROW, _BAR = 760, 410, 48, 240, 32, 12
_ARROW: Final = 300
"""The length of an outage that did not end: beyond every bar."""


def to_chart(results: Results) -> str:
    """Return an SVG of the rows in which either product has a noticeable outage."""
    rows = list(_outages(results))
    ended_s = [each.seconds for _, pair in rows for each in pair if not each.lasts]
    longest_s = max([TOLERANCE_S, *ended_s])
    height = _TOP + _ROW * len(rows) + 8
    parts = [
        f"<title>{_TITLE}</title>",
        f'<rect width="{_WIDTH}" height="{height}" rx="10" fill="#f6f8fa"/>',
        _text(_LEFT - 10, 28, _TITLE, 'text-anchor="end" font-weight="bold"'),
    ]
    for place, product in enumerate(Product):
        parts += _bar(_LEFT + 100 * place, 18, _BAR, product, str(product))
    for number, (label, pair) in enumerate(rows):
        top = _TOP + _ROW * number
        parts.append(_text(_LEFT - 10, top + 16, label, 'text-anchor="end"'))
        for place, (product, outage) in enumerate(zip(Product, pair, strict=True)):
            y = top + _BAR * place
            if outage.lasts:
                parts += _arrow(y, product, str(outage))
            else:
                length = max(1, round(_LONGEST_BAR * outage.seconds / longest_s))
                parts += _bar(_LEFT, y, length, product, str(outage))
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" height="{height}" '
        f'viewBox="0 0 {_WIDTH} {height}" role="img" fill="#1f2328" '
        'font-family="Helvetica, Arial, sans-serif" font-size="13">'
    )
    return "\n  ".join([head, *parts]) + "\n</svg>\n"


def _outages(results: Results) -> Iterator[tuple[str, list[Outage]]]:
    for name, row in ROWS.items():
        harms = [median_harm(results.of(name, product)) for product in Product]
        pair = [max(harm.new, harm.cached) for harm in harms if harm]
        if all(harms) and max(pair).seconds > TOLERANCE_S:
            yield row.label.replace("`", ""), pair


def _bar(x: int, y: int, length: int, product: Product, caption: str) -> list[str]:
    return [
        f'<rect x="{x}" y="{y}" width="{length}" height="{_BAR - 1}" fill="{_COLOURS[product]}"/>',
        _text(x + length + 5, y + 10, caption, 'font-size="12"'),
    ]


def _arrow(y: int, product: Product, caption: str) -> list[str]:
    shaft = _ARROW - 14
    outline = f"M{_LEFT} {y}h{shaft}v-4l14 9.5l-14 9.5v-4h-{shaft}z"
    return [
        f'<path d="{outline}" fill="{_COLOURS[product]}"/>',
        _text(_LEFT + _ARROW + 5, y + 10, caption, 'font-size="12"'),
    ]


def _text(x: int, y: int, text: str, attributes: str) -> str:
    return f'<text x="{x}" y="{y}" {attributes}>{escape(text)}</text>'
