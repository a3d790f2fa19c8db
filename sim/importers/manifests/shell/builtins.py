"""Apply the shell's built-in commands that change its variables, arguments or control flow."""

import posixpath
import re

from tree_sitter import Node

from sim.importers.manifests.shell.conditions import evaluate_test
from sim.importers.manifests.shell.state import ShellState
from sim.importers.manifests.shell.words import INTEGER, expand, expand_words, source_of
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN


def apply_assignment(node: Node, state: ShellState) -> str:
    """Apply `NAME=value` or `NAME+=value`, and return the name."""
    name, index, _ = source_of(node.child_by_field_name("name")).partition("[")
    word = node.child_by_field_name("value")
    value = UNKNOWN if index else expand(word, state) if word else ""
    if word and node.children[1].type == "+=":
        value = (state.get(name) or "") + (" " if word.type == "array" else "") + value
    state.assign(name, value)
    state.succeeded = None if UNKNOWN in value else True
    return name


def apply_declaration(node: Node, state: ShellState) -> None:
    """Apply `export`, `declare`, `local`, `readonly` or `unset`."""
    keyword, options, names = node.children[0].type, "", set[str]()
    for child in node.named_children:
        is_assignment = child.type == "variable_assignment"
        for word in [apply_assignment(child, state)] if is_assignment else expand_words([child], state):
            name, has_value, value = word.partition("=")
            if name.startswith("-"):
                options += name
            elif UNKNOWN in name:
                state.load_hidden_values()
            elif has_value:
                state.assign(name, value)
            elif keyword in ("unset", "local") and not is_assignment:
                state.values.pop(name, None)
            names.add(name)
    if keyword == "unset" or "n" in options:
        state.exported -= names
    elif keyword == "export" or "x" in options:
        state.exported |= names
    if "i" in options:  # Values are then arithmetic expressions.
        state.forget([name for name in names if not INTEGER.fullmatch(state.values.get(name, "0"))])
    state.succeeded = True


def apply_builtin(words: list[str], state: ShellState) -> bool:
    """Apply a built-in command. Return False if the command is not one."""
    previous, state.succeeded = state.succeeded, True
    match words:
        case [] | [":" | "true" | "echo" | "trap" | "sleep" | "wait", *_]:
            pass
        case ["cd", *_, folder]:
            state.folder = posixpath.normpath(posixpath.join(state.folder, folder))
        case ["false"]:
            state.succeeded = False
        case ["test", *operands]:
            state.succeeded = evaluate_test(operands)
        case ["set", *options]:
            _apply_set(options, state)
        case ["shift", *count] if re.fullmatch("[0-9]?", "".join(count)):
            state.arguments = state.arguments[int("".join(count) or 1) :]
        case ["read" | "let" | "getopts", *names] | ["printf", "-v", *names]:
            state.forget([*re.findall(r"\w+", " ".join(names)), "OPTARG"])
            state.succeeded = None
        case ["printf", *_]:
            pass
        case ["exit" | "return" | "break" | "continue" as jump, *rest]:
            state.jump, state.succeeded = jump, evaluate_test([rest[0], "-eq", "0"]) if rest else previous
            if jump == "exit":  # Ended paths then compare equal, and count only once towards the limit.
                state.values, state.exported, state.functions, state.folder = {}, frozenset(), {}, ""
        case _:
            state.succeeded = None
            return False
    return True


def _apply_set(words: list[str], state: ShellState) -> None:
    while words and words[0] != "--" and words[0].startswith(("-", "+")):
        option, words = words[0], words[1:]
        if "a" in option or words[:1] == ["allexport"]:
            state.exports_all = option[0] == "-"
        words = words[1:] if "o" in option else words
    if words:
        state.arguments = tuple(words[1:] if words[0] == "--" else words)
