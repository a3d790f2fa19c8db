"""The texts of calls to a store's client, and of their outcomes."""

import ast
import linecache
from collections.abc import Mapping, Sequence
from functools import lru_cache
from types import FunctionType


def call_text(name: str, args: Sequence[object], kwargs: Mapping[str, object]) -> str:
    keywords = (f"{keyword}={_argument_text(value)}" for keyword, value in kwargs.items())
    return f"{name}({', '.join([*map(_argument_text, args), *keywords])})"


def outcome_text(outcome: object) -> str:
    if isinstance(outcome, BaseException):
        public = next(kind for kind in type(outcome).__mro__ if not kind.__name__.startswith("_"))
        return f"raises {public.__name__}: {outcome}".removesuffix(": ")
    return f"returns {outcome!r}"


def _argument_text(value: object) -> str:
    if not isinstance(value, FunctionType):
        return "..." if value is ... else repr(value)
    if value.__name__ != "<lambda>":
        return value.__name__
    code = value.__code__
    on_line = _lambdas("".join(linecache.getlines(code.co_filename))).get(code.co_firstlineno, ())
    return on_line[0] if len(on_line) == 1 else "lambda …"


@lru_cache(maxsize=8)
def _lambdas(source: str) -> dict[int, list[str]]:
    """Return the source of a file's lambdas by their first line."""
    try:
        tree = ast.parse(source)
    except SyntaxError:  # for example a notebook's cell with a magic command
        return {}
    found: dict[int, list[str]] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Lambda):
            found.setdefault(node.lineno, []).append(ast.unparse(node))
    return found
