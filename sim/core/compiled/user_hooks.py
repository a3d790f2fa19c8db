"""Prepare a user's functions for the compiler: identify what they depend on, and make their mistakes visible."""

import ast
import builtins
import inspect
import os
import pickle
from collections.abc import Iterable, Iterator
from contextlib import suppress
from copy import deepcopy
from dis import get_instructions
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from sim.core.errors import PluginError

MAX_ITERATIONS = 100_000_000
"""The iterations of all `while` loops in one call, after which they count as endless."""
_ARRAY_ARGUMENTS = "view", "servers", "table", "world", "client"
_UNDEFINED = object()
_PLAIN_PYTHON = "a subclass of sim.Balancer or sim.Limit may use any Python"


def is_users(value: Any) -> bool:
    """Return whether a function or class is neither dsim's nor one that the compiler knows."""
    return (value.__module__ or "").partition(".")[0] not in ("sim", "numba", "numpy")


def fingerprint(functions: Iterable[FunctionType]) -> bytes:
    """Return bytes that change with the functions' code, and with any value or function that compiling freezes.

    Raises: PluginError if they use something that compiled code cannot.
    """
    parts: list[bytes] = []
    pending = list(functions)
    for function in pending:
        parts.append(repr((function.__code__.co_filename, _code_identity(function.__code__))).encode())
        values: list[Any] = [function.__defaults__, _source(function)]
        for name, value, line in _outer_values(function, function.__code__):
            if reason := _why_refused(value):
                raise PluginError(f"{Path(function.__code__.co_filename).name}:{line}: {name} {reason}")
            values.append(getattr(value, "py_func", value))
        for value in values:
            if isinstance(value, FunctionType) and is_users(value):
                pending += [] if value in pending else [value]
                value = pending.index(value)
            parts.append(_value_identity(value))
    return b"\0".join(parts)


def _code_identity(code: CodeType) -> tuple[Any, ...]:
    constants = [_code_identity(value) if isinstance(value, CodeType) else value for value in code.co_consts]
    return code.co_code, code.co_names, code.co_varnames, code.co_firstlineno, constants


def _value_identity(value: Any) -> bytes:
    try:
        return pickle.dumps(value)
    except Exception:  # it cannot be compared, so the code is always compiled
        return os.urandom(16)


def _outer_values(function: FunctionType, code: CodeType) -> list[tuple[str, Any, int | None]]:
    """Return the globals, enclosed variables and attributes of modules that code reads, with their names and lines."""
    cells = (cell.cell_contents for cell in function.__closure__ or ())
    scopes = {
        "LOAD_GLOBAL": dict.fromkeys(code.co_names, _UNDEFINED) | vars(builtins) | function.__globals__,
        "LOAD_DEREF": dict(zip(function.__code__.co_freevars, cells, strict=True)),
    }
    found: list[tuple[str, Any, int | None]] = []
    for step in get_instructions(code):
        if step.opname in scopes and step.argval in scopes[step.opname]:
            found.append((step.argval, scopes[step.opname][step.argval], getattr(step.positions, "lineno", None)))
        elif step.opname in ("LOAD_ATTR", "LOAD_METHOD") and found and isinstance(found[-1][1], ModuleType):
            name, module, line = found[-1]
            found[-1] = f"{name}.{step.argval}", getattr(module, step.argval, module), line
        elif isinstance(step.argval, CodeType):
            found += _outer_values(function, step.argval)
    return found


def _why_refused(value: Any) -> str:
    if value is _UNDEFINED:
        return "is not defined"
    if value is print:
        return f"does not work in a compiled hook; {_PLAIN_PYTHON}"
    if isinstance(value, dict | list | set):
        return f"is a {type(value).__name__}, but compiled hooks read only numbers, tuples and arrays; {_PLAIN_PYTHON}"
    if type(getattr(value, "__self__", None)).__name__ in ("Random", "RandomState"):
        return "would give other results in each run; add the argument seed, and call uniform(seed, 0)"
    return ""


def _source(function: FunctionType) -> str:
    """Return a function's source, or "". It is kept on the function, so that worker processes have it too."""
    if "_source" not in vars(function):
        vars(function)["_source"] = ""
        with suppress(OSError, SyntaxError):
            vars(function)["_source"] = inspect.getsource(function.__code__)
    return str(vars(function)["_source"])


def with_checks(function: FunctionType) -> FunctionType:
    """Return a function that also raises, with the line, in an endless loop or at an index that is out of range.

    It is the function itself if the source is missing, or is no longer that of its code.
    """
    code, source = function.__code__, _source(function)
    indented = source if source[:1].isspace() else "".join(f" {line}" for line in source.splitlines(keepends=True))
    try:
        tree = ast.parse(f"def enclosing({', '.join(code.co_freevars)}):\n{indented}")
    except SyntaxError:
        return function
    definition = tree.body[0].body[0]  # type: ignore[attr-defined]
    ast.increment_lineno(definition, code.co_firstlineno - 2)
    if not isinstance(definition, ast.FunctionDef) or not _has_same_meaning(_compile_inner(tree, code), code):
        return function
    checker = _Checker(code)
    checker.generic_visit(definition)
    definition.body[:0] = _statements("_iterations = 0", definition)
    variables = function.__globals__ | checker.helpers
    return FunctionType(_compile_inner(tree, code), variables, None, function.__defaults__, function.__closure__)


def _compile_inner(tree: ast.Module, like: CodeType) -> CodeType:
    code = compile(ast.fix_missing_locations(tree), like.co_filename, "exec")
    for _ in ("enclosing", "inner"):
        code = [value for value in code.co_consts if isinstance(value, CodeType)][-1]
    return code


def _has_same_meaning(one: CodeType, other: CodeType) -> bool:
    """Compare bytecode, except for how calls are prepared, which depends on the imports of the whole file."""

    def operations(code: CodeType) -> Iterator[tuple[str, Any]]:
        for step in get_instructions(code):
            if step.opname not in ("PUSH_NULL", "EXTENDED_ARG"):
                yield step.opname.replace("METHOD", "ATTR"), None if step.argrepr.startswith("to ") else step.argval

    return one.co_freevars == other.co_freevars and list(operations(one)) == list(operations(other))


def _statements(text: str, at: ast.AST) -> list[ast.stmt]:
    tree = ast.parse(text)
    for node in ast.walk(tree):
        ast.copy_location(node, at)
    return tree.body


class _Checker(ast.NodeTransformer):
    """Adds the checks to a function's syntax tree. Compiled code can only raise constant messages."""

    def __init__(self, code: CodeType) -> None:
        self._file = Path(code.co_filename).name
        self._arrays = set(code.co_varnames[: code.co_argcount]).intersection(_ARRAY_ARGUMENTS)
        self.helpers: dict[str, Any] = {}

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        return node

    def visit_While(self, node: ast.While) -> ast.AST:
        self.generic_visit(node)
        message = f"{self._file}:{node.lineno}: the loop has not ended after {MAX_ITERATIONS:,} iterations"
        check = f"_iterations += 1\nif _iterations > {MAX_ITERATIONS}: raise RuntimeError({message!r})"
        node.body[:0] = _statements(check, node)
        return node

    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        message = f"{self._file}:{node.lineno}: the index of {ast.unparse(node)} is out of range"
        self.generic_visit(node)
        array = node.value.value if isinstance(node.value, ast.Attribute) else node.value
        is_field = isinstance(node.slice, ast.Constant) and isinstance(node.slice.value, str)
        if getattr(array, "id", "") in self._arrays and not (is_field or isinstance(node.slice, ast.Slice | ast.Tuple)):

            def checked(items, index):
                if not -len(items) <= index < len(items):
                    raise IndexError(message)
                return index

            self.helpers[name := f"_checked_{len(self.helpers)}"] = checked
            node.slice = ast.Call(ast.Name(name, ast.Load()), [deepcopy(node.value), node.slice], [])
        return node
