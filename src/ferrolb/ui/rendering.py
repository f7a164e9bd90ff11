"""Fills the templates. This is the one place where text from a cluster is escaped."""

from __future__ import annotations

import hashlib
from typing import Final
from urllib.parse import urlencode

import jinja2
import markupsafe

from ferrolb.answer import count_of, escape, merge_unknown
from ferrolb.ui.strips import MAX_CELLS

_MAX_CHARS: Final = 1000
"""Annotations and messages can have any length. Commands are never cut."""

_SUPERSCRIPTS: Final = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")


def render(template: str, /, **values: object) -> markupsafe.Markup:
    """Return HTML."""
    html = _ENVIRONMENT.get_template(f"{template}.html").render(values)
    return markupsafe.Markup(html)  # noqa: S704 - the environment has escaped all values


def _as_text(value: object) -> object:
    if isinstance(value, markupsafe.Markup):
        return value
    text = str(value)
    return escape(text if len(text) <= _MAX_CHARS else f"{text[:_MAX_CHARS]}...")


def _url(view: str, name: object = "", page: int = 0) -> str:
    """Return a relative address, which keeps the token."""
    query = {key: value for key, value in (("name", name), ("page", page)) if value}
    return f"{view}?{urlencode(query, errors='replace')}"


def _id_of(*parts: object) -> str:
    """Return an id by which an update recognizes an element, and leaves it in place."""
    return "e" + hashlib.blake2s(ascii(parts).encode(), digest_size=8).hexdigest()


def _amount(number: int) -> str:
    """Return a count; the free part of an IPv6 prefix as a power of two minus the rest."""
    if number <= 2**32:
        return f"{number:,}"
    bits = (number - 1).bit_length()
    power, rest = "2" + str(bits).translate(_SUPERSCRIPTS), 2**bits - number
    if rest >= 2**24:
        return "billions"
    return f"{power} \N{MINUS SIGN} {rest:,}" if rest else power


_ENVIRONMENT: Final = jinja2.Environment(
    loader=jinja2.PackageLoader("ferrolb.ui"),
    autoescape=True,
    finalize=_as_text,
    undefined=jinja2.StrictUndefined,
    auto_reload=False,
    trim_blocks=True,
    lstrip_blocks=True,
)
_ENVIRONMENT.globals.update(
    url=_url, id_of=_id_of, count_of=count_of, merge_unknown=merge_unknown, max_cells=MAX_CELLS
)
_ENVIRONMENT.filters.update(amount=_amount, uncut=lambda text: markupsafe.escape(escape(text)))
