"""Follow the variables that a shell script assigns before it starts its server. Nothing is run."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import groupby

from sim.importers.command_lines import CommandLine, Variable
from sim.importers.manifests._unknown_numbers import ARGUMENTS_VARIABLE, COUNT_VARIABLE, UNKNOWN
from sim.importers.manifests.variables import interpolate

MAX_LENGTH = 1000
_TOKEN = re.compile(r"""#.*|[;&|]+|(?:"[^"]*"|'[^']*'|`[^`]*`|\$\{[^{}]*\}|\$\([^;]*\)|[^\s;&|])+""")
_ASSIGNMENT = re.compile(r"\w+=")
_COMPUTED = re.compile(r"\$\(.*\)|`.*`|[;&|]")
_HERE_DOCUMENT = re.compile(r"(?<!<)<<-? *[\"']?([A-Za-z]\w*)")
_IS_EMPTY = re.compile(r"(?<!! )-(?:z(?!.*\|\|$)|n(?=.*\|\|$)) \$\{?(\w+)")
_NESTING = dict.fromkeys(("if", "case", "for", "while", "until"), 1) | dict.fromkeys(("fi", "esac", "done", "}"), -1)


def apply_assignments(server: CommandLine, lines: Iterable[str]) -> None:
    """Substitute the script's variables in the server's command, and export those that set its concurrency."""
    given = {name: UNKNOWN if value is None else value for name, (value, _) in server.variables.items()}
    values, exported, exports_all = dict(given), set(given), False
    for words, conditions in _statements(lines):
        if words[0] == ":":  # as in `: ${WORKERS:=4}`
            words = [f"{found[1]}={word}" for word in words if (found := re.match(r"\$\{(\w+):=", word))]
        elif words[0] == "set" and (option := re.match(r"([-+])\w*a", "".join(words[1:2]))):
            exports_all = option[1] == "-"
        elif words[0] == "export" or (exports_all and all(map(_ASSIGNMENT.match, words))):
            exported.update(word.partition("=")[0] for word in words)
        elif words[0] not in ("readonly", "declare") and not all(map(_ASSIGNMENT.match, words)):
            continue  # Assignments before a command apply only to that command.
        for word in filter(_ASSIGNMENT.match, words):
            _assign(values, word, conditions)
    server.command = re.sub("[\"']", "", _expanded(server.command, values))
    server.variables |= {
        name: Variable(value, server.where)
        for name, value in values.items()
        if name in exported and value != given.get(name) and (COUNT_VARIABLE.search(name) or name == ARGUMENTS_VARIABLE)
    }


def _assign(values: dict[str, str], assignment: str, conditions: list[str]) -> None:
    """Apply an assignment. Under a condition other than "if it is empty", a number becomes unknown, and text stays."""
    name, _, text = assignment.partition("=")
    old, new = values.get(name, ""), _COMPUTED.sub(UNKNOWN, _expanded(text, values)[:MAX_LENGTH])
    if not conditions:
        values[name] = new
    elif len(conditions) == 1 and _IS_EMPTY.findall(conditions[0]) == [name]:
        values[name] = old or new
    elif new != old and (not old or old.isdigit()):
        values[name] = UNKNOWN


def _expanded(text: str, values: dict[str, str]) -> str:
    return interpolate(text.replace(":=", ":-"), values, [], unset=UNKNOWN)


def _statements(lines: Iterable[str]) -> Iterator[tuple[list[str], list[str]]]:
    """Yield the unquoted words of each statement, with the conditions of the blocks and lists around it."""
    blocks = list[str]()
    for line in _without_here_documents(lines):
        tokens = [re.sub("[\"']", "", token) for token in _TOKEN.findall(line[:MAX_LENGTH]) if token[0] != "#"]
        previous, guards = "", list[str]()
        for is_separator, group in groupby(tokens, lambda token: bool(re.fullmatch("[;&|]+", token))):
            words = [
                word for word in group if word not in ("then", "do", "else") and not re.fullmatch(r"[\w*]+\)", word)
            ]
            if is_separator:
                guards = [*guards, f"{previous} {words[0]}"] if words[0] in ("&&", "||") else []
            elif words:
                previous, nesting = " ".join(words), 1 if "{" in words else _NESTING.get(words[0], 0)
                blocks = [*blocks, previous] if nesting > 0 else blocks[: len(blocks) + nesting]
                yield words, [*blocks[:2], *guards]


def _without_here_documents(lines: Iterable[str]) -> Iterator[str]:
    delimiter = ""
    for line in lines:
        if delimiter:
            delimiter = "" if line.strip() == delimiter else delimiter
        else:
            yield line
            delimiter = "".join(_HERE_DOCUMENT.findall(line.partition("#")[0])[:1])
