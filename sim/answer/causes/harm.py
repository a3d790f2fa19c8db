"""The harm that a cause has to explain, measured in the same way in a run and in its reruns."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from statistics import fmean
from typing import ClassVar

import numpy as np

from sim.accounting.phrases import counted
from sim.accounting.window_counts import TracedRequests
from sim.answer.findings.queues import BACKLOG, QueueSummary
from sim.core.names import BacklogName
from sim.core.numbers import format_quantity
from sim.engine.measures import MEASURES, MeasureInput
from sim.engine.measures.effects import ViolationCount
from sim.engine.measures.messages import dropped_by_queue
from sim.engine.observed.backlog_growth import backlog_by_window
from sim.engine.observed.effects import RULE_VIOLATION, effect_counts, mean_count
from sim.engine.observed.impacts import consumed_backlogs
from sim.engine.observed.killed_jobs import KILLED_JOBS, killed_job_share, killed_jobs
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import CALLS, Blame, Run, Scope, combine_scopes
from sim.experiment.selection.levels import unfinished_messages
from sim.experiment.verdicts.concerns import Concern, harms

MIN_TRACED, MIN_TRACED_UNANIMOUS = 8, 4
"""Minimum number of traced requests for naming a cause. The lower number applies if all of them lead to the same
service."""
MIN_DELAY_S = 0.1
"""Without a latency objective, the slowest requests are explained only if they spend this long in one place."""
NOTABLE_SHARE = 0.005
"""The share of a traffic class's requests that must fail or be late before a run without faults counts as unhealthy."""
_SYMPTOMS = {
    "incomplete_share": "Answers lacked the replies of some calls",
    "disconnected_share": "Clients lost their connections",
}


def _sources(run: Run) -> list[Scope]:
    return [scope for scope in run.scopes if scope.kind == "source"]


def _bad_share(scopes: Sequence[Scope]) -> float:
    offered = sum(scope.intended_request_count for scope in scopes)
    return 1.0 - sum(scope.cohort.good for scope in scopes) / offered if offered else 0.0


def success_p99_s(runs: Sequence[Run]) -> float:
    """Return the p99 latency of the successful requests of all traffic; nan without any."""
    latency = combine_scopes([scope for run in runs for scope in _sources(run)]).latency
    return latency.quantile_s(0.99) if latency.count else math.nan


@dataclass(frozen=True)
class Harm:
    """The share of requests that fail or are late. Subclasses measure other kinds of harm."""

    is_notable: bool = True
    """False for a healthy run, which is not worth reruns."""
    noun: ClassVar[str] = "the failed or late requests"
    follows_bad_requests: ClassVar[bool] = True

    def amount(self, run: Run, outline: Outline) -> float:
        """Return the harm in one run. The time after an early stop counts as an outage."""
        completed = max(run.measured_s, 0.0) / (run.duration_s - run.warmup_s)
        return 1.0 - completed * (1.0 - _bad_share(_sources(run)))

    def text(self, amount: float) -> str:
        return format_quantity(amount, "share", 2)

    @property
    def label(self) -> str:
        return self.noun

    def symptom(self, runs: Sequence[Run], outline: Outline) -> str:
        """Return what was observed, for harm that has no critical path; otherwise ""."""
        return ""

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        """Return where the critical paths of the harmed requests end."""
        return [TracedRequests(run, blame) for blame in run.blame if blame.is_bad == self.follows_bad_requests]

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        """Return the harm in each time window. A request counts where it ends and where it spent its time."""
        columns = [columns for _, columns in run.windows.columns_of_kind("source")]
        ended = np.sum([one["failed"] + one["ok"] - one["good"] for one in columns], axis=0, dtype=float)
        if not ended.any():  # the requests are still waiting
            ended = np.cumsum(np.sum([one["offered"] - one["ok"] for one in columns], axis=0, dtype=float))
        delay_s = next((blame.spent_s for blame in run.blame if blame.is_bad), 0.0)
        lag = min(round(delay_s / 2 / outline.run.window_s), len(ended))
        return np.asarray((ended + np.append(ended[lag:], np.zeros(lag))) * _is_measured(run, outline))


def _is_measured(run: Run, outline: Outline) -> np.ndarray:
    return np.asarray(run.windows.start_s + outline.run.window_s > run.warmup_s)


@dataclass(frozen=True)
class Latency(Harm):
    """The p99 latency, in a run without failures or latency objectives."""

    noun = "the p99 latency"
    follows_bad_requests = False

    def amount(self, run: Run, outline: Outline) -> float:
        return float(np.nan_to_num(success_p99_s([run]), nan=run.duration_s))

    def text(self, amount: float) -> str:
        return format_quantity(amount, "time", 2)

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        """Return the slowest requests. A path that ends at a rejected attempt lacks the backoff after it, so the excess
        of the p99 over the median stands in for the time that it lost."""
        found = super().traced(run, outline)
        for index, (_, blame) in enumerate(found):
            is_retried = blame.how in ("fails", "dead", "barred") or blame.turned_away >= 0.5
            if is_retried and (latency := run.scope("source", blame.path[0]).latency).count:
                lost_s = max(blame.spent_s, latency.quantile_s(0.99) - latency.quantile_s(0.5))
                found[index] = TracedRequests(run, replace(blame, spent_s=lost_s))
        return found

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        times = [one["ok"] * one["latency_mean_s"] ** 2 for _, one in run.windows.columns_of_kind("source")]
        return np.asarray(np.nansum(times, axis=0) * _is_measured(run, outline))


@dataclass(frozen=True)
class Backlog(Harm):
    """The mean number of unfinished messages of one queue, beyond those that are normally in progress. A larger
    prefetch alone does not reduce it."""

    queue: str = ""
    _known_queues: frozenset[str] | None = field(default=None, kw_only=True, compare=False, repr=False)
    """The queues of the actual system. Any other that a rerun consumes counts too, since it holds moved messages."""
    noun = "the mean backlog"

    def amount(self, run: Run, outline: Outline) -> float:
        consumed = consumed_backlogs(run) if self._known_queues is not None else {}
        added = [name for name in consumed if name not in (self._known_queues or ())]
        return sum(_excess(unfinished_messages(run, name)) for name in (self.queue, *added))

    def text(self, amount: float) -> str:
        return counted(round(amount, 1), "message")

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        growth = self.by_window(run, outline)
        if not len(times_s := run.windows.start_s[growth > 0.0]):
            return []
        broker, period = BacklogName.parse(self.queue).queue.service, (float(times_s[0]), float(times_s[-1]))
        return [
            TracedRequests(
                run, Blame(True, "work", [broker, one.name], MIN_TRACED, growth.sum(), *period, 0.0, 0, 0, "", {})
            )
            for one in outline.consumers_of(self.queue)
        ]

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        backlog = backlog_by_window(run, outline, self.queue)
        if backlog.max(initial=0.0) < BACKLOG:  # the consumers may hold all messages, and share their cores among them
            backlog = unfinished_messages(run, self.queue)
        is_high = backlog >= min(BACKLOG, backlog.max(initial=0.0)) / 2
        return np.asarray(np.maximum(np.diff(backlog, prepend=0.0), 0.0) * is_high)


def _excess(unfinished: np.ndarray) -> float:
    normal = float(np.quantile(unfinished, 0.05))
    return float(np.maximum(unfinished - normal - 2.0 * math.sqrt(normal), 0.0).mean())


@dataclass(frozen=True)
class RuleViolations(Harm):
    """The number of requests that violate a rule for their business effects."""

    noun = "the rule violations"

    def amount(self, run: Run, outline: Outline) -> float:
        return mean_count([run])

    def text(self, amount: float) -> str:
        return format_quantity(amount)

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        """Return one group for each entry point, since a violation has no critical path."""
        calls = [scope.call for scope in run.scopes if scope.kind == "request"]
        return [
            TracedRequests(
                run, Blame(True, RULE_VIOLATION, path, MIN_TRACED, one.violations, *one[-2:], 0, 0, 0, "", {})
            )
            for path in ([call.caller.client, call.to.service] for call in calls)
            for one in effect_counts(run, path[:1])
            if one.violations
        ]

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        (counts,), start_s = effect_counts(run), run.windows.start_s
        is_within = (start_s + outline.run.window_s > counts.first_violation_s) & (start_s <= counts.last_violation_s)
        return np.asarray(is_within * counts.violations / max(is_within.sum(), 1))


@dataclass(frozen=True)
class _DroppedMessages(Backlog):
    """The messages that consumers give up on; `queue` drops the most."""

    noun = "the dropped messages"

    def amount(self, run: Run, outline: Outline) -> float:
        return sum(dropped_by_queue(run).values())

    def text(self, amount: float) -> str:
        return format_quantity(amount, digits=2)

    def symptom(self, runs: Sequence[Run], outline: Outline) -> str:
        count = fmean(dropped_by_queue(run)[self.queue] for run in runs)
        return f"The consumers of {self.queue} give up on {counted(count, 'message')} per run"

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        names = [service.name for service in outline.consumers_of(self.queue)]
        failed = sum(columns["failed"] for _, columns in run.windows.columns_of_scopes("service", names))
        weights = failed + np.full(len(run.windows), 1e-9)  # messages can also expire without failing
        return np.asarray(weights * dropped_by_queue(run)[self.queue] / weights.sum())


@dataclass(frozen=True)
class _KilledJobs(Harm):
    """The share of a consumer's jobs that are killed when its instances are stopped."""

    noun = "the killed jobs"

    def amount(self, run: Run, outline: Outline) -> float:
        return killed_job_share(run, outline.services)

    def symptom(self, runs: Sequence[Run], outline: Outline) -> str:
        found = [one for run in runs for one in killed_jobs(run, outline.services)]
        name = max(found, key=lambda one: one.share).service
        count = sum(one.killed for one in found if one.service == name) / len(runs)
        return f"Instances of {name} stop with work in progress, which kills {counted(count, 'job')} per run"

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        found = []
        for one in killed_jobs(run, outline.services):
            broker = BacklogName.parse(next(iter(outline.service(one.service).consumes))).queue.service
            period = min(one.stops_s, default=0.0), max(one.stops_s, default=run.end_s)
            blame = Blame(True, KILLED_JOBS, [broker, one.service], MIN_TRACED, one.killed, *period, 0, 0, 0, "", {})
            found.append(TracedRequests(run, blame))
        return found

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        amounts = np.zeros(len(run.windows))
        for one in killed_jobs(run, outline.services):
            windows = np.searchsorted(run.windows.start_s, one.stops_s, side="right") - 1
            np.add.at(amounts, windows, one.killed / max(len(windows), 1))
        return amounts


@dataclass(frozen=True, kw_only=True)
class ListedHarm(Harm):
    """Any other harm on the list of concerns, such as stale reads. Its `Blame.how` is the name of its metric."""

    concern: Concern

    @property
    def label(self) -> str:
        return f"the {self.concern.noun}"

    def amount(self, run: Run, outline: Outline) -> float:
        return float(np.nan_to_num(self.concern.of_run(run, _all_traffic([run], outline))))

    def text(self, amount: float) -> str:
        return self.concern.text(amount)

    def symptom(self, runs: Sequence[Run], outline: Outline) -> str:
        if phrase := _SYMPTOMS.get(self.concern.metric):  # the line `Outcome` has the figure
            return phrase
        return self.concern.headline.format(self.text(fmean(self.amount(run, outline) for run in runs)))

    def traced(self, run: Run, outline: Outline) -> list[TracedRequests]:
        """Return the calls that failed or, if the harm is to data or none did, the entry points."""
        calls = [scope for scope in run.scopes if scope.kind in CALLS and not scope.call.caller.probe]
        failed = [scope for scope in calls if scope.unsuccessful_count and self.concern.group == "requests"]
        found = []
        for scope in failed or (scope for scope in calls if scope.kind == "request"):
            path, count = [scope.call.caller.client, scope.call.to.service], max(scope.unsuccessful_count, 1)
            how = "silent" if scope.cohort.outcomes.get("timeout", 0) > count / 2 else "dead"
            period = run.warmup_s, run.end_s
            blame = Blame(
                True, how if failed else self.concern.metric, path, MIN_TRACED, count, *period, 0, 0, 0, "", {}
            )
            found.append(TracedRequests(run, blame))
        return found

    def by_window(self, run: Run, outline: Outline) -> np.ndarray:
        failed = sum(columns["failed"] for kind in CALLS for _, columns in run.windows.columns_of_kind(kind))
        return np.asarray((failed + 1e-6) * _is_measured(run, outline))


def _all_traffic(runs: Sequence[Run], outline: Outline) -> MeasureInput:
    names = [source.name for source in outline.sources]
    return MeasureInput(runs, names, services=outline.services, billing=outline.billing, outline=outline)


def other_harm(outline: Outline, runs: Sequence[Run]) -> ListedHarm | None:
    """Return the most serious harm that has no class of its own, preferring the one that `judge_by` names."""
    found = [concern for concern, _ in harms(_all_traffic(runs, outline)) if concern.is_explained]
    asked = [concern for concern in found if concern.metric == outline.run.judged_by]
    is_stale_by_design = any(cache.can_be_stale for cache in outline.caches)
    found = [one for one in found if not (is_stale_by_design and one.metric == "stale_read_share")]
    return ListedHarm(concern=(asked or found)[0]) if asked or found else None


def _repeated_messages(outline: Outline, runs: Sequence[Run]) -> ListedHarm | None:
    """Return the messages that are processed twice. Any crash repeats a few, so all other harm comes first."""
    found = (
        one for one, count in harms(_all_traffic(runs, outline)) if one.metric == "doubled" and count >= MIN_TRACED
    )
    return next((ListedHarm(concern=concern) for concern in found), None)


def _drops_many(runs: Sequence[Run], queue: QueueSummary) -> bool:
    published = fmean(run.scope("queue", queue.name).total.offered for run in runs)
    return queue.is_read and queue.given_up >= max(NOTABLE_SHARE * published, queue.longest / 10, MIN_TRACED_UNANIMOUS)


def _dropped_messages(runs: Sequence[Run], queues: Sequence[QueueSummary]) -> Harm | None:
    dropping = [queue for queue in queues if _drops_many(runs, queue)]
    return _DroppedMessages(queue=max(dropping, key=lambda queue: queue.given_up).name) if dropping else None


def harm_to_data(outline: Outline, runs: Sequence[Run], queues: Sequence[QueueSummary]) -> Harm | None:
    """Return the harm to data, which can have another mechanism than the failed requests beside it."""
    if mean_count(runs):
        return RuleViolations()
    other = other_harm(outline, runs)
    return other if other and other.concern.group == "data" else _dropped_messages(runs, queues)


def find_harm(
    outline: Outline, runs: Sequence[Run], queues: Sequence[QueueSummary] = (), *, is_latency_growing: bool = False
) -> Harm | None:
    """Return the most serious kind of harm in these runs, or None if there is nothing to explain."""
    bad = [blame for run in runs for blame in run.blame if blame.is_bad]
    followed, is_unanimous = sum(blame.followed for blame in bad), len({blame.path[-1] for blame in bad}) == 1
    classes = ([run.scope("source", source.name) for run in runs] for source in outline.sources)
    is_failing = bool(bad) and any(_is_failing(scopes) for scopes in classes)
    if mean_count(runs) and (not is_failing or isinstance(MEASURES.get(outline.run.judged_by), ViolationCount)):
        return RuleViolations()
    other = other_harm(outline, runs)
    if other and other.concern.metric == outline.run.judged_by:
        return other
    if is_failing:
        return Harm()
    if dropped := _dropped_messages(runs, queues):
        return dropped
    if runs and fmean(killed_job_share(run, outline.services) for run in runs) > NOTABLE_SHARE:
        return _KilledJobs()
    backlog = max((queue for queue in queues if queue.has_backlog), key=lambda queue: queue.oldest_s, default=None)
    if backlog:
        return Backlog(queue=backlog.name, _known_queues=frozenset(queue.name for queue in queues))
    if other:
        return other
    if followed >= (MIN_TRACED_UNANIMOUS if is_unanimous else MIN_TRACED):
        return Harm(any(run.faults for run in runs) or any(source.spikes for source in outline.sources))
    if repeated := _repeated_messages(outline, runs):
        return repeated
    slow = [one.blame for run in runs for one in Latency().traced(run, outline)]
    if sum(blame.followed for blame in slow) < MIN_TRACED or all(source.slo_latency_s for source in outline.sources):
        return None
    is_felt = fmean([blame.spent_s >= MIN_DELAY_S for blame in slow], [blame.requests for blame in slow]) >= 0.5
    return Latency(is_latency_growing) if is_felt else None


def _is_failing(scopes: Sequence[Scope]) -> bool:
    share = _bad_share(scopes)
    return share >= NOTABLE_SHARE and share * sum(scope.intended_request_count for scope in scopes) >= MIN_TRACED
