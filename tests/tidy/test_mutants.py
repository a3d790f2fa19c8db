"""Every mutant still applies to the source. `make verify` checks that the tests catch each of them."""

import builtins
import dis
import inspect
from collections.abc import Iterator
from functools import cache, reduce
from importlib import import_module
from textwrap import dedent
from types import CodeType, ModuleType

from tests.tidy.sources import module_name, python_files
from tests.validation.reference.kernel_mutants import Mutant


def mutants_in(value: object) -> Iterator[Mutant]:
    if isinstance(value, Mutant):
        yield value
    elif isinstance(value, dict | tuple | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from mutants_in(item)


@cache
def sources() -> dict[Mutant, str]:
    """Return the source of the function that each mutant changes."""
    modules = [
        import_module(module_name(path)) for path in python_files("tests") if "Mutant(" in path.read_text("utf-8")
    ]
    mutants = mutants_in([value for module in modules for name, value in vars(module).items() if name.isupper()])
    return {
        m: dedent(inspect.getsource(reduce(getattr, m.function.split("."), import_module(m.module)))) for m in mutants
    }


def undefined_names(code: CodeType, module: ModuleType) -> Iterator[str]:
    for instruction in dis.get_instructions(code):
        name = instruction.argval
        if instruction.opname == "LOAD_GLOBAL" and name not in vars(module) and not hasattr(builtins, name):
            yield name
        elif isinstance(name, CodeType):
            yield from undefined_names(name, module)


def test_each_mutant_matches_the_source() -> None:
    assert len(sources()) > 100
    stale = [f"{m.module} {m.function}: {m.right}" for m, source in sources().items() if m.right not in source]
    assert not stale, "\n".join(stale)


def test_no_mutant_uses_an_undefined_name() -> None:
    """Such a mutant would be caught for the wrong reason."""
    undefined = [
        f"{mutant.module} {mutant.function}: {name}"
        for mutant, source in sources().items()
        for name in undefined_names(
            compile(source.replace(mutant.right, mutant.wrong), "<mutant>", "exec"), import_module(mutant.module)
        )
    ]
    assert not undefined, "\n".join(undefined)


def test_each_mutant_uses_the_current_name_of_its_function() -> None:
    """An earlier name is still found, but the mutant cannot be planted under it."""
    stale = [m for m, source in sources().items() if f"def {m.function.rpartition('.')[2]}(" not in source]
    assert not stale, "\n".join(f"{m.module} {m.function}: {sources()[m].partition('def ')[2][:50]}" for m in stale)
