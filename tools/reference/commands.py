"""Generate the command reference from the Typer application."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from typer.main import get_group

from sim.ui.cli import app
from tools.reference.markdown import from_docstring, page, summary

INTRODUCTION = """\
# Command reference

    dsim compare quickstart --replications 10 --set run.load=120%

This page has a line for each command and option. A command's `--help` adds its arguments, details and examples.
`FILE` is a scenario file, or a name that `dsim list` shows. `python -m sim` is equivalent to `dsim`. See also the
[exit statuses](../guide/reading-results.md#files-and-exit-status).
"""
COMMON_FROM = 4
"""An option is described only once if this many commands have it with the same meaning."""
Row = tuple[str, str]


def commands_page() -> str:
    group = get_group(app)
    commands = {name: command for name, command in sorted(group.commands.items()) if not command.hidden}
    blocks = [INTRODUCTION, "## Global options", _lines(_options(group))]
    uses = Counter(option for command in commands.values() for option in _options(command))
    common = _common_options(uses)
    blocks += ["## Common options", _lines(sorted(common))]
    return page([*blocks, *(block for name, command in commands.items() for block in _command(name, command, common))])


def _common_options(uses: Counter[Row]) -> list[Row]:
    """Return the options that many commands share. Of several meanings of one option, only the most frequent counts."""
    meanings: dict[str, str] = {}
    for (spelling, meaning), count in uses.most_common():
        if count >= COMMON_FROM:
            meanings.setdefault(spelling, meaning)
    return list(meanings.items())


def _command(name: str, command: Any, common: Collection[Row]) -> Iterator[str]:
    arguments = [parameter for parameter in command.params if parameter.param_type_name == "argument"]
    yield f"## `dsim {name}`"
    yield f"`{' '.join(['dsim', name, *map(_usage, arguments)])}`: {summary(command.help)}"
    yield _lines([option for option in _options(command) if option not in common])
    if shared := [spelling.split()[0].strip("`") for spelling, _ in set(_options(command)) & set(common)]:
        yield f"Common options: {', '.join(f'`{flag}`' for flag in sorted(shared))}."


def _lines(options: Iterable[Row]) -> str:
    return "\n".join(f"- {spelling}: {' '.join(meaning.split())}" for spelling, meaning in options)


def _options(command: Any) -> list[Row]:
    options = [option for option in command.params if option.param_type_name == "option" and not option.hidden]
    return [(_spelling(option), _meaning(option)) for option in options]


def _usage(argument: Any) -> str:
    name = (argument.metavar or argument.name.upper()).strip("[]")
    if argument.nargs == -1 and not name.endswith(("...", "…")):
        name += "..."
    return name if argument.required else f"[{name}]"


def _spelling(option: Any) -> str:
    value = "" if option.is_flag else f" {option.metavar or option.name.upper()}"
    return ", ".join(f"`{flag}{value}`" for flag in (*option.opts, *option.secondary_opts))


def _meaning(parameter: Any) -> str:
    text = from_docstring(parameter.help)
    if parameter.required and parameter.param_type_name == "option":
        return f"{text} Required."
    has_default = isinstance(parameter.default, str | int | float) and parameter.default not in (False, "")
    return f"{text} Default: `{parameter.default}`." if has_default else text
