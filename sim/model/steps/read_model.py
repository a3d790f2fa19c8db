"""`read_model`: marks where a derived copy of data, such as a search index, is outdated, updated and read.

`outdate` gives the request's key a new version. The version belongs to the request, so it reaches `update` through any
chain of calls, queues, outboxes and channels. An update never replaces a newer version. A read is stale while the read
model lacks the newest version of its key. The steps take no time.

In the tables of `sim.kernel.rpc.versions`, a key's `log_index` is the version that the read model has.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from sim.core.compiled.draws import name_hash
from sim.core.compiled.jit import i8, kernel, void
from sim.core.errors import InputProblem
from sim.kernel.messaging.completion import find_completion_tracker
from sim.kernel.metrics.flows import count_read
from sim.kernel.rpc import versions
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE, annex
from sim.kernel.state.version_tables import MISSED_OWN_WRITE, READS, STALE
from sim.model.forms import Form, StepForm, StepScope
from sim.model.forms.fields import Identifier, declare_optional, require
from sim.model.forms.schemas import exactly_one_key_rule
from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.keys import by_field
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import Step

ACTIONS = ("outdate", "update", "read")
OUTDATE, UPDATE, READ = range(3)


@dataclass(frozen=True, slots=True)
class ReadModel(Step):
    name: str
    action: str

    shares_draw = True

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.COMMIT, self.name)


class ReadModelActionForm(Form):
    shape = "a mapping such as {update: search}"
    rules = (exactly_one_key_rule(*ACTIONS),)

    outdate: Identifier | None = declare_optional("the read model whose source data has just changed", "search")
    update: Identifier | None = declare_optional("the read model that now has this request's change", "search")
    read: Identifier | None = declare_optional("the read model that is read", "search")
    by: Identifier | None = by_field()

    @property
    def actions(self) -> list[str]:
        return [action for action in ACTIONS if getattr(self, action) is not None]

    def problems(self) -> Iterator[InputProblem]:
        if len(self.actions) != 1:
            given = " and ".join(self.actions) or "no action"
            yield InputProblem((), f"got {given}; must have one of outdate, update or read; write one step for each")


class ReadModelForm(StepForm):
    kind = "read_model"

    read_model: ReadModelActionForm = require("marks a change, an update or a read of a read model", "{read: search}")

    def resolve(self, scope: StepScope) -> ReadModel:
        (action,) = self.read_model.actions
        return ReadModel(getattr(self.read_model, action), action)


@kernel(void, STATE, i8, i8)
def outdate_key(S, row, store):
    source, index = S.task[row].source, S.task[row].index
    applied = annex(S).key_write[versions.last_write(S, store, row)].log_index
    own = versions.last_own_write(S, store, row)
    if own != 0 and S.own_write[own].number == 0:  # its update has come first
        applied = S.acknowledged_writes + 1
    versions.acknowledge_write(S, row, store, 0, applied)
    origin = find_completion_tracker(S, source, index)
    if origin != NONE:
        annex(S).origin_version[origin] = S.acknowledged_writes


@kernel(void, STATE, i8, i8)
def update_key(S, row, store):
    source, index = S.task[row].source, S.task[row].index
    own, origin = versions.last_own_write(S, store, row), find_completion_tracker(S, source, index)
    version = S.own_write[own].number
    if own == 0 and origin != NONE:  # a long backlog outlasts the table of the requests' writes
        version = annex(S).origin_version[origin]
    if own == 0:
        tag = versions.own_tag(S, versions._data_tag(S, store, row), source, index)
        S.own_write[versions.insert_write(S.own_writes, S.own_write, S.own_bucket, tag)].number = 0
    last = versions.last_write(S, store, row)
    if last != 0:
        annex(S).key_write[last].log_index = max(annex(S).key_write[last].log_index, version)


@kernel(void, STATE, i8, i8)
def read_key(S, row, store):
    source = S.task[row].source
    last, first = versions.last_write(S, store, row), versions.first_counter(S, store, source)
    write = annex(S).key_write[last]
    is_stale = write.log_index < write.number
    S.read_counts[first + READS] += 1
    count_read(S, row, is_stale)
    if is_stale:
        own = S.own_write[versions.last_own_write(S, store, row)]
        S.read_counts[first + STALE] += 1
        S.read_counts[first + MISSED_OWN_WRITE] += write.log_index < own.number
    versions.add_store_read(S, row, store, last if is_stale else 0)


class ReadModelHook(hooked.HookedStep):
    """The compiled part. Operands: `b` the action; `d` the read model's number among the checked stores."""

    name = "read_model"
    hooks = {"enter": Hook(float, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        step = S.step[S.task[row].pc]
        if S.task[row].source == NONE:
            return 0.0
        if step.b == OUTDATE:
            outdate_key(S, row, step.d)
        elif step.b == UPDATE:
            update_key(S, row, step.d)
        else:
            read_key(S, row, step.d)
        return 0.0


register_hook_plugin(ReadModelHook, hooked.STEPS)  # type: ignore[misc]


def step_salt(name: str) -> int:
    """Return the `salt` that identifies the rows of a read model's steps."""
    return int(name_hash(f"read model {name}"))


def lower(step: ReadModel, program: StepProgramBuilder, path: str, level: int) -> None:
    hook = compiled_hook_addresses(ReadModelHook)["enter"]
    program.emit(hooked.CODE, salt=step_salt(step.name), b=ACTIONS.index(step.action), hook=hook)
