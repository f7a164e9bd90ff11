"""A click command that takes MetalLB's flags as Go programs take them."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Final, override

import click

from ferrolb.model import read_boolean

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

_MAX_SECONDS: Final = 2**31 - 1


class GoFlagError(ValueError):
    """A boolean flag has a value that says neither yes nor no; the text names it."""


def normalise(
    arguments: Sequence[str], *, flags: Iterable[str], booleans: Iterable[str]
) -> list[str]:
    """Rewrite Go-style arguments as click expects them; what is not known is left as it is.

    `flags` are the names of all long options without dashes, `booleans` those without a value:
    `--x=true` leaves it bare, and `--x=false` becomes `--no-x`, or is dropped if that is unknown.
    Everything behind `--` is kept.

    Raises:
        GoFlagError: a boolean flag with a value that is no boolean.
    """
    known = frozenset(flags)
    bare = frozenset(booleans)
    result: list[str] = []
    for position, argument in enumerate(arguments):
        if argument == "--":
            return result + list(arguments[position:])
        name, equals, value = argument.lstrip("-").partition("=")
        if not argument.startswith("-") or name not in known:
            result.append(argument)
        elif name not in bare:
            result.append(f"--{name}{equals}{value}")
        elif not equals or (is_set := read_boolean(value)):
            result.append(f"--{name}")
        elif is_set is None:
            raise GoFlagError(f"invalid boolean value {value!r} for -{name}: use true or false")
        elif f"no-{name}" in known:
            result.append(f"--no-{name}")
    return result


def hidden_flags(
    *names: str, is_switch: bool = False
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Accept flags that the program itself does not read; the help leaves them out."""

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        for name in names:
            option = click.option(
                f"--{name}", is_flag=is_switch, default=None, hidden=True, expose_value=False
            )
            function = option(function)
        return function

    return decorate


class WholeSeconds(click.IntRange):
    """A number of seconds, which may also be written with units: `120`, `120s` or `2 min`."""

    name = "seconds"

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> int:
        from ferrolb.decisions.config import read_seconds

        most = self.max or _MAX_SECONDS
        seconds = read_seconds(str(value), needs_unit=False)
        if seconds is None or seconds % 1 or not (self.min or 0) <= seconds <= most:
            wanted = f"{self.min} to {most} whole seconds, such as 15s"
            self.fail(f"{str(value)[:40]!r} is not {wanted}", param, ctx)
        return int(seconds)


class GoCommand(click.Command):
    """Accepts `-flag=value` and `-flag value` beside click's own syntax."""

    sections: ClassVar[Mapping[str, tuple[str, ...]]] = {}
    """Further headings in the help, each with the beginnings of its flags."""

    @override
    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows: dict[str, list[tuple[str, str]]] = {
            title: [] for title in ("Options", *self.sections)
        }
        for row in filter(None, (param.get_help_record(ctx) for param in self.get_params(ctx))):
            titles = (title for title, starts in self.sections.items() if row[0].startswith(starts))
            rows[next(titles, "Options")].append(row)
        for title, own in rows.items():
            with formatter.section(title):
                formatter.write_dl(own)

    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        options = [param for param in self.params if isinstance(param, click.Option)]
        flags = [
            (opt.removeprefix("--"), param)
            for param in options
            for opt in (*param.opts, *param.secondary_opts)
        ]
        try:
            rewritten = normalise(
                args,
                flags=[name for name, _ in flags],
                booleans=[name for name, param in flags if param.is_flag],
            )
        except GoFlagError as error:
            raise click.UsageError(str(error), ctx) from error
        return super().parse_args(ctx, rewritten)
