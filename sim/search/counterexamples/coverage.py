"""The lines of the user's code that runs reach.

A trace function would slow down the whole simulator. So the user's functions are compiled again from their source, with
a probe at the start of each basic block, and run that code only during the search.
"""

import __future__

import ast
import linecache
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from sim.core.user_files import is_user_file
from sim.search.step_limit import COUNTER, with_step_counts

_PLACEHOLDER = "<the probes' list>"
_ENDS_BLOCK = ast.Await, ast.Yield, ast.YieldFrom, ast.stmt
_FUNCTION = ast.FunctionDef, ast.AsyncFunctionDef


class Block(NamedTuple):
    file: str
    function: str
    first_line: int
    last_line: int


class _Hits(list[int]):
    __hash__ = object.__hash__  # type: ignore[assignment]  # it is a constant of code objects


def functions_of(classes: Iterable[type]) -> list[FunctionType]:
    """Return the user's functions that some classes have, or name directly or indirectly."""
    pending: list[Any] = list(classes)
    visited: dict[int, Any] = {}
    for value in pending:
        if id(value) in visited:
            continue
        visited[id(value)] = value
        if isinstance(value, type) and not value.__module__.startswith(("sim.", "builtins")):
            pending += [*value.__bases__, *vars(value).values()]
        elif isinstance(value, staticmethod | classmethod | property):
            pending.append(value.fget if isinstance(value, property) else value.__func__)
        elif isinstance(value, FunctionType):
            pending += [vars(value).get("__wrapped__"), *(_named_by(value) if _is_users(value) else ())]
    found = (one for one in visited.values() if isinstance(one, FunctionType) and _is_users(one))
    return sorted(found, key=lambda one: (Path(one.__code__.co_filename).name, one.__code__.co_firstlineno))


def _is_users(function: FunctionType) -> bool:
    return is_user_file(function.__code__.co_filename)


def _named_by(function: FunctionType) -> Iterator[Any]:
    names = [name for code in _nested(function.__code__) for name in code.co_names]
    for value in map(function.__globals__.get, names):
        yield from map(vars(value).get, names) if isinstance(value, ModuleType) else [value]


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested(constant)


def sources_of(functions: Iterable[FunctionType]) -> dict[str, str]:
    return {file: "".join(linecache.getlines(file)) for file in (one.__code__.co_filename for one in functions)}


class Probes:
    """`hits` gets the number of each block that starts. Functions whose source is missing or has changed get none."""

    def __init__(self, functions: Iterable[FunctionType], sources: Mapping[str, str]) -> None:
        self.blocks: list[Block] = []
        self.hits = _Hits()
        self._codes: dict[FunctionType, tuple[CodeType, CodeType]] = {}
        files: dict[str, list[FunctionType]] = {}
        for function in functions:
            files.setdefault(function.__code__.co_filename, []).append(function)
        for file, own in files.items():
            with suppress(SyntaxError):
                tree = ast.parse(sources.get(file, ""))
                self._instrument(file, with_step_counts(tree) if COUNTER in own[0].__globals__ else tree, own)

    @contextmanager
    def installed(self) -> Iterator[None]:
        try:
            for function, (_, probed) in self._codes.items():
                function.__code__ = probed
            yield
        finally:
            for function, (original, _) in self._codes.items():
                function.__code__ = original

    def _instrument(self, file: str, tree: ast.Module, functions: list[FunctionType]) -> None:
        originals = [one.__code__ for one in functions]
        flags = originals[0].co_flags & __future__.annotations.compiler_flag
        parts = [tree, *(ast.Module([one], []) for one in tree.body)]  # IPython compiles each statement alone
        unchanged = [code for part in parts for code in _compiled(part, file, flags) if code in originals]
        places = {(code.co_name, code.co_firstlineno) for code in unchanged}
        wanted = {(inner.co_name, inner.co_firstlineno) for code in unchanged for inner in _nested(code)}
        for node in [node for node in ast.walk(tree) if isinstance(node, _FUNCTION)]:
            if (node.name, min(one.lineno for one in (node, *node.decorator_list))) in wanted:
                self._add_probes(node, file, node.name)
        probed = {(code.co_name, code.co_firstlineno): code for code in _compiled(tree, file, flags)}
        for function, code in zip(functions, originals, strict=True):
            if (place := (code.co_name, code.co_firstlineno)) in places and code.co_name != "<lambda>":
                self._codes[function] = code, self._bound(probed[place])

    def _add_probes(self, node: Any, file: str, function: str) -> None:
        for part in (*getattr(node, "handlers", ()), *getattr(node, "cases", ())):
            self._add_probes(part, file, function)
        for field in "body", "orelse", "finalbody":
            if statements := getattr(node, field, None):
                setattr(node, field, list(self._with_probes(statements, file, function)))

    def _with_probes(self, statements: list[ast.stmt], file: str, function: str) -> Iterator[ast.stmt]:
        is_open = False
        for statement in statements:
            if not is_open:
                probe = ast.parse(f"{_PLACEHOLDER!r}.append({len(self.blocks)})").body[0]
                for part in ast.walk(probe):
                    ast.copy_location(part, statement)
                self.blocks.append(Block(file, function, statement.lineno, statement.lineno))
                yield probe
            self.blocks[-1] = self.blocks[-1]._replace(last_line=statement.lineno)
            is_open = not any(isinstance(one, _ENDS_BLOCK) and one is not statement for one in ast.walk(statement))
            if not isinstance(statement, (*_FUNCTION, ast.ClassDef)):
                self._add_probes(statement, file, function)
            yield statement

    def _bound(self, code: CodeType) -> CodeType:
        constants = [self._bound(one) if isinstance(one, CodeType) else one for one in code.co_consts]
        return code.replace(co_consts=tuple(self.hits if one == _PLACEHOLDER else one for one in constants))

    def missed_lines(self, reached: Iterable[object]) -> list[str]:
        """Return a text such as `raft.py:40-42, in vote` for each range of lines that has never run."""
        ranges: list[Block] = []
        reached = set(reached)
        for block in sorted({block for number, block in enumerate(self.blocks) if number not in reached}):
            if ranges and ranges[-1][:2] == block[:2] and block.first_line <= ranges[-1].last_line + 1:
                ranges[-1] = ranges[-1]._replace(last_line=max(block.last_line, ranges[-1].last_line))
            else:
                ranges.append(block)
        return [
            f"{Path(file).name}:{first if first == last else f'{first}-{last}'}, in {function}"
            for file, function, first, last in sorted(ranges, key=lambda one: (one.file, one.first_line))
        ]


def _compiled(tree: ast.Module, file: str, flags: int) -> Iterator[CodeType]:
    return _nested(compile(tree, file, "exec", flags | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True))
