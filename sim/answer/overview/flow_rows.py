"""Choose the rows of the first table: each traffic class, and whatever else differs or is harmed."""

__lazy_modules__ = ["sim.experiment.verdicts.comparison", "sim.experiment.verdicts.scorecard.verdict"]

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING

from sim.answer.budget.rows import is_of_long_run
from sim.answer.tables.figures import Figure, Figures, distinct_texts
from sim.answer.tables.flows import Flows, NamedFlow
from sim.core.names import RegionalUsers
from sim.core.numbers import MISSING, ROUNDING, format_estimate
from sim.core.statistics.quantiles import TAIL_OBSERVATIONS_MIN
from sim.engine.measures import MEASURES
from sim.engine.observed.subjects import Flow
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.concerns import NOTABLE_SHARE
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, without_repeats

if TYPE_CHECKING:
    from sim.experiment.verdicts.scorecard.cells import Cell

WHOLE_SYSTEM = "whole system"
MOST_SIDE_BY_SIDE = 3
TAIL = "p99"
TAIL_SHARES = {"p50": 0.5, TAIL: 0.01}
FEWEST_IN_TAIL = TAIL_OBSERVATIONS_MIN - ROUNDING
AVAILABILITY = "availability"
METRICS = {
    "throughput": ("throughput_per_s",),
    "errors": ("answered_share", AVAILABILITY),
    "late_share": (AVAILABILITY,),
    "disconnected": ("disconnected_share", AVAILABILITY),
    "stale": ("stale_read_share",),
    "mean": ("latency_mean_s",),
    "p50": ("latency_p50_s",),
    "p99": ("latency_p99_s",),
    "p50_ok": ("latency_p50_ok_s",),
    "p99_ok": ("latency_p99_ok_s",),
}
"""For a measure of `select`, the metrics of the scorecard that judge it."""
DIFFERING = ("better", "worse", "open")


@dataclass
class Row:
    """One measure of one flow in each variant that has it."""

    flow: str
    label: str
    texts: dict[str, str]
    figures: Sequence[Figure] = ()
    """The cells of `select` behind the texts. There are none for a row that only the scorecard has."""
    cells: dict[str, Cell] = field(default_factory=dict)
    """The test of each variant's difference from the baseline."""

    def is_complement_of(self, cell: Cell) -> bool:
        """Return whether a cell is about the successes, while the row shows the rest."""
        return cell.shown is not cell or (bool(self.figures) and cell.unit == "share" and cell.better == "more")

    @property
    def has_finite_cells(self) -> bool:
        return bool(self.cells) and all(math.isfinite(figure.value) for figure in self.figures)

    @property
    def is_among_failures(self) -> bool:
        """Whether it is a percentile that failures reach in some variant, or that they may reach."""
        return any(math.inf in (figure.value, figure.estimate.high) for figure in self.figures)


class FlowRows:
    """The rows for some variants, with the verdicts of a comparison if there is one."""

    def __init__(
        self,
        figures: Figures,
        flows: Flows,
        variants: Sequence[str],
        comparison: Comparison | None,
        *,
        has_all_rows: bool = False,
    ) -> None:
        self._figures, self._flows, self._variants, self._has_all_rows = figures, flows, variants, has_all_rows
        self._baseline = comparison.baseline if comparison else ""
        self._verdicts: Mapping[str, OverallVerdict] = {}
        if comparison and comparison.replications > 1:
            self._verdicts = comparison.overall

    @cached_property
    def flows(self) -> list[NamedFlow]:
        """The flows that get rows, each traffic class before its parts."""
        found = []
        for traffic in self._flows.classes:
            distinct = self._flows.distinct_parts(traffic, [self._figures.whole])
            parts = (*self._flows.regions(traffic), *self._flows.endpoints(traffic))
            found += [traffic, *(part for part in parts if part in distinct or self.is_judged(part))]
        return found + [job for job in self._flows.jobs if self.is_judged(job) or self._is_harmed(job)]

    @cached_property
    def rows(self) -> list[Row]:
        """The rows of the flows, and then those of the whole system."""
        flows = self._all_flows if self._has_all_rows else self.flows
        found: dict[str, list[Row]] = {flow.label: list(self._main_rows(flow)) for flow in flows}
        labels = {scorecard_name(flow): flow.label for flow in flows}
        for variant, cells in (self._all_cells if self._has_all_rows else self._chosen_cells).items():
            for cell in cells:
                flow = labels.get(cell.flow, cell.flow or WHOLE_SYSTEM)
                if not any(_shows(row, variant, cell) for row in found.setdefault(flow, [])):
                    found[flow].append(self._scorecard_row(flow, cell))
        return [row for rows in found.values() for row in rows]

    @property
    def _all_flows(self) -> list[NamedFlow]:
        families = ((one, *self._flows.regions(one), *self._flows.endpoints(one)) for one in self._flows.classes)
        return [*chain.from_iterable(families), *self._flows.jobs]

    @property
    def _all_cells(self) -> dict[str, list[Cell]]:
        """The chosen cells, and all others that differ or may differ."""
        return {
            variant: [
                cell
                for cell in self._verdicts[variant].cells
                if cell in chosen or (cell.is_notable and not is_of_long_run(cell))
            ]
            for variant, chosen in self._chosen_cells.items()
        }

    def _is_harmed(self, flow: NamedFlow) -> bool:
        return any(self._flows.is_harmed(variant, flow) for variant in self._variants)

    def is_judged(self, flow: NamedFlow) -> bool:
        return any(cell.flow == scorecard_name(flow) for cells in self._chosen_cells.values() for cell in cells)

    # Throughput, failures and latency

    def _main_rows(self, flow: NamedFlow) -> Iterator[Row]:
        if flow.kind == "connections":
            yield from self._harm_row(flow, "disconnected", is_always_shown=True)
        elif flow.kind == "scheduled":
            yield from self._harm_row(flow, "errors")
            yield self._row(flow, "mean")
        elif not (self._has_all_rows or self._flows.has_own_harm(flow)):
            yield from self._latency_rows(flow)
        else:
            yield self._row(flow, "throughput")
            yield from self._harm_row(flow, "errors", is_always_shown=True)
            yield from self._harm_row(flow, "late_share")
            yield from self._harm_row(flow, "stale", least=NOTABLE_SHARE)
            has_backlog = flow.kind == "jobs" and any(self._flows.has_backlog(name, flow) for name in self._variants)
            if has_backlog or (self._has_all_rows and flow.kind == "jobs"):
                yield self._row(flow, "backlog")
            yield from self._latency_rows(flow)

    def _harm_row(
        self, flow: NamedFlow, measure: str, *, least: float = 0.0, is_always_shown: bool = False
    ) -> Iterator[Row]:
        row = self._row(flow, measure)
        if is_always_shown or any(figure.value > least for figure in row.figures):
            yield row

    def _latency_rows(self, flow: NamedFlow) -> Iterator[Row]:
        """Yield p50 and p99. Where failures reach a percentile, it is that of the successful items."""
        for percentile, tail_share in TAIL_SHARES.items():
            row = self._row(flow, percentile)
            if not is_side_by_side(self._variants):  # all flows share a column
                is_of_successes = self._has_many_failures
            elif (is_of_successes := row.is_among_failures and not row.has_finite_cells) and percentile != TAIL:
                continue  # the median of a minority compares nothing
            if is_of_successes:
                row = self._row(flow, f"{percentile}_ok")
            if not (row.cells or self._is_claimed(percentile)):
                few = (one for one in row.texts if self._figures.count(one, flow.subject) * tail_share < FEWEST_IN_TAIL)
                row.texts |= dict.fromkeys(list(few), MISSING)
            yield row

    def _is_claimed(self, percentile: str) -> bool:
        claims = (claim for one in self._figures.results.origin.expectations for claim in one.claims)
        return any(claim.metric in (percentile, f"{percentile}_ok") for claim in claims)

    @cached_property
    def _has_many_failures(self) -> bool:
        timed = (flow for flow in self.flows if flow.kind in ("requests", "jobs"))
        return any(self._row(flow, TAIL).is_among_failures for flow in timed)

    def _row(self, flow: NamedFlow, measure: str) -> Row:
        having = [variant for variant in self._variants if self._figures.has(variant, flow.subject)]
        figures = [self._figures.read(variant, flow.subject, measure) for variant in having]
        row = Row(
            flow.label, self._flows.label(flow, measure), {one.variant: self._text(one) for one in figures}, figures
        )
        metrics = METRICS.get(measure, ())
        if measure in ("errors", "late_share"):  # if only one of them occurs, the availability judges it
            other = "late_share" if measure == "errors" else "errors"
            if any(self._figures.value(name, flow.subject, other) > 0.0 for name in having):
                metrics = tuple(metric for metric in metrics if metric != AVAILABILITY)
        for variant, verdict in self._verdicts.items():
            own = (cell for cell in verdict.cells if cell.flow == scorecard_name(flow) and not cell.span)
            if cell := next((cell for cell in own if cell.metric in metrics), None):
                row.cells[variant] = cell
                self._tell_apart(row, variant)
        return row

    def _text(self, figure: Figure) -> str:
        has_room = self._has_all_rows and len(self._variants) <= MOST_SIDE_BY_SIDE
        has_interval = figure.estimate.has_interval and figure.estimate.low < figure.estimate.high < math.inf
        return format_estimate(figure.estimate, figure.unit) if has_room and has_interval else figure.text

    def _tell_apart(self, row: Row, variant: str) -> None:
        """Add digits if a decided difference would not show. Paired runs can resolve more than either value does."""
        pair = [figure for figure in row.figures if figure.variant in (self._baseline, variant)]
        if row.cells[variant].state in ("better", "worse") and len({figure.text for figure in pair}) == 1:
            row.texts |= dict(zip((figure.variant for figure in pair), distinct_texts(pair), strict=True))

    # Other measures

    @cached_property
    def _chosen_cells(self) -> dict[str, list[Cell]]:
        """The cells that need a row here. Those of the long run are in the error budget."""
        return {
            variant: [cell for cell in _telling_cells(verdict) if not is_of_long_run(cell)]
            for variant, verdict in self._verdicts.items()
        }

    def _scorecard_row(self, flow: str, example: Cell) -> Row:
        is_of_connects = example.topic == "latency" and any(
            one.label == flow and one.kind == "connections" for one in self.flows
        )
        row = Row(
            flow,
            example.shown.label + (" to connect" if is_of_connects else ""),
            {self._baseline: example.shown.value_texts[0]},
        )
        for variant, verdict in self._verdicts.items():
            for cell in (one for one in verdict.cells if _identity(one) == _identity(example)):
                row.texts[variant], row.cells[variant] = cell.shown.value_texts[1], cell
        if flow == WHOLE_SYSTEM and (
            measure := MEASURES.get(example.metric)
        ):  # a variant may have it, but not be judged by it
            for variant in (name for name in self._variants if name not in row.texts):
                row.texts[variant] = measure.text(self._figures.results._measured(variant)[measure.name], spread=False)
        return row


def is_side_by_side(variants: Sequence[str]) -> bool:
    """Return whether each variant gets a column. One variant, or many, get a line for each flow."""
    return 1 < len(variants) <= MOST_SIDE_BY_SIDE


def scorecard_name(flow: NamedFlow) -> str:
    """Return the name that a flow has in the cells of a scorecard."""
    return str(RegionalUsers(flow.source, flow.subject.region)) if flow.subject.region else flow.label


def _identity(cell: Cell) -> tuple[str, str, tuple[float, float] | None]:
    return cell.flow, cell.metric, cell.span


def _shows(row: Row, variant: str, cell: Cell) -> bool:
    """Return whether a row has a cell, or the same figures under another name."""
    own = row.cells.get(variant)
    if own is None or own.unit != cell.unit:
        return False
    values = (cell.before, cell.after) if own.better == cell.better else (1.0 - cell.before, 1.0 - cell.after)
    return own is cell or (
        cell.unit == "share" and all(map(math.isclose, (own.before, own.after), values, strict=True))
    )


def _telling_cells(verdict: OverallVerdict) -> list[Cell]:
    """Return the cells that the verdict names, harm to data, and large differences that no other cell implies."""
    large = (cell for cell in verdict.cells if cell.is_large and math.isfinite(cell.after - cell.before))
    differing = without_repeats([cell for cell in large if cell.state in DIFFERING])
    chosen = [*verdict.leading_cells, *filter(_is_data_harm, verdict.cells)]
    for cell in sorted(differing, key=lambda cell: (_is_of_all_work(cell), _is_derived(cell), not _has_row(cell))):
        if cell not in chosen and (cell.is_asked or not _is_implied(cell, chosen)):
            chosen.append(cell)
    return [cell for cell in verdict.cells if cell in chosen]


def _is_data_harm(cell: Cell) -> bool:
    least = NOTABLE_SHARE if cell.unit == "share" else 0.0
    return cell.topic == "data" and cell.better == "less" and max(cell.before, cell.after) > least


def _has_row(cell: Cell) -> bool:
    return any(cell.metric in metrics for metrics in METRICS.values())


def _is_of_all_work(cell: Cell) -> bool:
    return cell.metric.startswith("done")


def _is_of_jobs(cell: Cell) -> bool:
    return isinstance(cell.key, Flow) and cell.key.is_job


def _is_derived(cell: Cell) -> bool:
    """Return whether a cell is about a part of a traffic class, or about work whose time includes its request's."""
    return _is_of_all_work(cell) or isinstance(cell.key, Flow)


def _is_implied(cell: Cell, chosen: Sequence[Cell]) -> bool:
    """Return whether a cell only follows a chosen one, as jobs get faster when their requests do."""
    alike = [one for one in chosen if (one.topic, one.direction) == (cell.topic, cell.direction)]
    if not _is_derived(cell):
        return cell.topic == "latency" and any(one.flow == cell.flow for one in alike)
    origin = cell.key.name.origin if isinstance(cell.key, Flow) else cell.flow
    if _is_of_jobs(cell):
        return cell.topic == "latency" and not all(map(_is_derived, alike))
    return any(one.flow == origin or (_is_of_all_work(cell) and _is_of_jobs(one)) for one in alike)
