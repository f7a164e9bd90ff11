"""Parses the times that users give to `--at`, such as `03:14` or `10m ago`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from typing import TYPE_CHECKING, Final

from ferrolb.model import quote_short

if TYPE_CHECKING:
    from collections.abc import Callable

_CLOCK: Final = re.compile(
    r"(?:(?P<day>\d{4}[-/]\d\d?[-/]\d\d?|\d\d?\.\d\d?\.\d{4}|today|yesterday)(?:t|,? |_|$))?"
    r"(?:(?P<hour>\d\d?)(?:[:.](?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,](?P<part>\d+))?)?"
    r"|(?= ?[ap]m\b)) ?(?P<half>[ap]m\b)?)? ?(?P<zone>[a-z+-][\w/:+-]*)?(?:(?<=\d{4}) [a-z]+)?",
    re.IGNORECASE | re.ASCII,
)
_MONTHS: Final = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
_OTHER_DAYS: Final = tuple(
    re.compile(
        rf"(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?{day},?(?: (?P<year>\d{{4}}),?)?"
        r"(?P<rest> .*?)??(?: (?P<late_year>\d{4}))?",
        re.IGNORECASE | re.ASCII,
    )
    for day in (
        rf"(?P<month>{_MONTHS})[a-z]* (?P<day>\d\d?)",
        rf"(?P<day>\d\d?)\.? (?P<month>{_MONTHS})[a-z]*",
        r"(?P<month>\d\d)-(?P<day>\d\d)(?= \d\d?:)",
    )
)
"""Patterns for dates as the web page, `date`, `kubectl describe` and `--at` print them."""

_DAY_LAST: Final = re.compile(r"(.+) (today|yesterday)$", re.IGNORECASE)
_OFFSET: Final = re.compile(r"(?:utc|gmt|z)?(?:([+-])(\d\d?):?([0-5]\d)?)?", re.IGNORECASE)
_AMOUNT: Final = re.compile(
    r"(\d{1,7}(?:\.\d+)?) ?(seconds?|secs?|s|minutes?|mins?|m|hours?|hrs?|h|days?|d) ?"
)
_UNIT_S: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400}

_SKEW: Final = timedelta(minutes=1)
"""How far a node's clock may be ahead of the user's."""

_EXAMPLES: Final = 'write 03:14, "2026-12-24 03:14:07", "03:14 UTC" or "10m ago"'
_MIN_MARGIN_S: Final = 5


class MomentError(ValueError):
    """A typed time cannot be parsed, or is in the future: show the message to the user."""


@dataclass(frozen=True, slots=True)
class Moment:
    """The span that a typed time means, in UTC: 03:14 is a whole minute."""

    at: datetime
    start: datetime
    end: datetime
    zone: tzinfo | None
    """The time zone in which the answer prints times; None is the local zone."""

    def full(self, at: datetime) -> str:
        """Format a time with its date and zone."""
        return f"{at.astimezone(self.zone):%Y-%m-%d %H:%M:%S %Z}"

    def short(self, at: datetime) -> str:
        """Format a time to 1/100 s; add its date if the user asked about a different day."""
        local = at.astimezone(self.zone)
        day = "" if local.date() == self.at.astimezone(self.zone).date() else f"{local:%m-%d} "
        return f"{day}{local:%H:%M:%S.%f}"[:-4]


def parse_moment(
    text: str,
    *,
    now: datetime,
    find_zone: Callable[[str], tzinfo | None],
    saved: tuple[datetime, datetime] | None = None,
) -> Moment:
    """Parse a time that the user typed, such as `03:14` or `10m ago`.

    A time without a date means its most recent occurrence. If `saved` gives the first and last time
    in saved logs, it means the occurrence nearest to that span.

    Raises:
        MomentError: it cannot be understood, or is in the future.
    """
    words = " ".join(text.split())
    try:
        moment = _parse_relative(words.lower(), now) or _parse_absolute(
            words, now, find_zone, saved
        )
    except (ValueError, OverflowError) as error:
        raise MomentError(f"{quote_short(text)} is not a time: {error}") from error
    if moment.start > now + _SKEW:
        raise MomentError(f"{moment.full(moment.at)} is in the future")
    return moment


def _parse_relative(words: str, now: datetime) -> Moment | None:
    amounts = "0m" if words == "now" else words.removeprefix("-").removesuffix("ago")
    if not amounts or _AMOUNT.sub("", amounts):
        return None
    parts = [(float(number), _UNIT_S[unit[0]]) for number, unit in _AMOUNT.findall(amounts)]
    at = now - timedelta(seconds=sum(number * unit for number, unit in parts))
    margin = timedelta(seconds=max(min(unit for _, unit in parts) / 2, _MIN_MARGIN_S))
    return Moment(at, at - margin, at + margin, None)


def _parse_absolute(
    words: str,
    now: datetime,
    find_zone: Callable[[str], tzinfo | None],
    saved: tuple[datetime, datetime] | None,
) -> Moment:
    found = _CLOCK.fullmatch(_with_usual_day(words, saved[1] if saved else now))
    if found is None or not (found["day"] or found["hour"]):
        raise ValueError(_EXAMPLES)
    zone = _zone(found["zone"], find_zone) if found["zone"] else None
    hour = int(found["hour"] or 0)
    if found["half"] and hour <= 12:
        hour = hour % 12 + 12 * (found["half"].lower() == "pm")
    micro = int((found["part"] or "").ljust(6, "0")[:6])
    clock = time(hour, int(found["minute"] or 0), int(found["second"] or 0), micro)

    def on(day: date) -> datetime:
        return datetime.combine(day, clock, zone).astimezone(UTC)

    if found["day"]:
        at = on(_day(found["day"].lower(), now.astimezone(zone).date()))
    else:
        first, last = saved or (now, now)
        days = (last.astimezone(zone).date() - timedelta(days=back) for back in (-1, 0, 1, 2))
        past = [candidate for candidate in map(on, days) if candidate <= max(now, last) + _SKEW]
        at = min(
            past,
            key=lambda candidate: max(first - candidate, candidate - last - _SKEW, timedelta()),
        )
    if found["second"]:
        return Moment(at, at - timedelta(seconds=1), at + timedelta(seconds=2), zone)
    unit = "m" if found["minute"] else "h" if found["hour"] else "d"
    return Moment(at, at, at + timedelta(seconds=_UNIT_S[unit]), zone)


def _with_usual_day(words: str, latest: datetime) -> str:
    """Rewrite the date in a typed time as a leading `year-month-day`.

    A missing year becomes the last one that puts the date at most 31 days after `latest`.
    """
    words = _DAY_LAST.sub(r"\2 \1", words.replace(" at ", " "))
    found = next(filter(None, (pattern.fullmatch(words) for pattern in _OTHER_DAYS)), None)
    if found is None:
        return words
    name, day = found["month"].lower(), int(found["day"])
    month = int(name) if name.isdigit() else _MONTHS.split("|").index(name) + 1
    limit = latest + timedelta(days=31)  # a day just ahead does not mean last year
    recent = limit.year - ((month, day) > (limit.month, limit.day))
    return f"{found['year'] or found['late_year'] or recent}-{month}-{day}{found['rest'] or ''}"


def _day(text: str, today: date) -> date:
    if text.isalpha():
        return today - timedelta(days=text == "yesterday")
    numbers = [int(digits) for digits in re.split(r"\D", text)]
    return date(*(reversed(numbers) if "." in text else numbers))


def _zone(text: str, find_zone: Callable[[str], tzinfo | None]) -> tzinfo:
    if (found := _OFFSET.fullmatch(text)) and int(found[2] or 0) < 24:
        offset = timedelta(hours=int(found[2] or 0), minutes=int(found[3] or 0))
        return timezone(-offset if found[1] == "-" else offset)
    if (zone := find_zone(text)) is None:
        raise ValueError("its zone is unknown; write UTC, +02:00 or Europe/Berlin")
    return zone
