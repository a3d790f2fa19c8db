"""A unit's hash changes with everything that is compiled into it, and with nothing else.

What a unit contains is taken from the compiler's own traversal of functions, which shares no code with the hash.
"""

import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path
from types import FunctionType, ModuleType
from unittest.mock import patch

import numpy as np
import pytest

from sim.core.compiled import addresses, code_summaries, compiler, draws, hints, jit, unit_hash
from sim.core.compiled.declarations import declared
from sim.core.compiled.unit_hash import UnitHasher
from sim.kernel.resources import processors
from sim.kernel.state import hooks, tables
from sim.model.balancing import POLICIES, Policy, round_robin
from sim.model.filters.retry import RetryFilter
from sim.systems.compiled_units import built_in_units, unit_hashes
from sim.systems.stores.sqs import tables as sqs_tables
from tests.tidy.sources import modules

units = cache(built_in_units)


@cache
def original_hashes() -> dict[str, str]:
    return unit_hashes(units())


def is_intrinsic(function: FunctionType) -> bool:
    return function in compiler.INTRINSICS or bool(vars(function).keys() & {"record_kind", "kinds", "item_kind"})


@cache
def callees(function: FunctionType) -> list[FunctionType]:
    """Return the functions that the compiler prepares along with one function, without compiling them."""
    found: list[FunctionType] = []
    if not is_intrinsic(function):
        with patch.object(compiler, "compiled_version", found.append):
            compiler._with_compiled_globals(function)
    return found


@cache
def compiled_functions(unit: str) -> set[FunctionType]:
    found, pending = set(), [function for function, _ in units()[unit]._entries_by_symbol().values()]
    while pending:
        if (function := pending.pop()) not in found:
            found.add(function)
            pending += callees(function)
    return found


def units_with(is_affected: Callable[[FunctionType], bool]) -> set[str]:
    return {name for name in units() if any(map(is_affected, compiled_functions(name)))}


def changed_units() -> set[str]:
    return {name for name, current in unit_hashes(units()).items() if current != original_hashes()[name]}


@pytest.fixture(autouse=True)
def hash_before_changes() -> None:
    original_hashes()


# All built-in units -------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_the_hash_reaches_the_functions_that_the_compiler_does() -> None:
    for name, unit in units().items():
        unit.hash(hasher := UnitHasher())
        assert hasher.is_complete, f"{name} reads a value that cannot be hashed"
        assert hasher.functions.keys() == compiled_functions(name), name


def test_only_intrinsics_are_hashed_without_their_code() -> None:
    functions = set().union(*map(compiled_functions, units()))
    assert [one for one in functions if is_intrinsic(one) != (one.__module__ == addresses.__name__)] == []


@pytest.mark.skipif(jit.INTERPRETED, reason="nothing is compiled")
def test_a_real_compilation_visits_the_same_functions(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(compiler, "_compiled_versions", dict(compiler.INTRINSICS))
    unit = units()["policy-weighted_round_robin-WeightedRoundRobin"]
    unit.hash(hasher := UnitHasher())
    unit.compile(hasher)
    assert {*compiler._compiled_versions, *unit._entries} == {*hasher.functions, *compiler.INTRINSICS}


def values_read_by(function: FunctionType) -> Iterator[tuple[object, str]]:
    """Yield each module variable and enclosed variable that the compiler reads, as an owner and a key or attribute."""
    for name, attributes in compiler._globals_of(function.__code__).items():
        value = function.__globals__.get(name)
        if not isinstance(value, ModuleType):
            yield function.__globals__, name
        elif value.__name__.startswith("sim."):
            yield from ((vars(value), attribute) for attribute in attributes)
    yield from ((cell, "cell_contents") for cell in function.__closure__ or ())


def test_every_value_that_any_function_reads_is_in_its_hash() -> None:
    hasher, checked = UnitHasher(), 0
    for unit in units().values():
        unit.hash(hasher)
    for function, original in list(hasher.functions.items()):
        for owner, name in values_read_by(function) if not is_intrinsic(function) else ():
            del hasher.functions[function]
            with pytest.MonkeyPatch.context() as changes:
                (changes.setitem if isinstance(owner, dict) else changes.setattr)(owner, name, "another value")
                assert hasher._function_hash(function) != original, f"{function.__qualname__} ignores {name}"
            hasher.functions[function] = original
            checked += 1
    assert checked > len(hasher.functions)


def test_a_constant_changes_the_units_that_read_it(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = units_with(
        lambda function: function.__globals__ is vars(draws) and "GOLDEN" in function.__code__.co_names
    )
    monkeypatch.setattr(draws, "GOLDEN", draws.GOLDEN + np.uint64(2))
    assert {"kernel"} < changed_units() == expected < units().keys()


def test_a_called_function_changes_the_units_that_reach_it(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = units_with(lambda function: function is draws.word)
    monkeypatch.setattr(draws.word, "__code__", draws.derive.__code__)
    assert {"kernel"} < changed_units() == expected < units().keys()


def test_a_signature_changes_the_units_that_reach_its_function(monkeypatch: pytest.MonkeyPatch) -> None:
    function = processors.start_burst
    monkeypatch.setitem(declared, function, replace(declared[function], inline=not declared[function].inline))
    assert {"kernel"} <= changed_units() == units_with(lambda other: other is function) < units().keys()


def test_a_default_argument_changes_only_its_unit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RetryFilter.next_attempt, "__defaults__", (12345,))
    assert changed_units() == {"filter-retry-RetryFilter"}


def test_a_field_of_a_store_changes_only_that_store(monkeypatch: pytest.MonkeyPatch) -> None:
    kind = sqs_tables.SQS
    monkeypatch.setattr(sqs_tables, "SQS", np.dtype([*((name, kind[name]) for name in kind.names), ("more", "i8")]))
    for module in [module for name, module in sys.modules.items() if name.startswith("sim.systems.stores.sqs.")]:
        if vars(module).get("SQS") is kind:
            monkeypatch.setattr(module, "SQS", sqs_tables.SQS)
    assert changed_units() == {"sqs"}


def test_the_state_changes_every_unit_that_uses_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hooks.state_at, "record_kind", tables.ANNEX)
    assert changed_units() == units().keys() - {"memory"}


@pytest.mark.parametrize("hint", ["disjoint_types", "usual_values"])
def test_a_hint_changes_the_units_with_its_type(hint: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hints, hint, getattr(hints, hint)[:1])
    assert changed_units() == units().keys() - {"memory"}


def test_an_inlining_hint_changes_the_units_with_its_caller(monkeypatch: pytest.MonkeyPatch) -> None:
    caller = next(iter(hints.inlined_calls))
    monkeypatch.delitem(hints.inlined_calls, caller)
    assert {"kernel"} <= changed_units() == units_with(lambda function: function.__qualname__ == caller)


@pytest.fixture
def edit_on_disk(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[ModuleType, bytes, bytes], None]]:
    """A function that makes a module's source seem to have more lines before and after it."""
    edited: dict[Path, bytes] = {}
    read_bytes = Path.read_bytes

    def forget_sources() -> None:
        code_summaries._summaries_in_file.cache_clear()
        unit_hash.generator_hash.cache_clear()

    def edit(module: ModuleType, before: bytes, after: bytes) -> None:
        path = Path(str(module.__file__))
        edited[path] = before + read_bytes(path) + after
        forget_sources()

    monkeypatch.setattr(Path, "read_bytes", lambda path: edited.get(path) or read_bytes(path))
    yield edit
    forget_sources()


def test_comments_and_python_code_beside_compiled_code_change_nothing(edit_on_disk: Callable[..., None]) -> None:
    for module in (draws, round_robin):
        edit_on_disk(module, b"# A comment.\n\n", b"\nUNUSED = 1\n\ndef plain_python():\n    return {}\n")
    edit_on_disk(compiler, b"# A comment.\n\n", b"")
    assert changed_units() == set()


def test_the_code_generator_changes_all_units(edit_on_disk: Callable[..., None]) -> None:
    edit_on_disk(compiler, b"", b"\nINTRINSICS.clear()\n")
    assert changed_units() == units().keys()


def test_every_module_that_generates_code_is_hashed() -> None:
    users = {path for path in modules().values() if uses_compiler(path.read_text("utf-8"))}
    hashed = {unit_hash.FOLDER / name for name in (*unit_hash.GENERATOR_FILES, "wasm.py")}
    loading_or_counting = {Path(jit.__file__), unit_hash.FOLDER / "progress.py"}
    never_stored = unit_hash.FOLDER.parent / "address_space" / "fault_handler.py"  # it is part of no unit
    assert users - hashed == {*loading_or_counting, never_stored}


def uses_compiler(source: str) -> bool:
    return any(f"{word} {package}" in source for word in ("import", "from") for package in ("numba", "llvmlite"))


def test_a_new_policy_changes_no_other_unit(monkeypatch: pytest.MonkeyPatch) -> None:
    class First(Policy):
        __module__ = round_robin.__name__
        name = "first"
        pick = staticmethod(lambda view: view[0])

    monkeypatch.setitem(POLICIES, First.name, First)
    added = unit_hashes(built_in_units()).items() ^ original_hashes().items()
    assert [name for name, _ in added] == ["policy-first-First"]


def test_the_kernel_contains_no_policy_and_no_store() -> None:
    others = ("sim.model.balancing", "sim.model.filters", "sim.model.limits", "sim.systems")
    assert [function for function in compiled_functions("kernel") if function.__module__.startswith(others)] == []


def test_every_unit_in_the_package_is_listed() -> None:
    texts = [path.read_text("utf-8") for path in modules().values()]
    names = {text.partition('CompilationUnit("')[2].partition('"')[0] for text in texts} - {""}
    assert {"kernel", "sqs"} < names <= units().keys()


def test_the_kernel_names_the_modules_of_its_entry_points() -> None:
    defining = {name for name, path in modules().items() if "@KERNEL.entry(" in path.read_text("utf-8")}
    assert defining == set(jit._KERNEL_MODULES)


@pytest.mark.slow
def test_the_hash_of_the_kernel_does_not_depend_on_imports() -> None:
    program = "from sim.core.compiled import jit; print(jit.KERNEL.hash(jit.UnitHasher()))"
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=jit.PACKAGE.parent, text=True)
    assert printed.strip() == original_hashes()["kernel"]
