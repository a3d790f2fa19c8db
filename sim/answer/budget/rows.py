"""Choose the subjects of the error budget: each traffic class, and the regions and flows that are worse than it."""

__lazy_modules__ = ["sim.experiment.verdicts.comparison"]

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple

from sim.core.names import FlowName, RegionalUsers
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import LONG_RUN, SHARES, ErrorBudget, LongRun, Subject
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.budgets import budget_from_runs
from sim.experiment.selection.flows import Users, flows_of
from sim.experiment.selection.readers import FlowReader
from sim.experiment.verdicts.comparison import Comparison

if TYPE_CHECKING:
    from sim.experiment.verdicts.scorecard.cells import Cell

ALL_TRAFFIC = Subject("source")
MORE_DOWNTIME = 1.5
"""A part is shown if its downtime is significantly higher than that of its class, and at least this multiple of it."""
MOST_PARTS = 3


class BudgetRow(NamedTuple):
    """The budgets of one subject, in the variants that have it."""

    label: str
    role: Literal["class", "jobs", "part", "independent"]
    budgets: Mapping[str, ErrorBudget]
    cells: Mapping[str, Cell]
    """The test of each variant's difference from the baseline."""

    @property
    def has_causes(self) -> bool:
        """Whether its causes are shown. Those of a part are among the causes of its class."""
        return self.role in ("class", "jobs")


def is_of_long_run(cell: Cell) -> bool:
    return cell.metric.startswith(LONG_RUN)


class BudgetRows:
    """The rows for some variants. Creating it estimates the long runs that they need."""

    def __init__(self, results: Replications, variants: Sequence[str], comparison: Comparison | None = None) -> None:
        self.results, self.variants = results, variants
        self.long_runs: dict[str, LongRun] = {name: one for name in variants if (one := results._long_run(name))}
        self._verdicts = comparison.overall if comparison and comparison.replications > 1 else {}
        self.rows = [row for row in self._rows() if row.budgets] if self.long_runs else []

    def _rows(self) -> Iterator[BudgetRow]:
        sources = (source.name for variant in self.variants for source in self.results.models[variant].sources)
        for name in dict.fromkeys(sources):
            whole = Subject("source", name)
            yield self._row(whole)
            independent = {
                variant: budget
                for variant, one in self.long_runs.items()
                if one.independent and (budget := one.independent.budget_of(whole))
            }
            yield BudgetRow(f"{name}, independent faults", "independent", independent, {})
            yield from map(self._row, self._distinct_parts(whole))
        yield from map(self._row, self._distinct_parts(ALL_TRAFFIC))

    def _row(self, subject: Subject) -> BudgetRow:
        budgets = {variant: one for variant in self.variants if (one := self._budget(variant, subject))}
        cells: dict[str, Cell] = {}
        for variant, verdict in self._verdicts.items():
            own = [cell for cell in (*verdict.leading_cells, *verdict.cells) if self._subject_of(cell) == subject]
            cells |= {variant: own[0]} if own else {}
        if subject.kind == "source" and not subject.region:
            return BudgetRow(_label(subject), "class", budgets, cells)
        return BudgetRow(_label(subject), "jobs" if self._whole_of(subject) == ALL_TRAFFIC else "part", budgets, cells)

    def _budget(self, variant: str, subject: Subject) -> ErrorBudget | None:
        if variant in self.long_runs:
            return self.long_runs[variant].budget_of(subject)
        classes = (TrafficClass(source.name) for source in self.results.models[variant].sources)
        flows: list[TrafficClass | Flow] = [*classes, *flows_of(self.results.of(variant)[0])]
        flow = next((one for one in flows if str(one) == subject.name), None)
        if flow is None or subject.kind == "done":
            return None
        users = Users(regions=[subject.region] if subject.region else ())
        return budget_from_runs(FlowReader(self.results, variant, flow, users))

    def _subject_of(self, cell: Cell) -> Subject | None:
        if not is_of_long_run(cell) or cell.metric.removeprefix(LONG_RUN) not in SHARES:
            return None
        flow = Subject("flow", cell.flow)
        if any(flow in one.budgets for one in self.long_runs.values()):
            return flow
        return Subject(SHARES[cell.metric.removeprefix(LONG_RUN)][0], *RegionalUsers.parse(cell.flow))

    def _distinct_parts(self, whole: Subject) -> list[Subject]:
        """Return the worst parts of a class (for all traffic: the worst jobs), and those that verdicts name."""
        downtimes: dict[Subject, float] = {}
        for long_run in self.long_runs.values():
            reference = long_run.budget_of(whole)
            for subject, budget in long_run.budgets.items():
                is_part = subject.kind != "done" and self._whole_of(subject) == whole  # its jobs have their own rows
                if reference and is_part and _is_worse(budget, reference):
                    downtimes[subject] = max(downtimes.get(subject, 0.0), 1.0 - budget.availability.value)
        worst = sorted(downtimes, key=lambda subject: -downtimes[subject])[:MOST_PARTS]
        named = (self._subject_of(cell) for verdict in self._verdicts.values() for cell in verdict.leading_cells)
        return list(dict.fromkeys([*worst, *(one for one in named if one and self._whole_of(one) == whole)]))

    def _whole_of(self, subject: Subject) -> Subject | None:
        """Return the subject with which a part is compared, or None if it never gets a row as a part."""
        if subject.kind != "flow":
            is_part = subject.name and (subject.region or subject.kind == "done")
            return Subject("source", subject.name) if is_part else None
        if subject.region:
            return None
        origin = Subject("source", FlowName.parse(subject.name).origin)
        return origin if any(origin in one.budgets for one in self.long_runs.values()) else ALL_TRAFFIC


def _is_worse(part: ErrorBudget, whole: ErrorBudget) -> bool:
    is_significant = part.availability.high < whole.availability.low
    return is_significant and 1.0 - part.availability.value >= MORE_DOWNTIME * (1.0 - whole.availability.value)


def _label(subject: Subject) -> str:
    name = f"{subject.name} from {subject.region}" if subject.region else subject.name
    return f"{name}, with all work done" if subject.kind == "done" else name
