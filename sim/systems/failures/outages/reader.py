"""Read the file that `outages` names."""

import math
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from sim.core.errors import DsimError
from sim.core.long_durations import format_rounded_duration
from sim.core.spans import merged_spans
from sim.core.traffic.rate_tables.rows import count_text
from sim.core.traffic.time_columns import DAY_S, WEEK_S
from sim.model.forms import MistakeError, inside
from sim.systems.failures.outages.columns import (
    EventColumns,
    SpanColumns,
    has_duration_column,
    target_column,
    time_columns,
)
from sim.systems.failures.outages.events import RowOutage, pair_events, read_events
from sim.systems.failures.outages.form import OutagesForm
from sim.systems.failures.outages.open_incidents import check_open_incidents
from sim.systems.failures.outages.record import EVERY_TARGET, OutageRecord, Spans
from sim.systems.failures.outages.split_dates import join_split_dates
from sim.systems.failures.outages.table import OutageTable
from sim.systems.failures.outages.times import Times, check_unit_is_used, read_durations_s, read_instant_s, read_times

MIN_RESAMPLED_WEEKS = 4
"""A shorter record has too few different weeks to show how they vary."""
DECIMALS = 6
"""Times are rounded to microseconds, which is the precision of a date in float64."""


def read_record(path: Path, form: OutagesForm) -> OutageRecord:
    """Read a file of outages. Raises: DsimError for the file, and MistakesError for a key that does not fit it."""
    table = OutageTable(path)
    undated_ends = join_split_dates(table)
    columns, is_selected = time_columns(table, form), table.select(form.where or {})
    targets = _read_targets(table, form, is_selected)
    if isinstance(columns, SpanColumns):
        times, outages = _read_spans(table, form, columns, is_selected, has_undated_ends=columns.end in undated_ends)
        check_open_incidents(table, columns.end, outages, targets)
    else:
        times, outages = _read_events(table, form, columns, is_selected, targets)
    if unended := [outage.row for outage in outages if np.isinf(outage.end_s)]:
        text = f"has {count_text(len(unended), 'outage')} without an end"
        table.warn(text, "Such an outage lasts until the end of the record", unended)
    check_unit_is_used(table, columns.numeric, form.unit)
    from_s, length_s = _observed_period(form, times, outages)
    spans_s = _spans_by_target(table, outages, targets, from_s, length_s)
    if form.resample and length_s < MIN_RESAMPLED_WEEKS * WEEK_S:
        with inside("resample"):
            raise MistakeError(
                f"the record in {path.name} covers {format_rounded_duration(length_s)}; must cover at least "
                f"{MIN_RESAMPLED_WEEKS} weeks to be resampled in weeks; remove resample to replay it"
            )
    names = tuple(dict.fromkeys(filter(None, targets)))
    stream = f"outages:{table.digest()}" if form.resample else ""
    is_length_given = form.length is not None
    return OutageRecord(path.name, spans_s, names, length_s, is_length_given, form.resample, stream, (*table.warnings,))


def _read_targets(table: OutageTable, form: OutagesForm, is_selected: np.ndarray) -> list[str]:
    """Return the target of each row."""
    if (column := target_column(table, form)) is None:
        return [EVERY_TARGET] * len(table)
    targets = table.texts(column)
    for row in np.flatnonzero(is_selected).tolist():
        if not targets[row]:
            raise table.cell_error(column, row, "must name the target of the outage; add it, or remove the row")
    return targets


def _read_spans(
    table: OutageTable, form: OutagesForm, columns: SpanColumns, is_selected: np.ndarray, *, has_undated_ends: bool
) -> tuple[Times, list[RowOutage]]:
    """Return the times of all rows and the selected outages, from a file with one row for each outage."""
    if columns.has_durations:
        times = read_times(table, [columns.start], is_selected, form.unit, has_durations=True)
        durations_s = read_durations_s(table, columns.end, form.unit)
        times = times._replace(values_s=np.concatenate([times.values_s, times.values_s + durations_s]))
    else:
        times = read_times(table, columns.numeric, is_selected, form.unit, has_durations=has_duration_column(table))
    if has_undated_ends:  # an outage from 23:30 to 00:15 ends on the next day
        times.values_s[1, times.values_s[1] < times.values_s[0]] += DAY_S
    starts_s, ends_s = np.where(np.isnan(times.values_s), np.inf, times.values_s)
    if (is_reversed := is_selected & (ends_s < starts_s)).any():
        row = int(is_reversed.argmax())
        raise table.cell_error(columns.end, row, f"must not be before the start, {table.texts(columns.start)[row]}")
    return times, [RowOutage(row, starts_s[row], ends_s[row]) for row in np.flatnonzero(is_selected).tolist()]


def _read_events(
    table: OutageTable, form: OutagesForm, columns: EventColumns, is_selected: np.ndarray, targets: Sequence[str]
) -> tuple[Times, list[RowOutage]]:
    """Return the times of all rows and the selected outages, from a file with separate rows for starts and ends."""
    times = read_times(table, [columns.time], is_selected, form.unit)
    events = read_events(table, columns.event, form, np.flatnonzero(is_selected).tolist(), times.values_s[0].tolist())
    return times, pair_events(table, columns.event, events, targets)


def _observed_period(form: OutagesForm, times: Times, outages: Sequence[RowOutage]) -> tuple[float, float]:
    """Return the start of the record on the axis of the file, and its length.

    The outages are a sample of a longer time, so an edge that neither a key nor the file states lies half a mean gap
    from them. Rows outside the filter count too, so that all entries with this file have the same time.
    A record of a week or more begins at midnight and has whole days, so that its outages keep their time of day.
    """
    instants_s = np.unique(times.values_s[np.isfinite(times.values_s)])
    first_s, last_s, gaps = float(instants_s[0]), float(instants_s[-1]), (len(instants_s) - 1) // 2
    gap_s, has_whole_days = (
        (last_s - first_s) / gaps if gaps else 0.0,
        max(last_s - first_s, form.length or 0) >= WEEK_S,
    )
    if form.from_ is not None:
        with inside("from"):
            from_s = read_instant_s(form.from_, times, form.unit)
    elif not times.are_dates:
        from_s = 0.0
    elif any(np.isinf(outage.start_s) for outage in outages):
        from_s = first_s
    else:
        from_s = first_s - round(max(form.length - (last_s - first_s), 0.0) if form.length else gap_s) / 2.0
        midnight_s = DAY_S * min(round(from_s / DAY_S), math.ceil(first_s / DAY_S) - 1)
        from_s = midnight_s if has_whole_days and last_s <= midnight_s + (form.length or math.inf) else from_s
    if form.length or any(np.isinf(outage.end_s) for outage in outages):
        return from_s, float(np.round(form.length or last_s - from_s, DECIMALS))
    lead_s = first_s - from_s
    length_s = last_s - from_s + max(gap_s - max(lead_s, 0.0), (gap_s or lead_s) / 2.0, 0.0)
    days = max(round(length_s / DAY_S), math.floor((last_s - from_s) / DAY_S) + 1)
    return from_s, days * DAY_S if has_whole_days else float(np.round(length_s, DECIMALS))


def _spans_by_target(
    table: OutageTable, outages: Sequence[RowOutage], targets: Sequence[str], from_s: float, length_s: float
) -> dict[str, Spans]:
    """Return the merged outages of each target, cut to the record."""
    if instant := [outage.row for outage in outages if outage.start_s == outage.end_s]:
        table.warn(f"has {count_text(len(instant), 'outage')} of zero length", "Such outages are left out", instant)
    edges_s = np.array([(outage.start_s, outage.end_s) for outage in outages]) - from_s
    edges_s = edges_s.round(DECIMALS).clip(0.0, max(length_s, 0.0))
    has_length = edges_s[:, 0] < edges_s[:, 1]
    if not has_length.any():
        problem = (
            "only outages of zero length" if len(instant) == len(outages) else "no outage within from: and length:"
        )
        raise DsimError(f"{table.path}: has {problem}; must have at least one outage that lasts for some time")
    positions: defaultdict[str, list[int]] = defaultdict(list)
    for position in np.flatnonzero(has_length).tolist():
        positions[targets[outages[position].row]].append(position)
    return {name: tuple(map(tuple, merged_spans(*edges_s[own].T).tolist())) for name, own in positions.items()}
