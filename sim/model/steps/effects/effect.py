"""`effect` and `undo`: record a business effect of the request, such as a charge, and reverse it."""

from dataclasses import dataclass

from sim.kernel.state.effect_tables import RECORD_EFFECT, RECORD_UNDO
from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import Flag, Identifier, declare_optional, require
from sim.model.reasons import Reason, Reasons
from sim.model.steps.effects.base import EffectStep, emit
from sim.model.steps.program import StepProgramBuilder


@dataclass(frozen=True)
class Effect(EffectStep):
    """A step that takes no time, and leaves the random draws of the other steps as they are."""

    name: str

    shares_draw = True

    def _own_reasons(self) -> Reasons:
        return (Reason("barrier", self.name),)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit(program, RECORD_EFFECT, program.names.effects.number(self.name))


@dataclass(frozen=True)
class Undo(EffectStep):
    name: str
    has_barrier: bool

    shares_draw = True

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit(program, RECORD_UNDO, program.names.effects.number(self.name, self.has_barrier), self.has_barrier)


class EffectForm(StepForm):
    kind = "effect"

    effect: Identifier = require("records a business effect; in a transaction, once that commits", "charge")

    def resolve(self, scope: StepScope) -> Effect:
        return Effect(self.effect)


class UndoForm(StepForm):
    kind = "undo"

    undo: Identifier = require("reverses this effect of the request, if it has happened", "charge")
    barrier: Flag = declare_optional("whether an attempt that arrives after the undo fails", "true", False)

    def resolve(self, scope: StepScope) -> Undo:
        return Undo(self.undo, self.barrier)
