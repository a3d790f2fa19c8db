"""Find the numeric settings whose values are not in the files, such as `--workers $(nproc)` or one from a Secret.

A count matters if two different numbers in its place give different results. That reuses each program's order of
precedence: an unknown `WEB_CONCURRENCY` does not matter beside `--workers 4`.
"""

import re
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import islice

from sim.core.words import listed, truncate_names
from sim.importers.command_lines import CommandLine
from sim.importers.known import SystemPart

UNSET = "\ufffc"
"""Marks the place of a variable without a value."""
UNKNOWN = "$?"
"""A placeholder in a command that no later substitution replaces."""
MAX_CANDIDATES = 50
_OPTION = r"(?<!\S)(?<!sh )(--?[A-Za-z][\w.-]{0,40})[ =]?[\"']?(?:[0-9]+:)?"
_UNKNOWN_OPTION = re.compile(rf"{_OPTION}(?![\w${{}}?]+:[1-9])(?=[$`<]|\{{\{{|(?<=[ =\"'])(?:auto|max|%k)\b)")
COUNT_VARIABLE = re.compile(r"WORKER|THREAD|CONCURRENCY|PROCS|PROCESSES|CHILDREN|PREFETCH")
ARGUMENTS_VARIABLE = "GUNICORN_CMD_ARGS"
_CHOICES = {"-k|--worker-class": "gevent", "-P|--pool": "solo", "-c|--config": "settings.py"}
"""Options that change what the counts mean, each with a value that does so."""


def keep_unset_options(command: str) -> str:
    """Remove each `UNSET` from a command, but leave a placeholder where it is the value of an option."""
    return re.sub(rf"({_OPTION}){UNSET}", rf"\1{UNKNOWN}", command).replace(UNSET, "")


def is_unknown_number(value: str | None) -> bool:
    """Return whether a setting is present, but its value is hidden or is not a plain integer."""
    return value is None or not re.fullmatch(r"(-?[0-9]{1,6})?", value.strip())


def with_counts[Line: CommandLine](line: Line, count: int, only: str = "") -> Line:
    """Return a copy in which each unknown count, or only that of one option or variable, has a value."""

    def filled(text: str) -> str:
        return _UNKNOWN_OPTION.sub(lambda found: f"{found[1]}={count} " if only in ("", found[1]) else found[0], text)

    variables = dict(line.variables)
    for name, variable in line.variables.items():
        if name == ARGUMENTS_VARIABLE and variable.value:
            variables[name] = variable._replace(value=filled(variable.value))
        elif only in ("", name) and COUNT_VARIABLE.search(name) and is_unknown_number(variable.value):
            variables[name] = variable._replace(value=str(count))
    return replace(line, command=filled(line.command), variables=variables)


def unknown_counts[Line: CommandLine](line: Line, infer: Callable[[Line], object]) -> list[str]:
    """Return the options and variables without a known value on which the result of `infer` depends."""
    candidates = {
        name: where
        for name, (value, where) in line.variables.items()
        if COUNT_VARIABLE.search(name) and is_unknown_number(value)
    }
    for text, where in (line.variables.get(ARGUMENTS_VARIABLE, ("", "")), (line.command, line.where)):
        candidates = dict.fromkeys(_UNKNOWN_OPTION.findall(text or ""), where) | candidates
    return [
        f"{name} at {where}"
        for name, where in islice(candidates.items(), MAX_CANDIDATES)
        if infer(with_counts(line, 2, name)) != infer(with_counts(line, 3, name))
    ]


def unknown_choices[Line: CommandLine](line: Line, infer: Callable[[Line], object]) -> list[str]:
    """Return the options such as `--worker-class $CLASS` on whose unknown value the result of `infer` depends."""
    return [
        f"{found[1]} at {line.where}"
        for options, value in _CHOICES.items()
        if (found := re.search(rf"(?<!\S)(?<!sh )({options})[ =][\"']?[$`]\S*", line.command))
        and infer(replace(line, command=line.command.replace(found[0], f"{found[1]} {value}"))) != infer(line)
    ]


def unknown_setting_warnings(parts: Iterable[SystemPart]) -> list[str]:
    """Return one warning for the `unknown_settings` of the parts that run, or none."""
    names = list(dict.fromkeys(name for part in parts if part.role != "tool" for name in part.unknown_settings))
    if not names:
        return []
    return [
        f"These settings have no usable value in the files, and were left out: {listed(truncate_names(names, 8))}. "
        "Fill them in, or set them in the scenario."
    ]
