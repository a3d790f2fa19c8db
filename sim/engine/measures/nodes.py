"""Measures of node drains, and of pods that wait for a node."""

import math
from collections import deque
from collections.abc import Sequence

from sim.core.numbers import format_quantity
from sim.core.statistics import Averages, Estimate, Samples
from sim.core.words import listed
from sim.engine.measures.measure import Measure, MeasureInput, register
from sim.engine.observed import journal
from sim.engine.observed.run import Run


@register
class DrainTime(Measure):
    """The duration of the longest drain; infinite if it had not ended when the run did."""

    name, claim, label, heading = "drain_time_s", "drain_time", "drain time", "Drain"
    unit, better, place, whole_run_only = "time", "less", 63, True
    shared = "all traffic shares the nodes"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        ended_s = {line.subject: line.time_s for line in _events_before_end(run, journal.DRAIN_ENDED)}
        begun = _events_before_end(run, journal.DRAIN_BEGUN)
        return max((ended_s.get(line.subject, math.inf) - line.time_s for line in begun), default=math.nan)

    def samples(self, seen: MeasureInput) -> Samples:
        """Return the duration of the longest node drain in each run; all are nan unless every drain has ended."""
        values = [self.of_run(run, seen) for run in seen.runs]
        return Averages([math.nan] * len(values) if math.inf in values else values)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(_events_before_end(run, journal.DRAIN_BEGUN) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        runs = seen.runs
        evicted, forced = (
            sum(len(_events_before_end(run, event)) for run in runs) / len(runs)
            for event in (journal.EVICTION, journal.FORCED)
        )
        against = f", {round(forced, 1):g} against a budget" if forced else ""
        return f"complete after {self.text(of, spread=False)}; evictions: {round(evicted, 1):g}{against}"


@register
class PendingTime(Measure):
    """The longest time that an instance waited to be scheduled on a node. For an instance that is still pending, the
    wait counts until the end of the run."""

    name, claim, label, heading = "pending_s", "pending", "wait for a node", "Pending"
    unit, better, place, whole_run_only = "time", "less", 64, True
    shared = "all traffic shares the nodes"

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return _longest_wait_s(run)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(_events_before_end(run, journal.PENDING) for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        if not of.value:
            return "no instance waited for a node"
        added = sum(len(_events_before_end(run, journal.NODE_ADDED)) for run in seen.runs) / len(seen.runs)
        parts = [f"instances waited up to {self.text(of, spread=False)} for a node with room"]
        parts += [f"nodes added: {round(added, 1):g}"] if added else []
        left = next((waiting for run in seen.runs if (waiting := _pending_waits(run)[1])), {})
        return "; ".join([*parts, *(f"{len(since)} of {name} had no node at the end" for name, since in left.items())])


def _events_before_end(run: Run, event: str) -> list[journal.JournalEntry]:
    return [line for line in run.logged(event) if line.time_s <= run.end_s]


def blocked_drain_reason(run: Run) -> str:
    """Return why a drain had not ended when the run did, or an empty string."""
    blocked: dict[str, journal.JournalEntry] = {}
    is_stalled: dict[str, bool] = {}
    for line in (line for line in run.journal if line.component == journal.DRAIN and line.time_s <= run.end_s):
        if line.event == journal.BLOCKED:
            blocked[line.subject] = line
            is_stalled[line.subject] = False
        elif line.event == journal.STALLED:
            is_stalled[line.subject] = True
        elif line.event == journal.UNBLOCKED:
            del blocked[line.subject]
    worst = max(blocked.values(), key=lambda line: is_stalled[line.subject], default=None)
    if worst is not None and is_stalled[worst.subject]:
        return f"The drain cannot evict {worst.subject}: {worst.detail}"
    if len(_events_before_end(run, journal.DRAIN_ENDED)) == len(_events_before_end(run, journal.DRAIN_BEGUN)):
        return ""
    return "The drain was not complete when the run ended" + (f": {worst.detail}" if worst else "")


def pending_pods_sentence(runs: Sequence[Run]) -> str:
    """Return which pods waited for a node and for how long, or an empty string."""
    services = [{line.subject for line in _events_before_end(run, journal.PENDING)} for run in runs]
    if not any(services):
        return ""
    text = f"New pods of {listed(sorted(set[str]().union(*services)))} were pending, with no node that had room"
    text += f", for up to {format_quantity(max(map(_longest_wait_s, runs)), 'time', 2)}"
    if (count := sum(map(bool, services))) < len(runs):
        text += f" in {count} of {len(runs)} runs"
    left = [sum(map(len, _pending_waits(run)[1].values())) for run in runs]
    if not any(left):
        return text
    number = f"{max(left)} still {'was' if max(left) == 1 else 'were'}"
    return f"{text}; {'' if min(left) == max(left) else 'up to '}{number} at the end"


def _longest_wait_s(run: Run) -> float:
    ended, waiting = _pending_waits(run)
    return max([*ended, *(run.end_s - since[0] for since in waiting.values())], default=0.0)


def _pending_waits(run: Run) -> tuple[list[float], dict[str, deque[float]]]:
    """Return the durations of the completed waits in seconds, and by service the start times of those still pending."""
    ended: list[float] = []
    since: dict[str, deque[float]] = {}
    for line in (line for line in run.journal if line.component == journal.SCHEDULER and line.time_s <= run.end_s):
        if line.event == journal.PENDING:
            since.setdefault(line.subject, deque()).append(line.time_s)
        else:
            waiting = since[line.subject]
            ended.append(line.time_s - (waiting.popleft() if line.detail else waiting.pop()))
    return ended, {name: starts_s for name, starts_s in since.items() if starts_s}
