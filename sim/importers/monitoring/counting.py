"""Convert Prometheus counters to rates. A counter starts at 0 with its process; a decrease means a restart."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import accumulate, compress, pairwise
from pathlib import PurePath

import numpy as np

from sim.core.errors import DsimError
from sim.core.words import listed, truncate_names
from sim.importers.known import SystemFacts
from sim.importers.monitoring import families
from sim.importers.monitoring.families import CLOCKS, FILE, PROCESS, Metric, classify_metric
from sim.importers.monitoring.runtimes import runtime_gauges, runtime_label
from sim.importers.monitoring.series import MetricSeries

MIN_SCRAPE_INTERVAL_S = 2.0
"""Minimum time between two files for them to count as two scrapes of one process."""
MAX_STEPS = 288
_AS_RATES = {*families.SERVICE, *families.ROUTE, *families.METHOD, *families.STATUS, *families.ENDS, "le"} - {"job"}


@dataclass
class SeriesIncrease:
    """The increase of a series over the recording, or a quantile's value. `rate_series` is as in `MeasuredLoad`."""

    metric: Metric
    labels: dict[str, str]
    where: str
    amount: float
    per_s: float | None = None
    rate_series: tuple[np.ndarray, np.ndarray] | None = None

    def with_labels(self, labels: dict[str, str]) -> SeriesIncrease:
        return SeriesIncrease(self.metric, labels, self.where, self.amount, self.per_s, self.rate_series)


@dataclass
class Scrape:
    """The metrics in one file or one response. `written_s` is the file's modification time."""

    where: str
    series: list[MetricSeries]
    written_s: float | None
    is_query: bool = False
    is_incomplete: bool = False
    """Whether lines are missing, so that an absent series need not be 0."""
    clocks: dict[str, float] = field(init=False)

    def __post_init__(self) -> None:
        self.clocks = {entry.name: entry.last for entry in self.series if entry.name in CLOCKS}

    @cached_property
    def stem(self) -> str:
        return re.sub(r"[-_.]?(metrics|[0-9][-0-9T:_]*)", "", PurePath(self.where).name.partition(".")[0])

    @cached_property
    def reported_s(self) -> float | None:
        """The time of the scrape according to its own data, or None."""
        start_s, up_s = self.clocks.get(CLOCKS[0]), self.clocks.get(CLOCKS[1])
        stamp_s = max((max(entry.points) for entry in self.series), default=0.0)
        return stamp_s or (up_s and (start_s or 0.0) + up_s)

    @property
    def at_s(self) -> float:
        return self.reported_s or self.written_s or 0.0

    @cached_property
    def counters(self) -> dict[object, float]:
        """The last value of each counter, by the key of its series."""
        return {entry.key: entry.last for entry in self.series if _is_counter(entry)}

    def follows(self, other: Scrape) -> bool:
        """Return whether this is a later scrape of the same process as `other`, or of its restart."""
        began_s = None if self.is_query or CLOCKS[0] not in other.clocks else self.clocks.get(CLOCKS[0])
        if began_s and began_s != other.clocks[CLOCKS[0]] and (began_s < other.at_s or self.stem != other.stem):
            return False
        if not (began_s or self.is_query) and self.at_s - other.at_s < MIN_SCRAPE_INTERVAL_S:
            return False
        shared = self.counters.keys() & other.counters.keys()
        expected = min(len(self.counters), len(other.counters)) if self.is_incomplete else len(other.counters)
        if len(shared) <= expected / 2:
            return False
        is_certain = began_s or self.is_query or self.stem == other.stem
        return bool(is_certain or all(self.counters[key] >= other.counters[key] for key in shared))


def _is_counter(series: MetricSeries) -> bool:
    metric = classify_metric(series.name)
    return metric is not None and metric.piece != "quantile"


def series_increases(scrapes: Sequence[Scrape], known: SystemFacts, left_out: list[str]) -> list[SeriesIncrease]:
    """Return the increase of each series. Assumptions are noted in `known`, and unidentifiable query results in
    `left_out`."""
    processes: list[list[Scrape]] = []
    for scrape in sorted(scrapes, key=lambda scrape: (scrape.at_s, sum(scrape.counters.values()))):
        if same := next((process for process in processes if scrape.follows(process[-1])), None):
            same.append(scrape)
        else:
            processes.append([scrape])
    stems = {process[0].stem for process in processes if not process[0].is_query}
    queried = runtime_gauges([entry for scrape in scrapes if scrape.is_query for entry in scrape.series])
    found: list[SeriesIncrease] = []
    for number, process in enumerate(processes):
        ours = (
            {FILE: process[0].stem if len(stems) > 1 else "", PROCESS: str(number)} if not process[0].is_query else {}
        )
        gauges = queried if process[0].is_query else runtime_gauges(process[-1].series)
        try:
            found += [
                increase.with_labels(ours | increase.labels | runtime_label(increase.labels, gauges))
                for increase in _process_increases(process, known)
            ]
        except DsimError as error:
            left_out.append(str(error))
    return found


def _process_increases(scrapes: list[Scrape], known: SystemFacts) -> Iterator[SeriesIncrease]:
    if (
        len(scrapes) > 1
        and not all(scrape.reported_s for scrape in scrapes)
        and scrapes[-1].at_s - scrapes[0].at_s < MIN_SCRAPE_INTERVAL_S
    ):
        scrapes = scrapes[-1:]
    is_whole = [not scrape.is_incomplete for scrape in scrapes]
    scrapes = list(compress(scrapes, is_whole)) if sum(is_whole) > 1 else scrapes
    where, series = listed(truncate_names([scrape.where for scrape in scrapes], 2)), _merge_scrapes(scrapes)
    times: dict[str, set[float]] = defaultdict(set)
    for entry in series:
        times[entry.name].update(entry.points)
    grids = {name: _time_grid(moments) for name, moments in times.items()}
    ages_s = _ages_s(scrapes[-1], known) if all(len(grid) == 1 for grid in grids.values()) else {}
    if len(scrapes) > 1 and not all(scrape.reported_s for scrape in scrapes):
        apart = f"{scrapes[-1].at_s - scrapes[0].at_s:,.0f} s"
        known.notes.append(
            f"{where} have no timestamps; judging by the dates of the files, they are scrapes {apart} apart."
        )
    nameless = [entry for entry in series if not entry.name]
    guess = _guess_metric(nameless, where, known) if nameless else None
    are_rates = not all(_only_rises(entry) for entry in nameless)
    for entry in series:
        if (metric := classify_metric(entry.name) if entry.name else guess) is None:
            continue
        if metric.piece == "quantile":
            if "quantile" in entry.labels:
                yield SeriesIncrease(metric, entry.labels, where, entry.last)
        elif re.search(r":i?rate", entry.name) or (not entry.name and are_rates):
            yield _increase_from_rates(metric, entry, where, grids[entry.name])
        elif len(grids[entry.name]) > 1:
            yield _counter_increase(metric, entry, where, grids[entry.name])
        else:
            age_s = ages_s.get(entry.labels.get("instance", ""))
            yield SeriesIncrease(
                metric, entry.labels, where, max(entry.last, 0.0), max(entry.last, 0.0) / age_s if age_s else None
            )


def _merge_scrapes(scrapes: list[Scrape]) -> list[MetricSeries]:
    """Merge the scrapes of one process into series. A counter that an earlier scrape lacks was 0 then.

    A series that an incomplete scrape lacks is dropped, since its increase is unknown.
    """
    found: dict[object, MetricSeries] = {}
    for before, scrape in zip([None, *scrapes], scrapes, strict=False):
        for entry in scrape.series:
            if (merged := found.get(entry.key)) is None:
                start = {before.at_s: 0.0} if before and not scrape.is_query else {}
                merged = found[entry.key] = MetricSeries(entry.name, entry.labels, start)
            for at_s, value in entry.points.items():
                merged.points[at_s or scrape.at_s] = value
    for scrape in (scrape for scrape in scrapes if scrape.is_incomplete):
        found = {entry.key: found[entry.key] for entry in scrape.series if entry.key in found}
    last = found.values()
    if max((len(entry.points) for entry in last), default=0) == 1:  # targets are scraped one after the other
        return [MetricSeries(entry.name, entry.labels, {scrapes[-1].at_s: entry.last}) for entry in last]
    return list(last)


def _time_grid(times: set[float]) -> np.ndarray:
    ordered = np.array(sorted(times))
    return ordered if len(ordered) <= MAX_STEPS + 1 else np.linspace(ordered[0], ordered[-1], MAX_STEPS + 1)


def _ages_s(scrape: Scrape, known: SystemFacts) -> dict[str, float]:
    """Return the uptime of each instance. The time of Go's last GC, at most two minutes old, approximates the
    present."""
    starts_s = {entry.labels.get("instance", ""): entry.last for entry in scrape.series if entry.name == CLOCKS[0]}
    ups_s = {entry.labels.get("instance", ""): entry.last for entry in scrape.series if entry.name == CLOCKS[1]}
    collected_s = scrape.clocks.get(CLOCKS[2], 0.0)
    is_old = scrape.written_s is None or scrape.written_s - collected_s > 180.0
    now_s = scrape.reported_s or (collected_s if is_old else 0.0) or scrape.at_s
    found = {
        name: age_s
        for name, age_s in ({k: now_s - start_s for k, start_s in starts_s.items()} | ups_s).items()
        if age_s > 0
    }
    if found and not scrape.reported_s and now_s == scrape.written_s:
        known.warnings.append(
            f"{scrape.where} has no timestamps. Its rates are means from the start of the process to the date "
            f"of the file; "
            "if it was copied since, they are too low: give --rate, or two scrapes."
        )
    elif found:
        known.notes.append(f"The rates of {scrape.where} are means since the start of the process.")
    return found


def _counter_increase(metric: Metric, series: MetricSeries, where: str, grid: np.ndarray) -> SeriesIncrease:
    times_s, values = zip(*sorted(series.points.items()), strict=True)
    gains = (later - earlier if later >= earlier else max(later, 0.0) for earlier, later in pairwise(values))
    total = list(accumulate(gains, initial=0.0))
    rate_series = (grid, np.diff(np.interp(grid, times_s, total)) / np.diff(grid)) if metric.piece == "count" else None
    is_gone = times_s[-1] < grid[-1] - max(2.0 * (grid[-1] - grid[-2]), 120.0)
    labels = families.without_instance(series.labels) if is_gone and metric.kind != "cpu" else series.labels
    return SeriesIncrease(metric, labels, where, float(total[-1]), float(total[-1] / (grid[-1] - grid[0])), rate_series)


def _increase_from_rates(metric: Metric, series: MetricSeries, where: str, grid: np.ndarray) -> SeriesIncrease:
    """Integrate a series of rates. Each rate covers the step before it; a single rate is assumed to cover five
    minutes."""
    edges = np.concatenate([[grid[0] - (grid[1] - grid[0] if len(grid) > 1 else 300.0)], grid])
    times_s, values = np.array(sorted(series.points.items())).T
    rates = np.maximum(np.interp(grid, times_s, values, left=0.0, right=0.0), 0.0)
    amount = float(rates @ np.diff(edges))
    return SeriesIncrease(metric, series.labels, where, amount, amount / float(edges[-1] - edges[0]), (edges, rates))


def _only_rises(series: MetricSeries) -> bool:
    """Return whether a series behaves like a sum of counters and not like a rate."""
    values = np.array([series.points[at] for at in sorted(series.points)])
    is_whole = len(values) > 2 and not (values % 1.0).any()
    return bool(is_whole and np.mean(np.diff(values) < 0.0) < 0.05 and (values[-1] != values[0] or not values[0]))


def _guess_metric(series: list[MetricSeries], where: str, known: SystemFacts) -> Metric:
    """Guess the metric of unnamed series, as an expression returns them, from their labels. Raises: DsimError."""
    labels = {key for entry in series for key in entry.labels}
    if not labels & _AS_RATES and not labels <= {"job", "namespace"}:
        raise DsimError(
            f"{where}: has series without a name, by {listed(truncate_names(sorted(labels), 4))}, "
            f"so it is unknown whether they "
            'count requests; query counters as they are, such as {__name__=~"http_request_duration_seconds.*"}, '
            "or give the address of the server"
        )
    is_istio = any(key.startswith(("destination_", "source_")) for key in labels)
    unit_s = (1e-3 if is_istio else 1.0) * ("le" in labels)
    meaning = "counters of requests" if all(map(_only_rises, series)) else "requests a second, as rate() gives them"
    bounds = f", with le in {'milliseconds' if is_istio else 'seconds'}" if "le" in labels else ""
    known.warnings.append(f"{where} does not say what was queried. It was read as {meaning}{bounds}.")
    family = "buckets of a query" if unit_s else "a query"
    piece = "bucket" if unit_s else "count"
    return Metric("istio" if is_istio else "tempo" if "server" in labels else "served", family, piece, unit_s)
