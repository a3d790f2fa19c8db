"""`by` runs a step with one of the request's named keys, and `table` names the data that it uses in a store.

Such a step runs in a branch of its own that starts with `UseKey`, so the handler keeps its key.
"""

from dataclasses import dataclass
from typing import Any

from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.requests import named_key
from sim.model.forms.fields import declare_optional
from sim.model.steps import hooked
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import Step


def by_field() -> Any:
    """Declare the key `by` of a step."""
    return declare_optional("which of the request's named `keys` it uses", "product", left_out="the handler's key")


def table_field() -> Any:
    """Declare the key `table` of a step."""
    return declare_optional("the table of the store; each has its own keys", "menus", left_out="the unnamed table")


class UseKeyHook(hooked.HookedStep):
    """The compiled part. The instruction's `salt` is the hash of the key's name."""

    name = "use_key"
    hooks = {"enter": Hook(float, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        S.task[row].key = named_key(S, row, S.step[S.task[row].pc].salt)
        return 0.0


register_hook_plugin(UseKeyHook, hooked.STEPS)  # type: ignore[misc]


@dataclass(frozen=True, slots=True)
class UseKey(Step):
    name: str

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit(hooked.CODE, self.name, hook=compiled_hook_addresses(UseKeyHook)["enter"])


KINDS[UseKey] = UseKey
