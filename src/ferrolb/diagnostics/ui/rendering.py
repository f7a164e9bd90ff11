"""Renders the web UI's HTML templates; the only place where it escapes text from a cluster."""

from __future__ import annotations

import hashlib
import re
from typing import TYPE_CHECKING, Final
from urllib.parse import urlencode

import jinja2
import markupsafe

from ferrolb.diagnostics.report import count_of, escape, merge_unknown
from ferrolb.diagnostics.rows import natural
from ferrolb.diagnostics.ui.remedies import steps_of
from ferrolb.diagnostics.ui.usage_bars import MAX_CELLS
from ferrolb.model import abbreviate

if TYPE_CHECKING:
    from ferrolb.diagnostics.ui.messages import Question

_MAX_CHARS: Final = 1000
"""The length at which a text is cut, as messages can be very long. Commands are never cut."""

_ADDRESS: Final = re.compile(
    r"(?<![\w.])((?:(?:[0-9a-f]{0,4}:){2,7}[0-9a-f]{1,4}|(?:[0-9a-f]{1,4}:){1,7}:"
    r"|[0-9]{1,3}(?:\.[0-9]{1,3}){3})(?:/[0-9]{1,3})?)(?!\w)",
    re.IGNORECASE,
)
"""What looks like an IP address or prefix. It decides only where a line may break."""

_LONG_ADDRESS_CHARS: Final = 22
"""The length above which an address is set in smaller type, to fit a phone."""

_ADDRESS_ELEMENTS: Final = {
    False: markupsafe.Markup("<bdi>{}</bdi>"),
    True: markupsafe.Markup('<bdi class="long">{}</bdi>'),
}

_SUPERSCRIPTS: Final = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")
_MAX_PLAIN_AMOUNT: Final = 2**32
_NEAR_POWER_OF_TWO: Final = 2**24


def render(template: str, /, **values: object) -> markupsafe.Markup:
    """Return the HTML of a template, filled with the escaped values."""
    html = _ENVIRONMENT.get_template(f"{template}.html").render(values)
    return markupsafe.Markup(html)  # noqa: S704 - the environment has escaped all values


def _as_text(value: object) -> object:
    return value if isinstance(value, markupsafe.Markup) else escape(_cut(value))


def _cut(value: object) -> str:
    return abbreviate(str(value), _MAX_CHARS)


def _unbroken(text: str) -> markupsafe.Markup:
    """Return the escaped text, with each address in an element that does not wrap."""
    parts = _ADDRESS.split(escape(text))
    return markupsafe.Markup().join(
        _ADDRESS_ELEMENTS[len(part) > _LONG_ADDRESS_CHARS].format(part) if odd % 2 else part
        for odd, part in enumerate(parts)
    )


def _url(view: str, name: object = "", **more: object) -> str:
    """Return the URL of a view; it is relative, so that it keeps the access token."""
    query = {key: value for key, value in {"name": name, **more}.items() if value}
    return f"{view}?{urlencode(query, errors='replace')}"


def _url_with(question: Question, **changes: object) -> str:
    """Return the URL of the same view with other parameters; by default its first page."""
    return _url(question.view, **question.parameters() | {"page": 0} | changes)


def _id_of(*parts: object) -> str:
    """Return a stable HTML id, by which a live update recognizes an element and keeps it."""
    return "e" + hashlib.blake2s(ascii(parts).encode(), digest_size=8).hexdigest()


def _amount(number: int) -> str:
    """Format a number of addresses for the web UI.

    Above 2**32 it is shown like "2⁶⁴ - 3", or as "billions" unless it is at or just below a power
    of two.
    """
    if number <= _MAX_PLAIN_AMOUNT:
        return f"{number:,}"
    bits = (number - 1).bit_length()
    power, rest = "2" + str(bits).translate(_SUPERSCRIPTS), 2**bits - number
    if rest >= _NEAR_POWER_OF_TWO:
        return "billions"
    return f"{power} \N{MINUS SIGN} {rest:,}" if rest else power


_ENVIRONMENT: Final = jinja2.Environment(
    loader=jinja2.PackageLoader("ferrolb.diagnostics.ui"),
    autoescape=True,
    finalize=_as_text,
    undefined=jinja2.StrictUndefined,
    auto_reload=False,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.globals.update(
    url=_url,
    url_with=_url_with,
    id_of=_id_of,
    steps_of=steps_of,
    count_of=count_of,
    merge_unknown=merge_unknown,
    max_cells=MAX_CELLS,
)
_ENVIRONMENT.filters.update(
    by_name=lambda names: sorted(names, key=natural),
    amount=_amount,
    uncut=_unbroken,
    prose=lambda value: _unbroken(_cut(value)),
)
