"""From counters to rates. A counter counts since its process began; one that falls has begun again."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import PurePath

import numpy as np

from sim.core.errors import DsimError
from sim.core.words import first_few, listed
from sim.importers.known import SystemFacts
from sim.importers.monitoring import families
from sim.importers.monitoring.families import CLOCKS, FILE, PROCESS, Metric, metric_of
from sim.importers.monitoring.series import Series

APART_S = 2.0
"""Files that were written closer together are no two scrapes of one process."""
MOST_STEPS = 288
_AS_RATES = {*families.SERVICE, *families.ROUTE, *families.METHOD, *families.STATUS, *families.ENDS, "le"} - {"job"}


@dataclass
class Counted:
    """What a series gained; a quantile's value. `course` is as in `Load`."""

    metric: Metric
    labels: dict[str, str]
    where: str
    amount: float
    per_s: float | None = None
    rate_series: tuple[np.ndarray, np.ndarray] | None = None


@dataclass
class Scrape:
    """One file, or one answer of a process. `written_s`: when, by the file system."""

    where: str
    series: list[Series]
    written_s: float | None
    is_query: bool = False
    clocks: dict[str, float] = field(init=False)

    def __post_init__(self) -> None:
        self.clocks = {of.name: of.last for of in self.series if of.name in CLOCKS}

    @property
    def stem(self) -> str:
        return re.sub(r"[-_.]?(metrics|[0-9][-0-9T:_]*)", "", PurePath(self.where).name.partition(".")[0])

    @property
    def said_s(self) -> float | None:
        """When it was taken, if it says so itself."""
        start_s, up_s = self.clocks.get(CLOCKS[0]), self.clocks.get(CLOCKS[1])
        stamp_s = max((max(of.points) for of in self.series), default=0.0)
        return stamp_s or (up_s and (start_s or 0.0) + up_s)

    @property
    def at_s(self) -> float:
        return self.said_s or self.written_s or 0.0

    def follows(self, other: Scrape) -> bool:
        """Is it a later one of the same process, or of its restart?"""
        before = {of.key: of.last for of in other.series if _is_counter(of)}
        rises = [of.last >= before[of.key] for of in self.series if of.key in before]
        if len(rises) <= len(before) / 2:
            return False
        if not self.is_query and (began_s := self.clocks.get(CLOCKS[0])) and CLOCKS[0] in other.clocks:
            return began_s == other.clocks[CLOCKS[0]] or (began_s >= other.at_s and self.stem == other.stem)
        return self.is_query or (self.at_s - other.at_s >= APART_S and (self.stem == other.stem or all(rises)))


def _is_counter(series: Series) -> bool:
    metric = metric_of(series.name)
    return metric is not None and metric.piece != "quantile"


def counted(scrapes: Sequence[Scrape], known: SystemFacts, left_out: list[str]) -> list[Counted]:
    """What is assumed on the way is told in `known`; a result that may be anything, in `left_out`."""
    processes: list[list[Scrape]] = []
    for scrape in sorted(scrapes, key=lambda of: (of.at_s, sum(one.last for one in of.series if _is_counter(one)))):
        if same := next((of for of in processes if scrape.follows(of[-1])), None):
            same.append(scrape)
        else:
            processes.append([scrape])
    stems = {of[0].stem for of in processes if not of[0].is_query}
    found: list[Counted] = []
    for number, process in enumerate(processes):
        ours = (
            {FILE: process[0].stem if len(stems) > 1 else "", PROCESS: str(number)} if not process[0].is_query else {}
        )
        try:
            found += [replace(of, labels=ours | of.labels) for of in _of_process(process, known)]
        except DsimError as error:
            left_out.append(str(error))
    return found


def _of_process(scrapes: list[Scrape], known: SystemFacts) -> Iterator[Counted]:
    if len(scrapes) > 1 and not all(of.said_s for of in scrapes) and scrapes[-1].at_s - scrapes[0].at_s < APART_S:
        scrapes = scrapes[-1:]
    where, series = listed(first_few([of.where for of in scrapes], 2)), _merged(scrapes)
    times: dict[str, set[float]] = defaultdict(set)
    for of in series:
        times[of.name].update(of.points)
    grids = {name: _grid(of) for name, of in times.items()}
    ages_s = _ages_s(scrapes[-1], known) if all(len(of) == 1 for of in grids.values()) else {}
    if len(scrapes) > 1 and not all(of.said_s for of in scrapes):
        apart = f"{scrapes[-1].at_s - scrapes[0].at_s:,.0f} s"
        known.notes.append(f"{where} say no time; by the dates of the files, they are scrapes {apart} apart.")
    nameless = [of for of in series if not of.name]
    guess = _guessed(nameless, where, known) if nameless else None
    are_rates = not all(_only_rises(of) for of in nameless)
    for of in series:
        if (metric := metric_of(of.name) if of.name else guess) is None:
            continue
        if metric.piece == "quantile":
            yield from [Counted(metric, of.labels, where, of.last)] * ("quantile" in of.labels)
        elif re.search(r":i?rate", of.name) or (not of.name and are_rates):
            yield _of_rates(metric, of, where, grids[of.name])
        elif len(grids[of.name]) > 1:
            yield _of_counter(metric, of, where, grids[of.name])
        else:
            age_s = ages_s.get(of.labels.get("instance", ""))
            yield Counted(metric, of.labels, where, max(of.last, 0.0), max(of.last, 0.0) / age_s if age_s else None)


def _merged(scrapes: list[Scrape]) -> list[Series]:
    """A counter that an earlier scrape lacks was 0 then."""
    found: dict[object, Series] = {}
    for before, scrape in zip([None, *scrapes], scrapes, strict=False):
        for of in scrape.series:
            is_new = before is not None and not scrape.is_query and of.key not in found
            new = Series(of.name, of.labels, {before.at_s: 0.0} if before and is_new else {})
            found.setdefault(of.key, new).points.update({at or scrape.at_s: value for at, value in of.points.items()})
    last = found.values()
    if max((len(of.points) for of in last), default=0) == 1:  # targets are scraped one after the other
        return [Series(of.name, of.labels, {scrapes[-1].at_s: of.last}) for of in last]
    return list(last)


def _grid(times: set[float]) -> np.ndarray:
    ordered = np.array(sorted(times))
    return ordered if len(ordered) <= MOST_STEPS + 1 else np.linspace(ordered[0], ordered[-1], MOST_STEPS + 1)


def _ages_s(scrape: Scrape, known: SystemFacts) -> dict[str, float]:
    """For how long each instance has counted. Go collects its garbage at least every two minutes."""
    starts_s = {of.labels.get("instance", ""): of.last for of in scrape.series if of.name == CLOCKS[0]}
    ups_s = {of.labels.get("instance", ""): of.last for of in scrape.series if of.name == CLOCKS[1]}
    collected_s = scrape.clocks.get(CLOCKS[2], 0.0)
    is_old = scrape.written_s is None or scrape.written_s - collected_s > 180.0
    now_s = scrape.said_s or (collected_s if is_old else 0.0) or scrape.at_s
    found = {
        name: age_s for name, age_s in ({k: now_s - of for k, of in starts_s.items()} | ups_s).items() if age_s > 0
    }
    if found and not scrape.said_s and now_s == scrape.written_s:
        known.warnings.append(
            f"{scrape.where} says no time. Its rates are means from the start of the process to the date of the file; "
            "if it was copied since, they are too low: give --rate, or two scrapes."
        )
    elif found:
        known.notes.append(f"The rates of {scrape.where} are means since the start of the process.")
    return found


def _of_counter(metric: Metric, series: Series, where: str, grid: np.ndarray) -> Counted:
    times_s, values = np.array(sorted(series.points.items())).T
    gains = np.diff(values)
    total = np.concatenate([[0.0], np.cumsum(np.where(gains < 0.0, np.maximum(values[1:], 0.0), gains))])
    course = (grid, np.diff(np.interp(grid, times_s, total)) / np.diff(grid)) if metric.piece == "count" else None
    is_gone = times_s[-1] < grid[-1] - max(2.0 * (grid[-1] - grid[-2]), 120.0)
    labels = families.without_instance(series.labels) if is_gone and metric.kind != "cpu" else series.labels
    return Counted(metric, labels, where, float(total[-1]), float(total[-1] / (grid[-1] - grid[0])), course)


def _of_rates(metric: Metric, series: Series, where: str, grid: np.ndarray) -> Counted:
    """Each rate is that of the step before it; a single one is taken for that of five minutes."""
    edges = np.concatenate([[grid[0] - (grid[1] - grid[0] if len(grid) > 1 else 300.0)], grid])
    times_s, values = np.array(sorted(series.points.items())).T
    rates = np.maximum(np.interp(grid, times_s, values, left=0.0, right=0.0), 0.0)
    amount = float(rates @ np.diff(edges))
    return Counted(metric, series.labels, where, amount, amount / float(edges[-1] - edges[0]), (edges, rates))


def _only_rises(series: Series) -> bool:
    """As a sum of counters does, and no rate."""
    values = np.array([series.points[at] for at in sorted(series.points)])
    is_whole = len(values) > 2 and not (values % 1.0).any()
    return bool(is_whole and np.mean(np.diff(values) < 0.0) < 0.05 and (values[-1] != values[0] or not values[0]))


def _guessed(series: list[Series], where: str, known: SystemFacts) -> Metric:
    """The result of an expression has no name. Only its labels can tell that it is about requests."""
    labels = {key for of in series for key in of.labels}
    if not labels & _AS_RATES and not labels <= {"job", "namespace"}:
        raise DsimError(
            f"{where}: has series without a name, by {listed(first_few(sorted(labels), 4))}, so nothing says that they "
            'count requests; query counters as they are, such as {__name__=~"http_request_duration_seconds.*"}, '
            "or give the address of the server"
        )
    is_istio = any(key.startswith(("destination_", "source_")) for key in labels)
    unit_s = (1e-3 if is_istio else 1.0) * ("le" in labels)
    what = "counters of requests" if all(map(_only_rises, series)) else "requests a second, as rate() gives them"
    bounds = f", with le in {'milliseconds' if is_istio else 'seconds'}" * ("le" in labels)
    known.warnings.append(f"{where} does not say what was queried. It was taken for {what}{bounds}.")
    family = "buckets of a query" if unit_s else "a query"
    piece = "bucket" if unit_s else "count"
    return Metric("istio" if is_istio else "tempo" if "server" in labels else "served", family, piece, unit_s)
