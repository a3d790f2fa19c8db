"""The syntax of the steps `scatter` and `broadcast`."""

from abc import abstractmethod
from collections.abc import Iterator
from typing import Annotated, Any

from sim.core.errors import InputProblem
from sim.core.parameters import Parameter
from sim.model.forms import CallPolicyForm, DistributionField, MistakeError, Reference, StepForm, Steps, StepScope, show
from sim.model.forms.fields import (
    Flag,
    Identifier,
    choice_field,
    count_field,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.parameters import read_value, value_schema
from sim.model.forms.schemas import any_of
from sim.model.steps.keys import by_field, table_field
from sim.model.steps.server_cpu import server_cpu_field

SHARE = Parameter("percentage", above=0.0, at_most=1.0)
NUMBER = Parameter("integer", at_least=1, at_most=100_000, words={"all": 1.0})


def _read_need(value: Any) -> Any:
    try:
        return read_value(SHARE if isinstance(value, str) and "%" in value else NUMBER, value)
    except MistakeError:
        raise MistakeError(f"got {show(value)}; must be all, a number from 1, or a share such as 90%") from None


Need = Annotated[Any, *custom_parser_metadata(_read_need, any_of(value_schema(NUMBER), value_schema(SHARE)))]


class FanOutForm(StepForm, CallPolicyForm):
    """The keys of both steps. Call policy keys apply to each call."""

    need: Need = declare_optional("the replies without which the step fails: a number or a share", "90%", "all")
    rest: Annotated[str, *choice_field("wait", "continue", "cancel")] = declare_optional(
        "once the outcome is certain: `wait` for the other calls, let them `continue`, or `cancel` them",
        "cancel",
        "wait",
    )
    optional: Flag = declare_optional("the handler goes on even with too few replies", "true", False)
    by: Identifier | None = by_field()
    server_cpu: DistributionField | None = server_cpu_field()

    @property
    @abstractmethod
    def callee(self) -> str:
        """The service or endpoint that the step names."""

    def resolve(self, scope: StepScope) -> Any:
        return scope.fan_out(self)


class ScatterForm(FanOutForm):
    kind = "scatter"

    scatter: Reference = require("calls an endpoint of every shard at once", "db.read")
    keys: Annotated[int, *count_field(1, 10_000)] | None = declare_optional(
        "only the shards of this many keys: the request's, and random others", 2, left_out="all shards"
    )
    steps: Steps | None = declare_optional(
        "the steps for each shard, in which the sharded name means that shard", "[{cpu: 1ms}]", left_out="one call"
    )
    table: Identifier | None = table_field()

    @property
    def callee(self) -> str:
        return self.scatter

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.steps is None:
            return
        if "." in self.scatter:
            name = self.scatter.partition(".")[0]
            yield InputProblem(("scatter",), f"got an endpoint, but the steps make the calls; write scatter: {name}")
        for key in self.given:
            if key in CallPolicyForm.model_fields or key == "server_cpu":
                yield InputProblem((key,), "the steps make the calls; put it into one of them")


class BroadcastForm(FanOutForm):
    kind = "broadcast"

    broadcast: Reference = require("calls an endpoint of every instance that the caller knows", "gateway.deliver")

    @property
    def callee(self) -> str:
        return self.broadcast
