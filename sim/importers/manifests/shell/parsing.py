"""Parse a shell script with tree-sitter's grammar for Bash."""

import re
from functools import lru_cache

import tree_sitter_bash
from tree_sitter import Language, Node, Parser

from sim.importers.manifests.shell.state import UnsupportedScriptError
from sim.importers.manifests.syntax.unknown_numbers import UNSET

MAX_LENGTH, MAX_OPERATORS = 30_000, 1500
"""The parser's time is quadratic in the number of unmatched brackets and pipes."""
_CONTINUATION = re.compile(r"(?m)^[ \t]*#.*\\$|\\\n")
_ARITHMETIC_DEFAULT = re.compile(r"(?<=[-=])\$\(\(.{0,200}?\)\)(?=\})")
"""The grammar takes the default of `${N:-$((…))}` for a subshell unless it is quoted."""


@lru_cache(maxsize=32)
def parse_script(text: str) -> Node:
    """Return the syntax tree, with `?` for each character outside ASCII. Raises: UnsupportedScriptError."""
    if len(text) > MAX_LENGTH or len(re.findall(r"[|(){}\[\]<>;&]", text)) > MAX_OPERATORS:
        raise UnsupportedScriptError
    text = _CONTINUATION.sub("", text.replace("\r\n", "\n").replace("<>", ">").replace(UNSET, "${__unset}"))
    source = (_ARITHMETIC_DEFAULT.sub(r'"\g<0>"', text) + "\n").encode("ascii", "replace")
    root = Parser(Language(tree_sitter_bash.language())).parse(source).root_node
    if root.has_error:
        raise UnsupportedScriptError
    return root
