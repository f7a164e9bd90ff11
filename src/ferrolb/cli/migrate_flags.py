"""Runs the programs' own flag parsers on a container's arguments, without starting a program."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from ferrolb.cli import controller, speaker
from ferrolb.cli.flags import ControllerFlags, SpeakerFlags
from ferrolb.cli.metrics_options import metrics_of
from ferrolb.cli.webhook_options import webhooks_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def try_flags(
    program: str, arguments: Sequence[str], variables: Mapping[str, str]
) -> tuple[str, list[str]]:
    """Parse controller or speaker flags; return the start-up error or "", and the ignored flags."""
    command = speaker.command if program == "speaker" else controller.command
    # a Pod gets these two from the kubelet
    words = ["--namespace=any", *(["--node-name=any"] if program == "speaker" else [])]
    words += [
        f"{option.opts[0]}={variables[option.envvar]}"
        for option in command.params
        if isinstance(option.envvar, str) and variables.get(option.envvar)
    ]
    if "\0" in "".join([*words, *arguments]):
        return "a flag or variable contains a NUL character", []
    try:
        context = command.make_context(program, [*words, *arguments], help_option_names=[])
        if program == "speaker":
            speaker.speaker_options(SpeakerFlags(**context.params), variables)
        else:
            flags = ControllerFlags(**context.params)
            metrics_of(flags, variables)
            webhooks_of(flags)
    except click.ClickException as error:
        return error.format_message(), []
    return "", [
        option.opts[0]
        for option in command.params
        if not option.expose_value
        and context.get_parameter_source(option.name or "")
        is click.core.ParameterSource.COMMANDLINE
    ]
