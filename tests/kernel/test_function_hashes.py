"""Which edits of a small module change the hash of its unit."""

from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from sim.core.compiled import code_summaries
from sim.core.compiled.jit import CompilationUnit, declared, i8
from sim.core.compiled.unit_hash import UnitHasher

SOURCE = '''
"""A module."""
import enum, math, types, typing
import numpy as np
from sim.core.compiled.addresses import make_record_accessor
from sim.core.compiled.jit import f8, i8, kernel

class Color(enum.IntEnum):
    RED = 1

class Pair(typing.NamedTuple):
    low: int
    high: int

LIMIT, ZERO, UNUSED = 10, 0.0, 1
TABLE = np.array([1, 2])
PAIR = Pair(3, 4)
INNER = np.dtype([("count", "i8"), ("small", "i1"), ("items", "f8", 4)])
record_at = make_record_accessor(np.dtype([("inner", INNER, 2)]))
settings = types.ModuleType("sim.settings")
settings.SIZE, settings.OTHER = 7, 8
rounded = math.floor

def make_adder(step):
    def add(number):
        return number + step
    return add

add = make_adder(5)

@kernel(i8, i8)
def factorial(number):
    return 1 if number < 2 else number * factorial(number - 1)

def helper(number, scale=6):
    """Return a number."""
    squares = sum([item * LIMIT for item in range(number)])
    return squares * scale + rounded(ZERO) + TABLE[0] + PAIR.low + Color.RED + settings.SIZE

def entry(number):
    return helper(add(number)) + factorial(number) + record_at(number).inner[0].count
'''
CHANGING = {
    "constant in a comprehension": ("= 10,", "= 11,"),
    "type of a constant": ("= 10,", "= 10.0,"),
    "sign of zero": ("0.0, 1", "-0.0, 1"),
    "literal": ("number < 2", "number < 3"),
    "operator": ("squares * scale", "squares + scale"),
    "default": ("scale=6", "scale=7"),
    "order of parameters": ("(number, scale=6)", "(scale, number=6)"),
    "enclosed value": ("make_adder(5)", "make_adder(6)"),
    "enum": ("RED = 1", "RED = 2"),
    "array item": ("[1, 2]", "[1, 3]"),
    "array type": ("[1, 2]", "[1, 2], 'u8'"),
    "tuple item": ("Pair(3, 4)", "Pair(4, 4)"),
    "order of a tuple's fields": ("low: int\n    high: int", "high: int\n    low: int"),
    "nested field's type": ('"count", "i8"', '"count", "u8"'),
    "nested field's name": ('"items"', '"values"'),
    "nested field's length": ('"f8", 4', '"f8", 5'),
    "alignment": ('"f8", 4)]', '"f8", 4)], align=True'),
    "attribute of a module": ("= 7, 8", "= 9, 8"),
    "library function": ("math.floor", "math.ceil"),
    "shadowed builtin": ("rounded =", "sum = max\nrounded ="),
    "signature": ("@kernel(i8, i8)", "@kernel(f8, i8)"),
    "declaration": ("def helper", "@kernel()\ndef helper"),
}
NEUTRAL = {
    "comment": ("def helper", "# A comment.\n\n\ndef helper"),
    "docstring": ("Return a number.", "Return another number."),
    "no docstring": ('    """Return a number."""\n', ""),
    "layout": ("helper(add(number))", "helper(\n        (add(number)),\n    )"),
    "annotation": ("entry(number)", "entry(number: int) -> int"),
    "unused constant": ("0.0, 1", "0.0, 2"),
    "unused attribute of a module": ("= 7, 8", "= 7, 9"),
    "spelling of a value": ("= 10,", "= 2 * 5,"),
    "Python code": ("def entry", "def describe():\n    return {LIMIT: 'ten'}\n\ndef entry"),
}
Loader = Callable[..., dict[str, Any]]


@pytest.fixture
def load(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Loader:
    """A function that runs a source as a new module of dsim, and returns its variables. `on_disk` replaces its file."""
    monkeypatch.setattr(code_summaries, "_cache_folder", lambda: tmp_path / "summaries")
    numbers = count()

    def run(source: str, on_disk: str | None = None) -> dict[str, Any]:
        name = f"module_{next(numbers)}"
        (path := tmp_path / f"{name}.py").write_text(source if on_disk is None else on_disk)
        variables: dict[str, Any] = {"__name__": f"sim.{name}"}
        exec(compile(source, path, "exec", dont_inherit=True), variables)
        return variables

    return run


def unit_hash(variables: dict[str, Any]) -> str:
    unit = CompilationUnit("small")
    unit.entry(i8, i8)(variables["entry"])
    found = unit.hash(UnitHasher())
    del declared[variables["entry"]]
    return found


def edited(old: str, new: str) -> str:
    assert SOURCE.count(old) == 1
    return SOURCE.replace(old, new)


@pytest.mark.parametrize("edit", [*CHANGING, *NEUTRAL])
def test_the_hash_changes_only_with_compiled_code(edit: str, load: Loader) -> None:
    is_same = unit_hash(load(edited(*(CHANGING | NEUTRAL)[edit]))) == unit_hash(load(SOURCE))
    assert is_same == (edit in NEUTRAL)


def test_a_file_that_was_edited_after_its_import_does_not_lend_its_hash_to_the_old_code(load: Loader) -> None:
    newer = edited(*CHANGING["literal"])
    assert unit_hash(load(SOURCE, on_disk=newer)) != unit_hash(load(newer))


@pytest.mark.parametrize("on_disk", ["", "not Python!"])
def test_code_without_its_source_is_hashed_by_its_bytecode(on_disk: str, load: Loader) -> None:
    first, again, other = (unit_hash(load(text, on_disk)) for text in (SOURCE, SOURCE, edited(*CHANGING["literal"])))
    assert first == again != other


def test_a_value_of_an_unknown_kind_never_gives_the_same_hash(load: Loader) -> None:
    variables = load(edited("Pair(3, 4)", "types.SimpleNamespace(low=3)"))
    assert unit_hash(variables) != unit_hash(variables)


def test_a_source_is_parsed_once(load: Loader, monkeypatch: pytest.MonkeyPatch) -> None:
    first = unit_hash(load(SOURCE))
    monkeypatch.delattr(code_summaries, "_summaries_in_text")
    assert unit_hash(load(SOURCE)) == first


def test_units_that_share_a_function_hash_its_bytecode_once(load: Loader, monkeypatch: pytest.MonkeyPatch) -> None:
    variables = load(SOURCE)
    first = unit_hash(variables)
    monkeypatch.delattr(code_summaries, "_bytecode_hash")
    assert unit_hash(variables) == first
