"""The traffic classes and flows whose availability is estimated, and their counts in a run."""

import math
from collections.abc import Iterator, Sequence
from functools import cache

import numpy as np

from sim.core.traffic import Closed
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.period_table import (
    CLIENT_OUTCOMES,
    CLIENT_TIME,
    COUNTS,
    DISCONNECTED_TIME,
    UNSENT,
    FlowPeriods,
    SeriesKey,
)
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import DISCONNECTED, Subject, subject_named
from sim.experiment.long_run.latencies import Histograms, first_bin_from
from sim.experiment.long_run.load import Loads
from sim.experiment.long_run.questions import Question, questions_of
from sim.model import Model, Source

OFFERED, BAD, FAILED, LATENCY = COLUMNS = range(4)
"""All items, those that failed or were late, those that failed, and the total latency of the others in seconds."""
ITEMS, HARMS = slice(OFFERED, FAILED + 1), slice(BAD, FAILED + 1)
LEAST_RATE_PER_S = 1e-12
_OFFERED_COLUMNS = [COUNTS.index(name) for name in (*CLIENT_OUTCOMES, "unfinished")]


class Subjects:
    """The subjects of one model. A long-lived client counts each of its seconds as an item, bad if disconnected.

    The subjects that get an error budget come first. Each question of a claim then repeats one of them, with its own
    meaning of bad.
    """

    def __init__(self, model: Model, pilot: Run, loads: Loads, pilot_load_s: np.ndarray) -> None:
        """`pilot_load_s` is the load in the measured time of the pilot run, as `Loads.between` gives it."""
        self._sources = {source.name: source for source in model.sources}
        senders = dict(self._listed(pilot))
        self.all, self.senders = list(senders), list(senders.values())
        """The subjects, and the traffic classes that send the requests of each; none for jobs."""
        self.questions: dict[int, Question] = {}
        for question in questions_of(model):
            if subject := self._subject_of(question, list(senders)):
                self.questions[len(self.all)] = question
                self.all.append(subject)
                self.senders.append(_asked_about(senders[subject], question))
        self._membership = cache(self._members)
        self.is_question = np.isin(range(len(self)), list(self.questions))
        self.is_open = np.array([bool(own) and not any(map(_is_closed, own)) for own in self.senders])
        """Whether the faults cannot change the number of a subject's items."""
        self.is_closed = np.array([bool(own) and all(map(_is_closed, own)) for own in self.senders])
        self._is_whole = np.array([subject.kind != "flow" and not subject.region for subject in self.all])
        self.is_class = self._is_whole & ~self.is_question
        self.deadlines_s = np.array([self._deadline_s(number) for number in range(len(self))])
        are_requests = [one.kind != "done" and bool(own) for one, own in zip(self.all, self.senders, strict=True)]
        are_timed = [
            number in self.questions and self.questions[number].is_about_latency for number in range(len(self))
        ]
        self.minds_waiting = np.isfinite(self.deadlines_s) | are_requests | are_timed
        """Whether it matters how long the items wait for a repair. A job without a deadline is done in the end."""
        self.rates_per_s = self._rates(model, pilot, loads, pilot_load_s)
        """The items per second without faults that follow each load curve; shape (1 + curves, subjects)."""

    def __len__(self) -> int:
        return len(self.all)

    def _listed(self, pilot: Run) -> Iterator[tuple[Subject, list[Source]]]:
        # Like a claim about all traffic, this leaves out the long-lived clients, unless there are no others.
        everyone = [one for one in self._sources.values() if not one.long_lived] or list(self._sources.values())
        yield Subject("source"), everyone
        yield from ((Subject("source", name), [source]) for name, source in self._sources.items())
        if pilot.all_work == "done":
            yield Subject("done"), everyone
            yield from ((Subject("done", name), [source]) for name, source in self._sources.items())
        for name, source in self._sources.items():
            if not source.long_lived:  # clients are counted only for their whole class
                yield from ((Subject("source", name, region), [source]) for region, _ in source.regions)
        for flow, scope in flows_of_run(pilot).items():
            owners = [self._sources[flow.origin]] if scope.kind == "request" else []
            if not any(owner.long_lived for owner in owners):
                regions = [region for owner in owners for region, _ in owner.regions]
                yield from ((Subject("flow", str(flow), region), owners) for region in ("", *regions))

    def _subject_of(self, question: Question, known: Sequence[Subject]) -> Subject | None:
        """Return the subject of a question. Long-lived clients have no requests here, only their connected time."""
        clients = [name for name, source in self._sources.items() if source.long_lived]
        is_about_clients = question.measure == DISCONNECTED and len(clients) == 1
        subject = subject_named(question.kind, clients[0] if is_about_clients else question.reference, known)
        has_requests = subject is not None and subject.name not in clients and len(clients) < len(self._sources)
        return subject if has_requests or is_about_clients else None

    def _deadline_s(self, number: int) -> float:
        """Return the time after which a subject's items are late; of several traffic classes, the longest."""
        if (question := self.questions.get(number)) and question.within_s is not None:
            return question.within_s
        senders = self.senders[number] if self.all[number].kind != "done" else ()  # the objective is for the response
        return max(filter(None, (source.slo_latency_s for source in senders)), default=math.inf)

    def _members(self, key: SeriesKey) -> np.ndarray:
        """Return for each subject whether it includes a series of items."""

        def includes(subject: Subject, senders: Sequence[Source]) -> bool:
            if subject.region not in ("", key.region):
                return False
            if subject.kind == "flow":
                return key.kind != "done" and subject.name == str(key.flow)
            is_own = any(source.name == key.source for source in senders)
            return is_own and key.kind == ("request" if subject.kind == "source" else "done")

        return np.array(list(map(includes, self.all, self.senders, strict=True)))

    def counts(self, table: FlowPeriods) -> tuple[np.ndarray, Histograms]:
        """Return the items that began in each period of a run, with shape (periods, subjects, `COLUMNS`), and the
        latencies that the questions need."""
        counts = np.zeros((len(table.lengths_s), len(self), len(COLUMNS)))
        for key, own in self._series(table):
            counts[:, self._membership(key)] += own[:, None]
        timed = [number for number, one in self.questions.items() if one.is_about_latency or one.within_s != math.inf]
        series = {number: [n for n, key in enumerate(table.keys) if self._membership(key)[number]] for number in timed}
        latencies = Histograms.of(table, series)
        slow = latencies.slow_counts(counts.shape[:2], first_bin_from(self.deadlines_s))
        for number, question in self.questions.items():
            failed = counts[:, number, FAILED]
            late = counts[:, number, BAD] - failed if question.within_s is None else slow[:, number]
            counts[:, number, BAD] = late + failed * question.counts_failures
        return counts, latencies

    def _series(self, table: FlowPeriods) -> Iterator[tuple[SeriesKey, np.ndarray]]:
        """Yield each series with its counts, of shape (periods, `COLUMNS`)."""
        offered = table.counts[:, _OFFERED_COLUMNS].sum(axis=1)
        bad, failed = (offered - table.counts[:, COUNTS.index(name)] for name in ("good", "ok"))
        cells = np.column_stack([offered, bad, failed, table.latency_total_s])
        for key, first, stop in zip(table.keys, table.first_cell, table.first_cell[1:], strict=False):
            source = self._sources.get(key.source)
            if key.kind == "flow" or not (source and source.long_lived):
                own = np.zeros((len(table.lengths_s), len(COLUMNS)))
                np.add.at(own, table.period[first:stop], cells[first:stop])
                yield key, own
        nothing = np.zeros((len(table.lengths_s), len(table.work_keys)))
        unsent, client_s, lost_s = (table.work.get(name, nothing) for name in (UNSENT, CLIENT_TIME, DISCONNECTED_TIME))
        for column, key in enumerate(table.work_keys):
            if key.kind == "request":
                items, lost = (client_s, lost_s) if self._sources[key.source].long_lived else (unsent, unsent)
                own = np.column_stack([items[:, column], lost[:, column], lost[:, column], nothing[:, column]])
                yield from ((key, own), (SeriesKey("done", None, key.source, key.region), own))

    def _rates(self, model: Model, pilot: Run, loads: Loads, pilot_load_s: np.ndarray) -> np.ndarray:
        """Return `rates_per_s`: as the scenario states them, or else as the pilot has measured them."""
        rates_per_s = np.zeros((1 + len(loads.curves), len(self)))
        for key, own in self._series(pilot._flow_periods) if pilot._flow_periods else ():
            if (load_s := pilot_load_s[column := loads.columns.get(key.source, 0)]) > 0.0:
                rates_per_s[column] += self._membership(key) * own[:, OFFERED].sum() / load_s
        for number, senders in enumerate(self.senders):
            stated_per_s = np.zeros(len(rates_per_s))
            for source in senders:
                if curve := loads.curves.get(source.name):
                    stated_per_s[loads.columns[source.name]] = curve.mean_per_s
                elif self.is_open[number] and not source.long_lived:
                    stated_per_s[0] += source.arrivals.mean_rate(model.run.duration_s)
            is_stated = (stated_per_s > 0.0) & (self._is_whole[number] | (rates_per_s[:, number] == 0.0))
            rates_per_s[is_stated, number] = stated_per_s[is_stated]
        rates_per_s[0, ~rates_per_s.any(axis=0)] = LEAST_RATE_PER_S
        return rates_per_s


def _is_closed(source: Source) -> bool:
    return isinstance(source.arrivals, Closed) and not source.long_lived


def _asked_about(senders: list[Source], question: Question) -> list[Source]:
    """Return the traffic classes of a question. As in the runs, the latency of all traffic has no scheduled jobs."""
    without_jobs = [source for source in senders if not source.is_scheduled]
    return without_jobs if question.is_about_latency and without_jobs else senders
