"""`SweepSelection`: the same selection at every point of a sweep."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from operator import getitem
from typing import TYPE_CHECKING, Literal, Unpack

from sim.core.errors import DsimError
from sim.core.names import FlowName
from sim.core.statistics import Estimate
from sim.core.statistics.means import CONFIDENCE
from sim.engine.measures import Measure
from sim.engine.measures.measure import MARGIN
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.breakdown.breakdown import Breakdown, break_down
from sim.experiment.selection.breakdown.cohorts import read_cohort
from sim.experiment.selection.criteria import Criteria, Keywords, Names, Time
from sim.experiment.selection.selection import Selection
from sim.experiment.selection.swept_values import shown_values, with_numeric_keys
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.verdicts.comparison import Comparison

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from sim.experiment.sweeps.sweep import Sweep, SweepPoint

Values = tuple[str, ...]


class SweepSelection:
    """The result of `Sweep.select`. A point that lacks the selected subject or time has no rows."""

    def __init__(self, sweep: "Sweep", criteria: Criteria) -> None:
        self._sweep, self._criteria = sweep, criteria
        _, first = next(self._selections())  # a wrong name is reported at once
        self._text = first._text

    def __repr__(self) -> str:
        return f"<Selection of the sweep {self._sweep.title}, {self._text}>"

    @property
    def subjects(self) -> list[str]:
        """Return the full names of the subjects that are selected at any point."""
        return list(dict.fromkeys(name for _, selection in self._selections() for name in selection.subjects))

    @property
    def measures(self) -> list[str]:
        """Return the names of `Selection.measures` at any point."""
        return list(dict.fromkeys(name for _, selection in self._selections() for name in selection.measures))

    def select(self, **keywords: Unpack[Keywords]) -> SweepSelection:
        """Narrow this selection, as `Selection.select` does."""
        return SweepSelection(self._sweep, self._criteria.with_keywords(keywords))

    def breakdown(self, of: str = "all", *, replay: bool | None = None) -> Breakdown:
        """Return `Selection.breakdown` with each point as a variant of its own, such as `baseline at 200/s`."""
        shown = list(map(shown_values, self._sweep.ranges))
        sources = (
            (f" at {', '.join(map(getitem, shown, values, strict=True))}", one._paths)
            for values, one in self._selections()
        )
        return break_down(sources, read_cohort("breakdown", of), replay, (), next(self._selections())[1]._period_text)

    def table(self, measures: Names | None = None, *, every: Time | None = None, each: bool = False) -> "pd.DataFrame":
        """Return the rows of `Selection.table` for all points, with the columns of the swept keys in front."""
        keys = [span.key for span in self._sweep.ranges]
        rows = [
            {**dict(zip(keys, values, strict=True)), **row.columns()}
            for values, selection in self._selections()
            for row in selection._rows(measures, every, each=each)
        ]
        return with_numeric_keys(make_data_frame(rows), keys)

    def plot(
        self,
        measure: str | None = None,
        *,
        kind: Literal["lines", "heatmap"] | None = None,
        ax: "Axes | Sequence[Axes] | None" = None,
    ) -> "Figure | Axes | Sequence[Axes]":
        """Plot one measure along the swept keys, by default the subject's first. See `Sweep.plot` for the rest."""
        if not isinstance(measure, str | None):
            raise DsimError(f'measure: got {measure!r:.60}; a sweep plots one at a time, such as "p99"')
        sweep, shown = self._measured(measure)
        drawn: Figure | Axes | Sequence[Axes] = sweep._draw(shown, kind, ax)
        return drawn

    def _measured(self, metric: str | None) -> tuple[Sweep, Measure]:
        """Return the sweep with only one measure, such as `p99` or `api.utilization`, of the selected subjects."""
        subject, name = FlowName.split_measure(metric or "")
        estimates: dict[tuple[str, Values], dict[str, dict[str, Estimate]]] = {}
        error, shown = None, None
        for values, selection in self._selections():
            try:
                chosen = selection._about(subject, name) if subject else selection
                name = chosen._measure_names(None if metric is None and not name else name)[0]
            except DsimError as missing:  # another point may have it, such as a lock that only one value adds
                error = missing
                continue
            for row in chosen._rows(name, None):
                shown = row.measure
                estimates.setdefault((row.reader.variant, values), {})[row.owner] = {shown.name: row.estimate}
        if shown is None:
            raise error or DsimError(f"measure: no point of this sweep has measured {name}")
        sweep = self._sweep
        points = tuple(replace(one, estimates=estimates.get((one.variant, one.values), {})) for one in sweep.points)
        is_narrowed = self._criteria.conditions or self._criteria.names.keys() - {"variant", "replication"}
        title = self._text.removeprefix("for ") if is_narrowed else sweep.title
        if subject:  # its full name shows how a short one was read
            title = ", ".join(dict.fromkeys(owner for by_owner in estimates.values() for owner in by_owner))
        return replace(sweep, points=points, title=title), shown

    def compare(
        self, baseline: str | None = None, *, margin: float = MARGIN, confidence: float = CONFIDENCE
    ) -> dict[Values, Comparison]:
        """Return the comparison of the variants at each point, by its swept values."""
        selections = self._selections()
        return {values: one.compare(baseline, margin=margin, confidence=confidence) for values, one in selections}

    def _selections(self) -> Iterator[tuple[Values, Selection]]:
        """Yield one point at a time, which bounds the memory. Raises: DsimError if no point has the selection."""
        points: dict[Values, list[SweepPoint]] = {}
        for point in self._sweep.points:
            points.setdefault(point.values, []).append(point)
        error, has_any = DsimError("select: this sweep has not kept its runs; run it again"), False
        for values, of_variants in points.items():
            if not (parts := list(filter(None, map(self._sweep._results_of, of_variants)))):
                continue
            models = {variant: model for part in parts for variant, model in part.models.items()}
            designs = {variant: design for part in parts for variant, design in part.origin.models.items()}
            runs, origin = [run for part in parts for run in part.runs], replace(parts[0].origin, models=designs)
            together = replace(parts[0], models=models, runs=runs, origin=origin, _long_runs=_joined_long_runs(parts))
            try:
                selection = Selection(together, self._criteria)
            except DsimError as missing:  # another point may have it, such as a third instance
                error = missing
            else:
                has_any = True
                yield values, selection
                _keep_long_runs(together._long_runs, parts)
        if not has_any:
            raise error


def _joined_long_runs(parts: Sequence[Replications]) -> LongRuns:
    """Return the long-run estimates of the variants at one point, and the models of those that are not known yet."""
    estimates = [part._long_runs for part in parts]
    models = {variant: model for one in estimates for variant, model in one.models.items()}
    known = {variant: long_run for one in estimates for variant, long_run in one.known.items()}
    return LongRuns(models, known, code=next((one.code for one in estimates if one.models), None))


def _keep_long_runs(joined: LongRuns, parts: Sequence[Replications]) -> None:
    """Store new estimates with the points of the sweep, so that its next table or plot does not repeat them."""
    for part in parts:
        part._long_runs.known |= {variant: joined.known[variant] for variant in part.models if variant in joined.known}
