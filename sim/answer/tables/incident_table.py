"""Word the cost of each incident: the mean over the runs with its range, and when the harm began and ended."""

__lazy_modules__ = ["sim.answer.tables.over_time"]

import math
from collections.abc import Iterator, Sequence
from statistics import fmean

from sim.answer.tables.figure_text import share_text, time_text
from sim.answer.tables.incident_rows import COUNTS, ImpactRow, IncidentRows
from sim.answer.tables.over_time import variant_names
from sim.answer.tables.time_axis import clock_text
from sim.core.grid import TextTable
from sim.core.numbers import format_number, format_quantity
from sim.engine.observed.impacts import MOST, Span

HEADERS = {"incident_disconnected": "incident_disconnected\n(client-seconds)"}
"""The headers that need a unit. The others are the names of their measures."""
NO_FAULT, NO_EPISODE, NO_HARM = "not in this variant", "no episode", "no measurable rise in failed or late requests"
UNHARMED = "no rise in failures"
EARLY, LONG_S = 0.6, 10.0
"""Harm that lasts at least this long is mostly over early if that takes at most this share of its time."""
NOTABLE_USUAL = 0.05
"""A row says how many bad items were subtracted as usual if they are this share of those that it counts."""
SAME_START_S = 1.0
WIDTH, COLUMN_GAP = 100, 2
MOST_INCIDENTS = 3
"""The default output has the tables of so many incidents."""


def costliest(incidents: Sequence[IncidentRows]) -> list[IncidentRows]:
    """Return the incidents for the default output, in their own order."""
    ranked = sorted(incidents, key=lambda one: (one.cost, bool(one.rows)), reverse=True)
    return [one for one in incidents if any(one is chosen for chosen in ranked[:MOST_INCIDENTS])]


def incident_table(incident: IncidentRows) -> TextTable:
    """Return the table of one incident. It has no rows if nothing was harmed."""
    rows, variants = incident.rows, incident.variants
    counted = [name for name in COUNTS if any(row.value(name) > 0.0 for row in rows if not row.is_queue)]
    alike: dict[tuple[str, ...], list[str]] = {}
    for row in rows:
        counts = [range_text(row.each(name)) if row.has(name) else "" for name in counted]
        text = _RowText(incident, row).text or ("" if any(counts) else UNHARMED)
        alike.setdefault((row.subject.label, *counts, text), []).append(row.variant)
    cells, previous = [], ""
    for (label, *texts), owners in alike.items():
        names = [variant_names(owners, variants)] if len(variants) > 1 else []
        cells.append(["" if label == previous else label, *names, *texts])
        previous = label
    _break_last_column(cells)
    names_count = 2 if len(variants) > 1 else 1
    headers = [*[""] * names_count, *(HEADERS.get(name, name) for name in counted), ""]
    if not counted:  # the text is then no remark on a figure, but a label
        names_count += 1
    return TextTable(incident.case.title, headers, cells, names_count)


def _break_last_column(cells: Sequence[list[str]]) -> None:
    """Break a long text between its clauses, so that the labels can stay beside their figures."""
    taken = sum(max(map(len, column)) + COLUMN_GAP for column in list(zip(*cells, strict=True))[:-1])
    for row in cells:
        lines: list[str] = []
        for clause in row[-1].split("; "):
            if lines and len(f"{lines[-1]}; {clause};") < WIDTH - taken:
                lines[-1] += f"; {clause}"
            else:
                lines.append(clause if len(f"{clause};") < WIDTH - taken else clause.replace(", ", ",\n"))
        row[-1] = ";\n".join(lines)


def range_text(counts: Sequence[float]) -> str:
    """Return `4,400 (3,612–4,903)`: the mean, and the lowest and the highest count if they differ."""
    low, high = (f"{count:,.0f}" for count in (min(counts), max(counts)))
    mean = fmean(counts)
    return low if low == high else f"{format_number(mean, 2) if mean < 10.0 else f'{mean:,.0f}'} ({low}–{high})"


class _RowText:
    """The last cell of a row."""

    def __init__(self, incident: IncidentRows, row: ImpactRow) -> None:
        self._row, self._case = row, incident.case
        is_random = incident.case.is_random
        self._groups = [[one] for own in row.by_run for one in own] if is_random else row.by_run
        """The impacts of each run, or of each episode of a random fault."""

    @property
    def text(self) -> str:
        if not self._row.by_run:
            return NO_EPISODE if self._case.is_random else NO_FAULT
        clauses = self._queue_clauses() if self._row.is_queue else self._flow_clauses()
        return "; ".join([*self._episode_clauses(), *clauses, *self._carry_over_clauses(), *self._usual_clauses()])

    def _episode_clauses(self) -> Iterator[str]:
        if self._case.is_random:
            own = "" if self._case.shared_targets_text else self._case.targets_text(self._row.variant)
            yield f"{len(self._groups):,} episode{'s' if len(self._groups) > 1 else ''}{own and f' ({own})'}"

    def _carry_over_clauses(self) -> Iterator[str]:
        if not self._case.is_random and (count := sum(own[0].is_carried_over for own in self._groups)):
            some = f" in {self._share(count)}" if count < len(self._groups) else ""
            yield f"this includes what was left of the previous incident{some}"

    def _usual_clauses(self) -> Iterator[str]:
        usual = fmean(sum(one.usual for one in own) for own in self._groups)
        counted = fmean(sum(sum(one.excess.values()) for one in own) for own in self._groups)
        if usual >= max(NOTABLE_USUAL * counted, 0.5):
            yield f"{usual:,.0f} more count as usual"

    def _clock(self, *times_s: float) -> str:
        return clock_text(times_s, self._case.end_s)

    def _share(self, count: int) -> str:
        return f"{count:,} of {len(self._groups):,} runs"

    def _flow_clauses(self) -> Iterator[str]:
        if harmed := [[one.harm for one in own if one.harm] for own in self._groups if any(one.harm for one in own)]:
            some = f" in {self._share(len(harmed))}" if len(harmed) < len(self._groups) else ""
            if self._case.is_random:
                yield f"harm for {format_quantity(self._row.value('harm_duration'), 'time', 2)} per episode"
            else:
                starts_s, ends_s = [own[0].from_s for own in harmed], [own[-1].to_s for own in harmed]
                course = self._lull_text() or self._bulk_text(min(starts_s), ends_s)
                yield f"harm {self._span_text(starts_s, ends_s)}{some}{course}"
            yield from self._open_ends("recovered")
        if slow := self._row.slowness:
            usual = f"against {time_text(slow.earlier_mean_s)} before"
            yield f"mean latency {time_text(slow.mean_s)} in {self._clock(slow.from_s, slow.to_s)}, {usual}"

    def _span_text(self, starts_s: Sequence[float], ends_s: Sequence[float]) -> str:
        """Return the start and the end, each as a range if the runs differ."""
        from_s, last_from_s = min(starts_s), max(starts_s)
        start = self._clock(from_s, last_from_s) if last_from_s - from_s > SAME_START_S else self._clock(from_s)
        if math.inf in ends_s:
            return f"from {start}"
        if min(ends_s) < max(ends_s) or last_from_s - from_s > SAME_START_S:
            return f"from {start} until {self._clock(min(ends_s), max(ends_s))}"
        return self._clock(from_s, ends_s[0]) if ends_s[0] > from_s else f"at {start}"

    def _lull_text(self) -> str:
        """Return `, with a lull in 42–80 s` if all runs with harm share the time of their longest lull."""
        by_run = [[lull for one in own for lull in one.lulls] for own in self._groups if any(one.harm for one in own)]
        if not any(by_run):
            return ""
        longest = [max(own, key=lambda lull: lull.to_s - lull.from_s, default=Span(math.inf, 0.0)) for own in by_run]
        from_s, to_s = max(lull.from_s for lull in longest), min(lull.to_s for lull in longest)
        is_only_one = from_s < to_s and all(len(own) == 1 for own in by_run)
        return f", with a lull in {self._clock(from_s, to_s)}" if is_only_one else ", with lulls"

    def _bulk_text(self, from_s: float, ends_s: Sequence[float]) -> str:
        """Return `, 90 % of it by 57 s` if a long harm was mostly over early."""
        by_s = max(one.mostly_by_s for own in self._groups for one in own if one.harm)
        length_s = min(*ends_s, *(own[-1].until_s for own in self._groups)) - from_s
        is_early = by_s - from_s <= EARLY * length_s and all(len(own) == 1 for own in self._groups)
        return (
            f", {share_text(MOST)} of it by {self._clock(max(by_s, from_s))}" if is_early and length_s >= LONG_S else ""
        )

    def _open_ends(self, verb: str) -> Iterator[str]:
        lasts = (own[-1] for own in self._groups if not own[-1].has_recovered)
        # An episode that the end of the run has cut off had no time to recover.
        if not (open_ends := [one for one in lasts if not (one.incident.is_random and math.isinf(one.incident.to_s))]):
            return
        ends_s = [impact.until_s for impact in open_ends]
        if self._case.is_random:
            yield f"{len(open_ends):,} not {verb} before the next episode or the end"
        else:
            some = f"{self._share(len(open_ends))} had " if len(open_ends) < len(self._groups) else ""
            yield f"{some}not {verb} at {self._clock(min(ends_s), max(ends_s))}"

    def _queue_clauses(self) -> Iterator[str]:
        yield f"backlog peaks at {range_text(self._row.each('peak_backlog'))} messages"
        drained_s = [time_s for time_s in self._row.each("drained") if math.isfinite(time_s)]
        if drained_s and not self._case.is_random:
            some = f" in {self._share(len(drained_s))}" if len(drained_s) < len(self._groups) else ""
            yield f"drained at {self._clock(min(drained_s), max(drained_s))}{some}"
        yield from self._open_ends("drained")


def incident_json(incident: IncidentRows) -> dict[str, object]:
    """Return an incident of a single variant with the measures of `select`. Times are in seconds."""

    def measures(row: ImpactRow) -> Sequence[str]:
        return ("peak_backlog", "drained") if row.is_queue else (*COUNTS, "harm_start", "harm_end", "harm_duration")

    rows = [
        {"subject": row.subject.label, **{name: row.value(name) for name in measures(row)}} for row in incident.rows
    ]
    return {"title": " ".join(incident.case.title.split()), "is_random": incident.case.is_random, "rows": rows}
