"""Run and count the trials of one search."""

from collections.abc import Callable, Iterator, Sequence

from sim.core.errors import DsimError
from sim.model import Model
from sim.search.counterexamples.batches import Batches
from sim.search.counterexamples.plans import Plan, Planner, apply_plan
from sim.search.counterexamples.schedules import FaultSchedule
from sim.search.counterexamples.trials import Job, Trial
from sim.systems.workloads.script import read_script, write_script


class Runs:
    """`report` is called between runs. It shows the progress, and may raise KeyboardInterrupt."""

    def __init__(self, planner: Planner, batches: Batches, report: Callable[[], None]) -> None:
        self.planner, self._batches, self._report = planner, batches, report
        self.count = 0
        self.cost = 0.0
        """The sum of `Trial.cost`."""
        self.can_script = True
        """Whether a script can replace the scenario's traffic."""

    def observe(self, plan: Plan) -> Trial:
        """Run a plan, and count its blocks and messages."""
        self._report()
        return self._counted(self._batches.run_here(Job(plan, FaultSchedule())))

    def explore(self, jobs: Sequence[Job]) -> Iterator[Trial]:
        """Yield the trial of each job, in order."""
        for trial in self._batches.run(jobs, self._report):
            yield self._counted(trial)
            self._report()

    def attempt(self, plan: Plan) -> Trial | None:
        """Run a plan as it stands, or return None if its operations make no valid script."""
        self._report()
        if plan.operations and not (self.can_script and self.has_valid_script(plan)):
            return None
        return self.replay(plan)

    def replay(self, plan: Plan, model: Model | None = None) -> Trial:
        """Run a valid plan, or the model to which it resolves. This reports no progress, so that a finding can still be
        confirmed after an interruption."""
        model = model or apply_plan(self.planner.base_model(plan), plan)
        return self._counted(self._batches.local.runner.run(model, plan))

    def _counted(self, trial: Trial) -> Trial:
        self.count += 1
        self.cost += trial.cost
        return trial

    def has_valid_script(self, plan: Plan) -> bool:
        lines = [operation.line for operation in plan.operations or ()]
        try:
            read_script(write_script(lines))
        except DsimError:
            return False
        services = self.planner.base_model(plan).services
        instances = {instance.name for service in services for instance in service.all_instances}
        return all(line.instance is None or line.instance in instances for line in lines)
