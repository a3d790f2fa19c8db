"""Evaluate `test`, `[ ]`, `[[ ]]` and the patterns of `case`. None means that the result is not known."""

import operator
from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase

from tree_sitter import Node

from sim.importers.manifests.shell.state import ShellState
from sim.importers.manifests.shell.words import INTEGER, expand
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN, UNSET

_COMPARISONS = {f"-{name}": getattr(operator, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}


def negated(result: bool | None) -> bool | None:
    return None if result is None else not result


def any_of(results: Iterable[bool | None]) -> bool | None:
    found = set(results)
    return True if True in found else None if None in found else False


def matches(value: str, pattern: str) -> bool | None:
    """Match a glob. A variable that the files do not set may still get any value where the system is deployed."""
    is_known = pattern == "*" or not any(marker in value + pattern for marker in (UNKNOWN, UNSET, "(", "[:"))
    return fnmatchcase(value, pattern) if is_known else None


def evaluate_brackets(node: Node, state: ShellState) -> bool | None:
    return evaluate_test([expand(word, state) for word in _operands(node)][1:-1])


def _operands(node: Node) -> Iterator[Node]:
    """Yield the words of a test in order. The parser's tree gives `-a` and `-o` the wrong precedence."""
    for child in node.children:
        yield from _operands(child) if child.type.endswith("_expression") else [child]


def evaluate_test(words: Sequence[str]) -> bool | None:
    """Evaluate the arguments of `test`. An unset variable is empty, as it is for `${NAME:-default}`."""
    if "(" in words:
        return None
    for joiners in (("-o", "||"), ("-a", "&&")):
        if at := next((at for at, word in enumerate(words) if word in joiners), 0):
            sides = evaluate_test(words[:at]), evaluate_test(words[at + 1 :])
            return any_of(sides) if "-o" in joiners else negated(any_of(map(negated, sides)))
    match words:
        case ["!" | "-z", *rest]:
            return negated(evaluate_test(rest))
        case [value] | ["-n", value]:
            return None if UNKNOWN in value else bool(value.strip(UNSET))
        case [left, "=" | "==", right]:
            return matches(left, right)
        case [left, "!=", right]:
            return negated(matches(left, right))
        case [left, name, right] if name in _COMPARISONS and INTEGER.fullmatch(left) and INTEGER.fullmatch(right):
            return bool(_COMPARISONS[name](int(left), int(right)))
    return None
