"""Measure a fix: the harm that it leaves in a trial, and its verdict on the runs that its table shows."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from statistics import fmean

from sim.answer.causes.harm import Backlog, ListedHarm
from sim.core.address_space.limits import MemoryLimitError
from sim.core.errors import DsimError
from sim.scenario.choices import changed_facts
from sim.search.budget import BudgetSpentError
from sim.search.causes.catalogue import keeps_its_parts
from sim.search.causes.fix_options import Part, Plan
from sim.search.causes.judging import Judgement, Pair, judge_change
from sim.search.causes.reruns import Counterfactual, Reruns, Step
from sim.search.causes.same_work import lost_work
from sim.search.causes.settings import Setting, declared_settings, within_ranges


@dataclass
class FixTrials:
    """Runs plans on the random numbers of the actual runs. `settings` are those of the actual system."""

    reruns: Reruns
    triggers: Sequence[Step]
    settings: Mapping[str, Setting]
    is_cut_short: bool = False
    """Whether the budget has prevented a trial."""
    _remaining: dict[Counterfactual, float] = field(default_factory=dict)
    _judged: dict[tuple[Counterfactual, int], Judgement] = field(default_factory=dict)

    def system(self, plan: Plan) -> Counterfactual:
        """Return the system with a plan, or the actual one if the scenario does not allow it."""
        return self.reruns.build([part.step for part in plan]) or self.reruns.actual

    def whole(self, plan: Plan) -> Counterfactual:
        """Return the system with a plan, and with the duration of the actual runs."""
        return self.reruns.whole(self.system(plan))

    def legal(self, part: Part) -> Part:
        """Return a part whose settings are within their declared ranges. It may have no changes left."""
        changed = self.system((part,))
        after = {**self.settings, **declared_settings(changed.form, changed.model)}
        return part.with_changes(within_ranges(part.changes, self.settings, after))

    def remaining(self, plan: Plan) -> float:
        """Return the share of the harm that a plan leaves; all of it if it is not allowed, or cannot be tried."""
        system = self.system(plan)
        if system not in self._remaining:
            try:
                self._remaining[system] = self.reruns.remaining(system) if self._is_allowed(system) else 1.0
            except BudgetSpentError:
                self.is_cut_short = True
            except MemoryLimitError:
                raise
            except DsimError:  # it exceeds a limit of the simulator
                self._remaining[system] = 1.0
        return self._remaining.get(system, 1.0)

    def drops_work(self, plan: Plan) -> bool:
        """Return whether a plan has lost jobs or writes in its trial, if it had one."""
        actual, typical = self.reruns.actual, self.reruns.typical
        run = self.system(plan).runs.get(typical)
        return run is not None and bool(lost_work(actual.form, [actual.runs[typical]], [run]))

    def _is_allowed(self, system: Counterfactual) -> bool:
        actual = self.reruns.actual
        if system is actual or not keeps_its_parts(actual.model, system.model):
            return False
        return not changed_facts(actual.form, system.form, actual.model)

    def amount(self, system: Counterfactual, replications: Sequence[int]) -> float:
        """Return the mean harm in some whole runs, as the table shows it."""
        return fmean(self.reruns.harm.amount(system.runs[number], system.outline) for number in replications)

    def judgement(self, plan: Plan, replications: Sequence[int]) -> Judgement:
        """Judge a plan on whole runs, and without the triggers."""
        reruns, system = self.reruns, self.whole(plan)
        if (key := (system, len(replications))) not in self._judged:
            faulty = reruns.pair(reruns.actual, system, replications)
            judgement = judge_change(faulty, self._calm_pair(plan), reruns.expectations)
            before, after = ([one.runs[number] for number in replications] for one in (reruns.actual, system))
            objection = lost_work(reruns.actual.form, before, after) or judgement.objection
            self._judged[key] = judgement._replace(objection=objection)
        return self._judged[key]

    def _calm_pair(self, plan: Plan) -> Pair | None:
        """Return a run without the triggers, without and with a plan; None if the plan cannot change that run."""
        reruns = self.reruns
        if not self.triggers or not (before := reruns.build(self.triggers)):
            return None
        events = {line.event for line in reruns.run(before, reruns.typical).journal}
        steps = [
            part.step
            for part in plan
            if not all(key.startswith("rollouts.") for key in part.changes)
            if not part.remedy.needs_event or part.remedy.needs_event in events
        ]
        after = reruns.build([*steps, *self.triggers]) if steps else None
        return reruns.pair(before, after, [reruns.typical]) if after else None

    @property
    def is_about_queued_work(self) -> bool:
        """Whether the harm is to jobs, whose latency counts until they are done."""
        scopes = self.reruns.actual.runs[self.reruns.typical].scopes
        harm = self.reruns.harm
        is_repeated = isinstance(harm, ListedHarm) and harm.concern.metric == "doubled"
        return (is_repeated or isinstance(harm, Backlog)) and any(scope.kind == "done" for scope in scopes)
