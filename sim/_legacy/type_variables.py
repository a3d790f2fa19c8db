"""The type variables that earlier releases defined in their modules. Generics now have type parameters."""

from collections.abc import Hashable
from typing import ParamSpec, TypeVar

from sim.kernel.rpc.hooked import HookPlugin
from sim.model.steps.step import Step
from sim.systems.stores.store import Store

Job = TypeVar("Job")
K = TypeVar("K", bound=Hashable)
Kind = TypeVar("Kind", bound=type[HookPlugin])
Number = TypeVar("Number", int, float)
P = ParamSpec("P")
R = TypeVar("R")
Result = TypeVar("Result")
Role = TypeVar("Role", bound=Store)
StepT = TypeVar("StepT", bound=Step)
StepType = TypeVar("StepType")
T = TypeVar("T")
Value = TypeVar("Value")
