"""The step that runs one endpoint of a `sim.Process`, and the registry of such classes."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sim.model import PluginChoice
from sim.model.forms import StepForm, inside
from sim.model.forms.fields import Identifier, require
from sim.model.steps import behaviour
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.call import Call
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import DemandCollector, Step, walk_steps

PROCESSES: dict[str, Any] = {}
"""The adapter of each class (`sim.systems.python.process`), by its name in scenarios."""
BACKGROUND = "on_start"
"""The endpoint to which the calls of `on_start` and its tasks are attributed. A request to it does nothing."""
OWN_ENDPOINT = "self"


@dataclass(frozen=True, slots=True)
class StatementCall(Call):
    """A call that holds or uses the connection of a transaction that the code has begun."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunProcess(Behaviour):
    """Its `function` is empty, and its `calls` are all that the code could make."""

    process: PluginChoice
    endpoint: str
    cpu_scale: float = 1.0
    wait_scale: float = 0.0
    """The wait that follows each second of `self.cpu`."""
    message_cpu_s: float | None = None
    tick_s: float = 0.0
    """The timer tick that the default scheduler gets once a burst outlasts a time slice, as for such a step."""
    declared: tuple[str, ...] = ()
    """Its own service, and those under its `calls`."""
    effects: tuple[Any, ...] = ()
    """An `Effect` and then an `Undo` for each effect that the code could have."""

    def nested_steps(self) -> tuple[Sequence[Step], ...]:
        return tuple((step,) for step in self.effects)

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        to.add_caveat(f"the work and the calls of the process {self.process.name} are not known and not counted")


class CoroutineForm(StepForm):
    kind = "coroutine"

    coroutine: Identifier = require(
        "runs this coroutine of the service's `process`; `self`: the endpoint's own", "self"
    )

    def resolve(self, scope: Any) -> Any:
        with inside("coroutine"):
            return scope.processes.coroutine(self.coroutine)


def coroutines_in(written: Any) -> set[str]:
    """Return the values of the `coroutine` steps in a part of a scenario file."""
    if isinstance(written, Mapping):
        name = written.get(CoroutineForm.kind)
        return {name} if isinstance(name, str) else coroutines_in(list(written.values()))
    return {name for item in written for name in coroutines_in(item)} if isinstance(written, list) else set()


def declared_calls_in(steps: Iterable[Step]) -> Iterator[Call]:
    """Yield the calls of some steps, without those that a process could make but has not declared."""
    for step in walk_steps(steps):
        yield from (
            one for one in step.calls_made() if not isinstance(step, RunProcess) or one.service in step.declared
        )


def lower(step: RunProcess, program: StepProgramBuilder, path: str, level: int) -> None:
    """Compile the step as a `behaviour`, whose operations are its calls and then its effects."""
    row = program.emit(behaviour.CODE, path)

    def operations() -> None:
        # The draws of a call follow from the callee's name, so that other endpoints do not shift them. Only the methods
        # of peers are numbered, because saved counterexamples depend on those draws.
        methods = {(step.declared[0], name) for name in PROCESSES[step.process.name].endpoints}
        peers = [call.callee for call in step.calls if call.callee in methods]
        labels = {callee: str(number) for number, callee in enumerate(peers)}
        entries = [
            program.emit_terminated_sequence([call], f"{path}/behaviour/{labels.get(call.callee, call.callee)}", 0)
            for call in step.calls
        ]
        entries += [program.emit_terminated_sequence(steps, path, 0) for steps in step.nested_steps()]
        program.rows[row]["a"] = program.names.behaviour(step, entries)

    program.defer(operations)
