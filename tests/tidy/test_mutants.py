"""Planted mistakes still have their place in the code. Whether each is noticed, `make verify` finds out."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from functools import reduce
from importlib import import_module
from textwrap import dedent

from tests.tidy.sources import module_name, python_files
from tests.validation.reference.kernel_mutants import Mutant


def mutants_in(value: object) -> Iterator[Mutant]:
    if isinstance(value, Mutant):
        yield value
    elif isinstance(value, dict | tuple | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from mutants_in(item)


def test_each_replaces_something() -> None:
    modules = [import_module(module_name(path)) for path in python_files("tests") if "Mutant(" in path.read_text()]
    mutants = list(mutants_in([value for of in modules for name, value in vars(of).items() if name.isupper()]))
    functions = {of: reduce(getattr, of.function.split("."), import_module(of.module)) for of in mutants}
    assert len(functions) > 100
    assert [of for of, function in functions.items() if of.right not in dedent(inspect.getsource(function))] == []
