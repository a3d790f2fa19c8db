"""The key `long_lived` of a traffic class."""

from typing import Annotated

from sim.core.parameters import Parameter
from sim.model.forms import Form
from sim.model.forms.fields import Duration, DurationOrZero, Identifier, choice_field, declare_optional, parameter_field
from sim.model.policies.calls import JITTERS
from sim.model.policies.long_lived import LongLived


class ReconnectForm(Form):
    shape = "a mapping such as {initial: 1s, max: 30s, jitter: full}"

    initial: Duration = declare_optional("the wait before the first attempt", "5s", "1s")
    factor: Annotated[float, *parameter_field(Parameter("number", at_least=1.0, at_most=100.0))] = declare_optional(
        "how much longer each wait is than the one before", "3", 2.0
    )
    max: Duration = declare_optional("the longest wait, unless `initial` is longer", "1min", "30s")
    jitter: Annotated[str, *choice_field(*JITTERS)] = declare_optional("how waits are randomized", "none", "full")


class LongLivedForm(Form):
    shape = "a mapping such as {backoff: {initial: 1s, jitter: full}}"

    backoff: ReconnectForm = declare_optional(
        "the waits after a connection has broken", "{initial: 5s}", ReconnectForm(), left_out="see below"
    )
    heartbeat: Duration = declare_optional("the interval at which a client notices a dead host", "10s", "30s")
    close_over: DurationOrZero = declare_optional(
        "the time over which a server that stops closes its connections; it needs as long a `drain`", "30s", "0s"
    )
    backend: Identifier | None = declare_optional(
        "the service that holds the connections; those before it are proxies",
        "gateway",
        left_out="the first that does more than call one service",
    )

    def resolve(self) -> LongLived:
        wait = self.backoff
        longest_s = max(wait.max, wait.initial)
        return LongLived(wait.initial, wait.factor, longest_s, JITTERS[wait.jitter], self.heartbeat, self.close_over)
