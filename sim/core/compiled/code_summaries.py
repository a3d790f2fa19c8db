"""Summarize the code of a function: a hash that ignores comments, docstrings and layout, and the names that it reads.

The hash is that of the syntax tree, because bytecode differs between versions of Python. The compiler reads the loaded
bytecode, however, so a source counts only if it compiles to that bytecode. Parsing is slow, so the summaries of each
file are kept in the user's cache.
"""

import ast
import json
import sys
from collections.abc import Callable, Iterator
from dis import get_instructions
from functools import cache
from hashlib import sha256
from pathlib import Path
from types import CodeType, FunctionType
from typing import NamedTuple
from weakref import WeakKeyDictionary

from sim.core.cache import evict_files, read_cached, writable_root, write_cached

CACHE_BYTES = 8 << 20
"""The size up to which summaries are kept. Those of all built-in units take about a twentieth of it."""
GENERATED_SOURCE = "_generated_source"
"""The attribute in which a function that was made by `exec` holds its source."""
_IGNORED_FIELDS = frozenset({"annotation", "returns", "type_comment", "type_ignores", "ctx", "kind", "is_lazy"})
"""Fields of syntax nodes that do not affect compiled code, or that follow from the node's position."""


class CodeSummary(NamedTuple):
    """What a function's code consists of, without the values that it refers to."""

    digest: str
    names: list[str]
    """The global and enclosed names that it reads, sorted, each with the attributes read from it, as in `np.int64`."""


def summarize(function: FunctionType) -> CodeSummary:
    """Return the summary of one of dsim's functions. It is the same in all versions of Python, unless the source is
    missing or was edited after the import."""
    code = function.__code__
    generated = vars(function).get(GENERATED_SOURCE)
    summaries = _summaries_in_text(generated.encode()) if generated else _summaries_in_file(code.co_filename)
    return summaries.get(_loaded_bytecode_hash(function)) or summarize_bytecode(code)


def summarize_bytecode(code: CodeType) -> CodeSummary:
    """Return a summary that needs no source, and differs between versions of Python."""
    return CodeSummary(_bytecode_hash(code), sorted(set(_outer_names(code, code.co_freevars))))


def module_hash(path: Path) -> str:
    """Return a hash of all code in a file that ignores comments, docstrings, annotations and layout."""
    source = path.read_bytes()
    return _cached_text("module", source, lambda: text_hash(_syntax_text(ast.parse(source))))


def text_hash(text: str) -> str:
    return sha256(text.encode(errors="backslashreplace")).hexdigest()


# Sources ------------------------------------------------------------------------------------------------------------


@cache
def _summaries_in_file(filename: str) -> dict[str, CodeSummary]:
    try:
        source = Path(filename).read_bytes()
        text = _cached_text("functions", source, lambda: json.dumps(_summaries_in_text(source)))
    except OSError, SyntaxError:
        return {}
    return {bytecode: CodeSummary(*summary) for bytecode, summary in json.loads(text).items()}


def _summaries_in_text(source: bytes) -> dict[str, CodeSummary]:
    """Return the summary of each function that a source defines, by the hash of its bytecode."""
    tree = ast.parse(source)
    definitions = {(node.name, _first_line(node)): node for node in _definitions(tree)}
    summaries = {}
    for code in _nested_code(compile(source, "<summary>", "exec", dont_inherit=True)):
        if node := definitions.get((code.co_name, code.co_firstlineno)):
            # Decorators and defaults are left out, because their results are hashed as values.
            parameters = node.args.posonlyargs, node.args.args, node.args.vararg, node.args.kwonlyargs, node.args.kwarg
            bytecode, names = summarize_bytecode(code)
            summaries[bytecode] = CodeSummary(text_hash(_syntax_text([*parameters, node.body])), names)
    return summaries


def _definitions(parent: ast.AST) -> Iterator[ast.FunctionDef]:
    """Yield all definitions of functions. Skipping expressions makes this several times as fast as `ast.walk`."""
    for node in ast.iter_child_nodes(parent):
        if isinstance(node, ast.FunctionDef):
            yield node
        if not isinstance(node, ast.expr):
            yield from _definitions(node)


def _first_line(definition: ast.FunctionDef) -> int:
    """Return the line at which a function's bytecode starts: that of its first decorator, if it has one."""
    return definition.decorator_list[0].lineno if definition.decorator_list else definition.lineno


def _syntax_text(node: object) -> str:
    """Return a syntax tree as text. Unlike `ast.dump`, it omits the empty fields that newer versions of Python add."""
    if isinstance(node, list):
        return f"[{','.join([_syntax_text(item) for item in node if not _is_docstring(item)])}]"
    if isinstance(node, ast.JoinedStr):  # some versions of Python pad a format with empty strings
        return f"f{_syntax_text([part for part in node.values if getattr(part, 'value', None) != ''])}"
    if not isinstance(node, ast.AST):
        return ascii(node)
    fields = [
        f"{name}={_syntax_text(value)}"
        for name in node._fields
        if name not in _IGNORED_FIELDS and (value := getattr(node, name)) is not None and value != []
    ]
    return f"{type(node).__name__}({','.join(fields)})"


def _is_docstring(node: object) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)


# Bytecode -----------------------------------------------------------------------------------------------------------


def _nested_code(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _nested_code(constant)


def _loaded_bytecode_hash(function: FunctionType) -> str:
    """Return the hash of a function's current bytecode. It is remembered, because units share many functions."""
    code, digest = _bytecode_hashes.get(function, (None, ""))
    if code is not function.__code__:  # a reloader may have replaced it
        code, digest = _bytecode_hashes[function] = function.__code__, _bytecode_hash(function.__code__)
    return digest


_bytecode_hashes: WeakKeyDictionary[FunctionType, tuple[CodeType, str]] = WeakKeyDictionary()


def _bytecode_hash(code: CodeType) -> str:
    """Return a hash of a code object, without its file and line numbers."""
    parameters = code.co_argcount, code.co_posonlyargcount, code.co_kwonlyargcount, code.co_flags
    names = code.co_qualname, code.co_names, code.co_varnames, code.co_freevars, code.co_cellvars
    constants = [_constant_text(constant) for constant in code.co_consts]
    return text_hash(repr((code.co_code.hex(), code.co_exceptiontable, parameters, names, constants)))


def _constant_text(constant: object) -> str:
    if isinstance(constant, CodeType):
        return _bytecode_hash(constant)
    if isinstance(constant, frozenset):  # its order differs between processes
        return f"frozenset({sorted(map(repr, constant))})"
    return repr(constant)


def _outer_names(code: CodeType, enclosed: tuple[str, ...]) -> list[str]:
    """Return the global names and the `enclosed` variables that code reads, with their attributes."""
    names: list[str] = []
    follows_name = False
    for step in get_instructions(code):
        if step.opname == "LOAD_GLOBAL" or (step.opname == "LOAD_DEREF" and step.argval in enclosed):
            names.append(step.argval)
            follows_name = True
        elif follows_name and step.opname in ("LOAD_ATTR", "LOAD_METHOD"):
            names[-1] += f".{step.argval}"
        elif step.opname != "EXTENDED_ARG":
            follows_name = False
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            names += _outer_names(constant, enclosed)
    return names


# The cache ----------------------------------------------------------------------------------------------------------


def _cached_text(purpose: str, source: bytes, compute: Callable[[], str]) -> str:
    """Return what `compute` derives from a source, from the user's cache if it is there."""
    key = sha256(b"\0".join([purpose.encode(), _METHOD, source])).hexdigest()[:32]
    path = _cache_folder() / key
    if (cached := read_cached(path)) is not None:
        return cached.decode()
    _bound_cache(path.parent)
    text = compute()
    write_cached(path, text.encode())
    return text


def _cache_folder() -> Path:
    return writable_root() / "summaries"


@cache
def _bound_cache(folder: Path) -> None:
    """Evict old summaries. Once in a process is enough, since it adds only a few hundred small files."""
    evict_files(folder, CACHE_BYTES)


_METHOD = sha256(f"{sys.version} {sys.flags.optimize}".encode() + Path(__file__).read_bytes()).digest()
"""Identifies how summaries are made: by this file, from the bytecode of this Python."""
