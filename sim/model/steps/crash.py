"""`crash`: a poisonous request kills its process, which restarts as after running out of memory."""

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any

from sim.model.forms import StepForm, StepScope
from sim.model.forms.fields import Probability, require
from sim.model.steps import behaviour
from sim.model.steps.choose import Choose
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import FailureRate, FailureRates, Step


@dataclass(frozen=True, slots=True)
class Crash(Step):
    can_fail = True

    def failure_rate(self, failures: FailureRates) -> FailureRate:
        return FailureRate(1.0, 1.0)

    def handle(self, request: Any) -> Generator[Any, Any]:
        request.env.call_later(0.0, self.kill, request, request.crash_count)
        yield request.env.event()

    @staticmethod
    def kill(request: Any, crashes: int) -> None:
        if request.crash_count == crashes:
            request.cluster.crash_and_restart(request.instance)


class CrashStepForm(StepForm):
    kind = "crash"

    crash: Probability = require("the share of requests that kill the process; their retries do so too", "1%")

    def resolve(self, scope: StepScope) -> Choose:
        branches = [(share, steps) for share, steps in ((self.crash, (Crash(),)), (1.0 - self.crash, ())) if share]
        return Choose(tuple(share for share, _ in branches), tuple(steps for _, steps in branches), "request")


def lower(step: Crash, program: StepProgramBuilder, path: str, level: int) -> None:
    program.emit(behaviour.CODE, path, a=program.names.behaviour(step, []))
