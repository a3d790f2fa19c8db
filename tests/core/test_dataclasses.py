"""Dataclasses with deferred methods behave like those of the standard library."""

import copy
import dataclasses
import inspect
from typing import ClassVar

import pytest

from sim.core._dataclasses import dataclass


def behaviour(decorator, options: dict) -> list:
    seen = []

    @decorator(frozen=True, **options)
    class Base:
        limit: ClassVar[int] = 3
        name: str
        scale: dataclasses.InitVar[int] = 1
        notes: list = dataclasses.field(default_factory=list, compare=False, repr=False)
        fixed: int = dataclasses.field(default=7, init=False)

        def __post_init__(self, scale: int) -> None:
            seen.append(scale)

    class Undecorated(Base):
        pass

    @decorator(frozen=True, **options)
    class Child(Base):
        size: int = 2

    @decorator(frozen=True, **options)
    class OwnText(Base):
        def __repr__(self) -> str:
            return "own"

    @dataclasses.dataclass(frozen=True, **options)
    class FromPlugin(Child):
        extra: float = 0.5

    for kind in (Undecorated, FromPlugin, Child, OwnText, Base):
        seen += [str(inspect.signature(kind)), repr(kind.__dataclass_params__), kind.__match_args__]
        value = kind(name="a", scale=4)
        seen += [repr(value), hash(value), dataclasses.asdict(value), repr(dataclasses.replace(value, name="b"))]
        seen += [value == other for other in (kind(name="a", notes=[1]), kind(name="b"), Base(name="a"))]
        assert copy.deepcopy(value) == value
        with pytest.raises(dataclasses.FrozenInstanceError):
            value.name = "b"
        with pytest.raises(TypeError, match=r"(Base|Child|OwnText|FromPlugin).__init__\(\) missing 1 required"):
            kind()
    return seen


@pytest.mark.parametrize("options", [{}, {"slots": True}, {"kw_only": True}, {"order": True}])
def test_it_behaves_like_the_standard_decorator(options: dict) -> None:
    assert behaviour(dataclass, options) == behaviour(dataclasses.dataclass, options)


def test_only_the_methods_in_use_are_generated() -> None:
    @dataclass(frozen=True)
    class Point:
        x: int

    Point(1)
    assert inspect.isfunction(vars(Point)["__init__"]) and not inspect.isfunction(vars(Point)["__repr__"])
