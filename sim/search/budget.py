"""Execute the runs of a search within its budget. If that counts runs, the answer is the same on every machine."""

import math
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta

from sim.core.errors import DsimError
from sim.core.numbers import format_configured_duration
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import long_run_of_model
from sim.experiment.results import Results, build_results
from sim.experiment.running.budget import MAX_BUDGET, parse_budget
from sim.experiment.running.execution import Experiment, Progress, run_experiments
from sim.experiment.running.jobs import Workers
from sim.model import Model
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario
from sim.search.rare_faults.results import runs_only
from sim.search.trials import with_plan

_PLANNED_SHARE = 0.8
"""The share of the remaining wall time for which runs are planned; later runs may be slower than earlier ones."""
LONG_RUN_COST = 5
"""The number of runs that a long-run estimate counts as. It takes dozens of simulations, but they are short."""


class BudgetSpentError(Exception):
    """The requested runs do not fit into the rest of the budget."""


class EventLimitError(Exception):
    """The runs were aborted, because they needed more than `RunBudget.events_per_run` events on average."""


class TimeLimitError(Exception):
    """The runs were aborted at `RunBudget.deadline_s`."""


class _RejectedError(Exception):
    """Cancels the remaining runs of a model that its first runs reject."""


@dataclass
class RunBudget:
    """Runs batches of models until `limit` runs are spent. Runs from the run store count like simulated ones."""

    limit: int = MAX_BUDGET
    workers: Workers = None
    progress: Callable[[str], None] = lambda text: None
    spent: int = 0
    """The number of runs that have finished."""
    activity: str = ""
    """The phase of the search, for the progress line."""
    events_per_run: float = math.inf
    _began_s: float = field(default_factory=time.perf_counter)
    deadline_s: float = math.inf
    """The time on `time.perf_counter` at which runs are aborted."""
    watch: Callable[[Progress], None] = lambda reached: None
    """Called repeatedly with the progress of the current batch."""
    seconds: float = math.inf
    """The wall time from which `limit` is estimated after each batch, once `start_pacing` has been called."""
    _ends_s: float = math.inf
    _simulating_s: float = 0.0
    is_interrupted: bool = False
    report_answer: Callable[[], None] = lambda: None
    """Reports the search's interim answer. It is called before each batch, and when a model's runs have been taken."""
    _long_runs: list[tuple[Model, LongRun]] = field(default_factory=list)

    @classmethod
    def parse(
        cls, given: int | str | timedelta, default: int, workers: Workers, progress: Callable[[str], None]
    ) -> RunBudget:
        """Return the budget for `200`, `200runs`, `60s`, or `5x` the `default` number of runs. Raises: DsimError."""
        budget = parse_budget(given, is_unit_optional=True)
        if math.isinf(budget.seconds):
            return cls(math.ceil(min(budget.runs, budget.work * default, MAX_BUDGET)), workers, progress)
        from sim.engine import prepare

        prepare()  # compile time does not count against the budget
        return cls(MAX_BUDGET, workers, progress, _began_s=time.perf_counter(), seconds=budget.seconds)

    @contextmanager
    def until_stopped(self) -> Iterator[None]:
        """End a block quietly when the budget is spent or on Ctrl-C, so that its partial answer can be given."""
        try:
            yield
        except (BudgetSpentError, KeyboardInterrupt) as stop:
            self.limit, self._ends_s, self.seconds = self.spent, math.inf, math.inf
            self.is_interrupted |= isinstance(stop, KeyboardInterrupt)

    def start_pacing(self) -> None:
        """Enforce the wall time from now on. The runs so far, which measure the unchanged scenario, always finish."""
        self._ends_s = self._began_s + self.seconds
        self._estimate_limit()

    def _estimate_limit(self) -> None:
        if math.isfinite(self._ends_s) and self._simulating_s:
            left_s = max(self._ends_s - time.perf_counter(), 0.0)
            affordable = _PLANNED_SHARE * left_s * self.spent / self._simulating_s
            self.limit = min(self.spent + int(affordable), MAX_BUDGET)

    def __post_init__(self) -> None:
        if not 1 <= self.limit <= MAX_BUDGET:
            raise DsimError(f"budget: got {self.limit}; must be a number of runs from 1 to {MAX_BUDGET:,}")

    @property
    def left(self) -> int:
        return self.limit - self.spent

    def settle_warmup(self, model: Model) -> Model:
        """Return the model with a fixed warm-up. An automatic one is detected once, so that all designs share it."""
        if not model.run.warmup_auto:
            return model
        settled: list[Model] = []
        pilot = with_plan(model, replications=min(model.run.replications, 3))
        run_experiments([[pilot]], lambda _, experiment: settled.extend(experiment.models), self.workers)
        return with_plan(model, warmup_s=settled[0].run.warmup_s)

    def results(self, scenario: Scenario, models: Sequence[Model]) -> list[Results]:
        """Simulate each model with its own seed and replications, all in parallel. Raises: as `run` does.

        Claims about these results rest on the runs alone; `long_run` gives the availability over months.
        """
        ended: dict[int, Experiment] = {}
        self._simulate([with_plan(model) for model in models], ended.__setitem__)
        return [_trial_results(scenario, model, ended[index]) for index, model in enumerate(models)]

    def results_until(
        self, scenario: Scenario, model: Model, is_rejected: Callable[[Results], bool], known: Sequence[Run] = ()
    ) -> Results:
        """Simulate a model's replications after the `known` ones, and stop once its first runs reject it.

        `is_rejected` sees the first run, the first two and so on, in whatever order they finish. So neither the results
        nor the runs that count depend on the workers. An automatic warm-up depends on all replications, so such a model
        always gets all of them. Raises: as `run` does.
        """
        if model.run.warmup_auto:
            return self.results(scenario, [model])[0]
        planned, before = with_plan(model), self.spent
        runs = list(known[: model.run.replications])
        first, waiting = len(runs), dict[int, Run]()
        empty: Results | None = None

        def results_so_far() -> Results:
            nonlocal empty
            empty = empty or _trial_results(scenario, model, Experiment([planned], list(runs), None))
            return replace(empty, runs=list(runs))

        def on_run(run: Run) -> None:
            waiting[run.replication] = run
            while len(runs) in waiting:
                runs.append(waiting.pop(len(runs)))
                if len(runs) < model.run.replications and is_rejected(results_so_far()):
                    raise _RejectedError

        if first < model.run.replications and not (runs and is_rejected(results_so_far())):
            self._simulate([planned], lambda index, ended: None, first, on_run=on_run)
            self.spent = before + len(runs) - first
        return _trial_results(scenario, model, Experiment([planned], runs, None))

    def known_long_run(self, model: Model) -> LongRun | None:
        """Return what `long_run` has estimated for this model with any number of replications, or None."""
        key = with_plan(model, replications=1)
        return next((long_run for known, long_run in self._long_runs if known == key), None)

    def long_run(
        self, model: Model, claims: Sequence[Claim], warmup_s: float | None = None, reserve: int = 0
    ) -> LongRun:
        """Return a model's long run with the answers to these claims. It is estimated and counted once.

        `warmup_s` is the length that the model's runs detected for an automatic warm-up.
        Raises: BudgetSpentError if fewer than `reserve` runs would be left, or when the wall time ends.
        """
        if known := self.known_long_run(model):
            return known
        if self.left - reserve < LONG_RUN_COST:
            raise BudgetSpentError

        def watch(text: str) -> None:
            if time.perf_counter() > self._ends_s:
                self.limit = self.spent
                raise BudgetSpentError
            self.watch(Progress(0, 1, 0.0, 1.0, 0, text))
            self.progress(f"{self.activity}: {text}")

        started_s = time.perf_counter()
        found = long_run_of_model(
            replace(with_plan(model, warmup_s=warmup_s), _claims=tuple(claims)), self.workers, watch
        )
        self._long_runs.append((with_plan(model, replications=1), found))
        self.spent += LONG_RUN_COST
        self._simulating_s += time.perf_counter() - started_s
        self._estimate_limit()
        return found

    def run(
        self, models: Sequence[Model], replications: range, take: Callable[[int, list[Run]], None], reserve: int = 0
    ) -> None:
        """Simulate these replications of each model, and pass each model's index and runs to `take`.

        Raises: BudgetSpentError, before any run, if fewer than `reserve` runs would be left; EventLimitError;
        TimeLimitError.
        """
        planned = [with_plan(model, replications=replications.stop) for model in models]
        self._simulate(planned, lambda index, ended: take(index, list(ended.runs)), replications.start, reserve)

    def run_one(self, model: Model, replication: int) -> Run:
        """Simulate one replication. Raises: as `run` does."""
        ended: list[Run] = []
        self.run([model], range(replication, replication + 1), lambda _, runs: ended.extend(runs))
        return ended[0]

    def _simulate(
        self,
        models: Sequence[Model],
        finish: Callable[[int, Experiment], None],
        first: int = 0,
        reserve: int = 0,
        on_run: Callable[[Run], None] = lambda run: None,
    ) -> None:
        before, count = self.spent, sum(model.run.replications - first for model in models)
        if not count:
            return
        if count > self.left - reserve:
            raise BudgetSpentError

        def watch(reached: Progress) -> None:
            self.spent = before + min(reached.done, count)  # the pilot runs of an automatic warm-up are free
            if reached.events > count * self.events_per_run:
                raise EventLimitError
            if time.perf_counter() > self.deadline_s:
                raise TimeLimitError
            if time.perf_counter() > self._ends_s and reached.done < count:
                self.limit = self.spent
                raise BudgetSpentError
            self.watch(reached)
            self._report(self.spent)

        def take(index: int, ended: Experiment) -> None:
            finish(index, ended)
            self.report_answer()

        self.report_answer()
        started_s = time.perf_counter()
        with suppress(_RejectedError):
            run_experiments([[model] for model in models], take, self.workers, watch, first=first, on_run=on_run)
        self._simulating_s += time.perf_counter() - started_s
        self._estimate_limit()

    def _report(self, done: int) -> None:
        if math.isfinite(self.seconds):
            left_s = max(self._began_s + self.seconds - time.perf_counter(), 0.0)
            self.progress(f"{self.activity}: run {done:,}, {format_configured_duration(round(left_s))} left")
            return
        left_s = (time.perf_counter() - self._began_s) / max(done, 1) * (self.limit - done)
        estimate = f", at most {format_configured_duration(round(left_s))} left" if done else ""
        self.progress(f"{self.activity}: run {done:,} of at most {self.limit:,}{estimate}")


def _trial_results(scenario: Scenario, model: Model, ended: Experiment) -> Results:
    tried = replace(scenario, variants=(model.variant,), models={model.variant: model})
    return runs_only(build_results(tried, ended, 0.0))


def resume_advice(limit: int, *, is_interrupted: bool) -> str:
    """Return what resumes an unfinished search, whose finished runs are in the run store."""
    return "the same command" if is_interrupted else f"--budget {max(3 * limit, 60)}runs"
