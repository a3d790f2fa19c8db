"""`select`: a send with a timeout or fallback, or to whichever of several channels has room.

This is Go's `select` over sends: one of the ready cases is chosen at random. Without `timeout`, `else` is the `default`
case, which runs immediately if no channel is ready. With it, `else` is the case `<-time.After(timeout)`.
"""

from collections.abc import Iterator
from typing import Annotated

from pydantic import Field

from sim.core.errors import InputProblem
from sim.model.forms import Form, StepForm, Steps, StepScope, inside
from sim.model.forms.fields import Duration, Flag
from sim.model.forms.names import Names
from sim.model.steps.send import Send, SendCase


class SelectingForm(Form):
    shape = "a mapping such as {send: jobs, timeout: 10ms, else: [{fail: 100%}]}"

    send: Names = Field(examples=["jobs"])
    reply: Flag = Field(False, examples=["true"])
    timeout: Duration | None = Field(None, examples=["10ms"])
    else_: Annotated[Steps | None, Field(alias="else", examples=["[{fail: 100%}]"])] = None

    def problems(self) -> Iterator[InputProblem]:
        if len(self.send) == 1 and self.timeout is None and self.else_ is None:
            text = "got one channel and no alternative, which is just a send step; must have timeout:, else: or several"
            yield InputProblem((), f"{text}; write {{send: {self.send[0]}}}")


class SelectForm(StepForm):
    kind = "select"

    select: SelectingForm = Field(examples=["{send: jobs, timeout: 10ms, else: [{fail: 100%}]}"])

    def resolve(self, scope: StepScope) -> Send:
        form = self.select
        other = scope.steps(form.else_ or ())
        with inside("select", "send"):
            cases = tuple(SendCase(*scope.channel(name)) for name in form.send)
        return Send(cases, form.reply, 0.0 if form.timeout is None and form.else_ is not None else form.timeout, other)
