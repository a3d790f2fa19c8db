"""The Python interface of each release from 6d931c04 to 0.8.0, down to keywords.

`interface.txt.xz` has one entry per line, `module [name[.member] [keyword…]]`; `xzgrep` searches it. To add a release:

    cd RELEASE && PYTHONPATH=. python …/tests/compatibility/interface.py

With `--exported`, as for 6d931c04, members and keywords are recorded only for the names in `exports.txt`.
"""

from __future__ import annotations

import ast
import inspect
import lzma
import sys
from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from types import FunctionType, SimpleNamespace
from typing import Any

RECORD = Path(__file__).with_name("interface.txt.xz")
RECEIVED = "(received)"
"""Stands for the internal module of a class whose objects users receive. Its members must stay, but it may move."""


@cache
def released_entries() -> list[str]:
    return lzma.decompress(RECORD.read_bytes()).decode().splitlines() if RECORD.exists() else []


def is_internal(module: str) -> bool:
    return "._" in module


def _received_classes() -> dict[str, type]:
    from tools.reference.api import ARGUMENTS

    return {
        name: getattr(import_module(module), name)
        for module, names in ARGUMENTS.items()
        for name in names
        if is_internal(module)
    }


@cache
def _namespace(module: str) -> object:
    return SimpleNamespace(**_received_classes()) if module == RECEIVED else import_module(module)


def missing_entries(entries: Iterable[str]) -> Iterator[str]:
    """Yield the entries that today's code lacks, in whole or in part. Raises: ImportError for a missing module."""
    for entry in entries:
        module, *rest = entry.split()
        value = _namespace(module)
        if rest and not _offers(value, *rest):
            yield entry


def _offers(module: object, path: str, *keywords: str) -> bool:
    name, _, member = path.partition(".")
    if not hasattr(module, name):
        return False
    value = getattr(module, name)
    if member:
        if member not in _members(value):
            return hasattr(value, member)
        value = _members(value)[member]
    return not keywords or set(keywords) <= set(_keywords(value))


@cache
def _members(kind: type) -> dict[str, FunctionType | None]:
    """Return the public members of a class, each with its function if it is a method."""
    found: dict[str, Any] = {}
    for base in reversed(kind.__mro__):
        if base.__module__.startswith("sim."):
            found |= {**dict.fromkeys(inspect.get_annotations(base)), **vars(base)}
    return {
        name: function if isinstance(function := getattr(value, "__func__", value), FunctionType) else None
        for name, value in found.items()
        if not name.startswith(("_", "model_"))
    }


@cache
def _keywords(function: Any) -> list[str]:
    try:
        parameters = inspect.signature(getattr(function, "py_func", function)).parameters.values()
    except TypeError, ValueError:
        return []
    named = (one.name for one in parameters if one.kind in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY))
    return [name for name in named if name not in ("self", "cls")]


def _defined_names(file: Path) -> Iterator[str]:
    for node in ast.parse(file.read_text("utf-8")).body:
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.TypeAlias):
            yield node.name.id
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            yield from (
                leaf.id for target in targets for leaf in getattr(target, "elts", [target]) if hasattr(leaf, "id")
            )


def _entries_of_checkout(only_exported: bool) -> Iterator[str]:
    files = {".".join(file.with_suffix("").parts).removesuffix(".__init__"): file for file in Path("sim").rglob("*.py")}
    exported = set(RECORD.with_name("exports.txt").read_text("utf-8").splitlines())
    for path, file in files.items():
        if is_internal(path):
            continue
        yield path
        module = import_module(path)
        listed = {line.split()[1] for line in exported if line.startswith(f"{path} ")}
        for name in {*_defined_names(file), *getattr(module, "__all__", ()), *listed}:
            if not name.startswith("_") and hasattr(module, name):
                yield from _entries_of_name(
                    f"{path} {name}", getattr(module, name), name in listed or not only_exported
                )


def _entries_of_name(entry: str, value: Any, in_detail: bool) -> Iterator[str]:
    value = getattr(value, "py_func", value)
    if not (in_detail and isinstance(value, type | FunctionType) and value.__module__.startswith("sim.")):
        yield entry
        return
    is_enum = hasattr(value, "__members__")  # its signature depends on the version of Python
    yield " ".join([entry, *(() if is_enum else _keywords(value))])
    if isinstance(value, type):
        yield from _entries_of_members(entry, value)


def _entries_of_members(entry: str, kind: type) -> Iterator[str]:
    for member, method in _members(kind).items():
        yield " ".join([f"{entry}.{member}", *_keywords(method)])


def _entries_of_received_classes() -> Iterator[str]:
    for name, kind in _received_classes().items():
        yield from _entries_of_members(f"{RECEIVED} {name}", kind)


if __name__ == "__main__":
    today = {*_entries_of_checkout("--exported" in sys.argv), *_entries_of_received_classes()}
    lines = sorted({*released_entries(), *today})
    RECORD.write_bytes(lzma.compress("\n".join(lines).encode()))
