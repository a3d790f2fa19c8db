"""Expand the words of a shell command: quotes, parameters and integer arithmetic."""

import operator
import posixpath
import re
from collections.abc import Callable, Iterable, Iterator

from tree_sitter import Node

from sim.importers.manifests.shell.state import MAX_VALUE_LENGTH, ShellState, UnsupportedScriptError
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN, UNSET

INTEGER = re.compile("0|-?[1-9][0-9]{0,11}")
_LITERALS = ("word", "number", "variable_name", "extglob_pattern", "regex", "test_operator")
_OPERATORS: dict[str, Callable[[int, int], int | None]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": lambda left, right: int(left / right) if right else None,
}


def source_of(node: Node | None) -> str:
    return (node.text or b"").decode(errors="replace") if node else ""


def descendants(node: Node) -> Iterator[Node]:
    for child in node.children:
        yield child
        yield from descendants(child)


def expand_words(nodes: Iterable[Node], state: ShellState) -> list[str]:
    """Return the arguments that some words expand to. Arrays are kept as text, so their items split at spaces."""
    words = list[str]()
    for node in nodes:
        source = source_of(node)
        if source in ('"$@"', '"${@}"'):
            words += state.arguments
        elif source.startswith("$") or "[@]" in source or not re.search("[\"'\\\\]", source):
            words += expand(node, state).split()
        else:
            words.append(expand(node, state))
        if sum(map(len, words)) + len(words) > 10 * MAX_VALUE_LENGTH:
            raise UnsupportedScriptError
    return words


def expand(node: Node, state: ShellState) -> str:
    """Return the text of one word. `${NAME:=default}` also assigns the variable."""
    source = source_of(node)
    match node.type:
        case "raw_string":
            return source[1:-1]
        case "string":
            return _double_quoted(node, state)
        case "concatenation" | "command_name":
            return "".join(expand(child, state) for child in node.children)
        case "array":
            return " ".join(expand(child, state) for child in node.named_children if child.type != "comment")
        case "simple_expansion" | "expansion":
            return _parameter(node, state)
        case "command_substitution" if re.search(r"dirname .{0,20}\$\{?(0|BASH_SOURCE)", source):
            return posixpath.dirname(state.script) or "."
        case "arithmetic_expansion":
            number = _arithmetic(node, state)
            return UNKNOWN if number is None else str(number)
    return re.sub(r"\\(.)", r"\1", source) if node.type in _LITERALS or not node.is_named else UNKNOWN


def _double_quoted(node: Node, state: ShellState) -> str:
    source, position, pieces = node.text or b"", 1, list[str]()

    def literal(end: int) -> str:
        return re.sub(r'\\(["$`\\])', r"\1", source[position:end].decode(errors="replace"))

    for child in node.named_children:
        if child.type != "string_content":  # The parser includes the spaces before an expansion in it.
            end = child.end_byte - node.start_byte
            pieces += [literal(end - len((child.text or b"").lstrip())), expand(child, state)]
            position = end
    return "".join(pieces) + literal(-1)


def _parameter(node: Node, state: ShellState) -> str:
    found = re.match(r"\s*\$\{?(\w+|[@*#])(?:\[[@*]\])?(?:(:?)([-=+?])|\}?$)", source_of(node))
    if not found:
        return UNKNOWN
    name, colon, action = found.groups()
    value = state.get(name)
    is_set = bool((value or "").strip(UNSET)) if colon else value is not None
    if value == UNKNOWN:
        return UNKNOWN
    if (action in ("-", "=") and not is_set) or (action == "+" and is_set):
        other = "".join(expand(child, state) for child in node.named_children[1:])
        other += UNSET if state.lacks_variables and other.isalpha() and name.isidentifier() else ""
        if action == "=":
            state.assign(name, other)
        return other
    if action == "+" or (value is None and name.isdigit()):
        return ""
    return UNSET if value is None else value


def _arithmetic(node: Node, state: ShellState) -> int | None:
    if node.type in ("arithmetic_expansion", "parenthesized_expression") and node.named_child_count == 1:
        return _arithmetic(node.named_children[0], state)
    if node.type == "binary_expression" and node.child_count == 3 and node.children[1].type in _OPERATORS:
        left, right = (_arithmetic(child, state) for child in node.children[::2])
        text = "" if left is None or right is None else str(_OPERATORS[node.children[1].type](left, right))
    elif node.type in ("variable_name", "word"):
        text = state.get(source_of(node)) or ""
    elif node.type in ("number", "simple_expansion", "expansion"):
        text = expand(node, state)
    else:
        text = ""
        state.forget(assigned_names(node))
    return int(text) if INTEGER.fullmatch(text) else None


def assigned_names(node: Node) -> list[str]:
    """Return the variables that a statement may assign, as in `N=1`, `N += 2` or `N++`."""
    found = re.findall(r"\b([A-Za-z_]\w*)(?: *[-+*/:]?=(?!=)|\+\+|--)|(?:\+\+|\(\( *--)(\w+)", source_of(node))
    return ["".join(names) for names in found]
