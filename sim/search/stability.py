"""The condition that every claim of a search implies: the system recovers, no backlog grows without bound, and no
consumer keeps up only by dropping messages.

From the second to the last quarter of a steady period, the mean length of a stable queue stays the same. At a
utilization of exactly 1 it grows like the square root of time, by 53 %, and under overload linearly, by 133 %. These
figures depend neither on the length of the run nor on the queue's share of the traffic.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, pairwise
from typing import NamedTuple

import numpy as np

from sim.answer.findings.trends import summarize_collapses
from sim.engine.measures.messages import dropped_by_queue
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.backlog_growth import backlog_by_window
from sim.engine.observed.collapse import find_final_failure, split_windows
from sim.engine.observed.flows import services_behind_queues
from sim.engine.observed.impacts import consumed_backlogs
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment.selection.activity import activities
from sim.experiment.selection.levels import instance_names, oldest_message_s, requests_in_flight
from sim.experiment.selection.resources import consumer_families
from sim.experiment.selection.use import Use
from sim.experiment.verdicts.concerns import NOTABLE_SHARE
from sim.model import Model
from sim.scenario.analysis import Explanation, explain

GROWTH = 0.01
"""A saturated system does not keep up if more than this share of the requests only adds to the backlog."""
ALLOWED_RISE = 0.3
"""Share by which a backlog may grow from the second to the last quarter of a steady period."""
SLACK_MESSAGES, SLACK_REQUESTS = 2.0, 15.0
"""Further growth that is always allowed. Requests get more, since the claim itself sees how long they wait."""
NOISE = 0.5
"""Growth below this share of its allowance is ignored, so that it does not steer a search."""
NEVER_IDLE = 0.98
"""Under a varying load, consumers keep up with the mean demand if their utilization is below this."""
SHORTEST_PERIOD = 0.25
"""Smallest share of a run over which growth is judged."""


@dataclass(frozen=True, slots=True)
class NoBacklogGrowthGoal:
    """The condition that the backlog of a traffic class or queue must not grow throughout the run."""

    source: str

    def amount_and_allowance(self, run: Run) -> tuple[float, float]:
        windows = scope_outcome_windows(run, run.all_work, self.source)
        came, went = (
            float(counts[windows.measured].sum()) for counts in (windows.offered, windows.ended + windows.cancelled)
        )
        return max(came - went, 0.0) / GROWTH, came


class Instability(NamedTuple):
    """One way in which runs can be unstable. `budgets` has each run's amount and allowance, shape (runs, 2)."""

    subject: str
    text: str
    budgets: np.ndarray
    is_collapse: bool = False

    @property
    def excess(self) -> float:
        """Return the share of the allowance that all runs together used; from 1 on, they are unstable."""
        return float(self.budgets[:, 0].sum() / max(self.budgets[:, 1].sum(), 1.0))


@dataclass
class StabilityCheck:
    """Judges runs of one model."""

    model: Model
    outline: Outline

    @cached_property
    def _explained(self) -> Explanation:
        return explain(self.model)

    @property
    def _load_varies(self) -> bool:
        """Return whether a backlog may grow only because the run ends near a peak; the mean demand then decides."""
        return any(source.varies and not source.spikes for source in self.outline.sources)

    def worst(self, runs: Sequence[Run]) -> Instability:
        """Return the collapse that `dsim run` reports for these runs, or else the backlog closest to growing."""
        if (collapses := summarize_collapses(runs, self.outline)) or any(run.stopped for run in runs):
            text = collapses.no_recovery_clause.lower() if collapses else "a run stops at a limit of the simulator"
            return Instability("", text, np.tile([2.0, 1.0], (len(runs), 1)), is_collapse=True)
        worst = Instability("", "", np.tile([0.0, 1.0], (len(runs), 1)))
        for growth in chain(
            self._consumer_lags(runs),
            self._request_backlogs(runs),
            self._overload_drops(runs),
            self._exceeded_quotas(runs),
        ):
            if growth.excess >= 1.0:
                return growth
            worst = growth if growth.excess > max(worst.excess, NOISE) else worst
        return worst

    def _request_backlogs(self, runs: Sequence[Run]) -> Iterator[Instability]:
        """Yield the growth of each open class's requests beyond those in flight without any waiting (Little's law)."""
        for source in (source for source in self._explained.sources if source.users is None):
            filling = float(np.nan_to_num(source.rate_per_s * source.latency_s, posinf=0.0))
            if self._explained.factor < 1.0 - 1e-9:
                budgets = np.array([NoBacklogGrowthGoal(source.name).amount_and_allowance(run) for run in runs])
                unfilled = max(filling - source.rate_per_s * runs[0].warmup_s, 0.0)
                budgets[:, 0] -= (unfilled + math.sqrt(filling)) / GROWTH
            elif self._load_varies:
                continue
            else:
                windows = [scope_outcome_windows(run, "source", source.name) for run in runs]
                waiting = [np.cumsum(w.offered - w.finished_requests - w.cancelled) - filling for w in windows]
                budgets = self._growth(runs, waiting, SLACK_REQUESTS + 3.0 * math.sqrt(filling))
            yield Instability(source.name, "the queues keep growing in these runs", budgets)
        # Servers keep the work that their callers gave up.
        if not self._load_varies and any(find_final_failure(run, self.outline) for run in runs):
            held = [requests_in_flight(run, instance_names(run)).sum(axis=0) for run in runs]
            yield Instability("", "the queues keep growing in these runs", self._growth(runs, held, SLACK_REQUESTS))

    def _consumer_lags(self, runs: Sequence[Run]) -> Iterator[Instability]:
        """Yield the growth of each queue in messages, and in the age of its oldest message. The age shows one hot
        partition among many busy ones."""
        for name in consumed_backlogs(runs[0]):
            if self._load_varies and self._consumer_utilization(runs, name) < NEVER_IDLE:
                continue
            text = f"the backlog of {name} keeps growing in these runs"
            backlogs = [backlog_by_window(run, self.outline, name) for run in runs]
            slack = SLACK_MESSAGES + self._chance_growth(runs, name, backlogs)
            counts = self._growth(runs, backlogs, slack)
            yield Instability(name, text, counts)
            if counts[:, 0].mean() > 2.0 * slack:
                ages = [oldest_message_s(run, name) / (GROWTH / 2.0 * run.duration_s) for run in runs]
                yield Instability(name, text, self._growth(runs, ages, 1.0))

    def _consumer_utilization(self, runs: Sequence[Run], backlog: str) -> float:
        """Return the utilization of a queue's consumers, or of the busiest one if they divide its partitions."""
        measured = activities(runs, self.outline)
        uses = (Use.of(family, measured) for family in consumer_families(runs[0], self.outline, backlog))
        return max((value for use in uses if (value := use.value("utilization")) > 0.0), default=0.0)

    def _chance_growth(self, runs: Sequence[Run], name: str, backlogs: Sequence[np.ndarray]) -> float:
        """Return by how many messages a stable queue may grow by chance: the standard deviation of its arrivals less
        its departures in half a steady period. It is 0 unless the analysis finds spare capacity and the queue was
        empty at some time in that half."""
        for run, backlog in zip(runs, backlogs, strict=True):
            late = np.concatenate(parts[2:]) if (parts := self._last_steady_period(run)) else np.zeros(0, int)
            if (backlog[late] < 1.0).any() and self._explained.factor > 1.0 + 1e-9:
                return math.sqrt(2.0 * run.scope("queue", name).total.offered * len(late) / len(backlog))
        return 0.0

    def _overload_drops(self, runs: Sequence[Run]) -> Iterator[Instability]:
        """Yield the messages that each queue drops in the last steady period. Those that fail in the handlers
        themselves, without a rejection or a timeout, would be dropped at any load."""
        for name in (name for name in consumed_backlogs(runs[0]) if any(dropped_by_queue(run)[name] for run in runs)):
            consumers = [service.name for service in self.outline.consumers_of(name)]
            path = {service for consumer in consumers for service in downstream_services(runs[0], consumer)}
            budgets = np.tile([0.0, SLACK_MESSAGES], (len(runs), 1))
            for budget, run in zip(budgets, runs, strict=True):
                calls = (one for one in run.scopes if one.kind == "call" and one.call.to.service in path)
                refused = sum(one.attempts.get("shed", 0) + one.attempts.get("timeout", 0) for one in calls)
                failed = np.sum([one["failed"] for _, one in run.windows.columns_of_scopes("service", consumers)], 0)
                if parts := self._last_steady_period(run):
                    late = np.concatenate(parts[2:])
                    share = (
                        min(refused / failed.sum(), 1.0) * failed[late].sum() / failed.sum() if failed.any() else 0.0
                    )
                    allowed = NOTABLE_SHARE * run.scope("queue", name).total.offered * len(late) / len(failed)
                    budget += share * dropped_by_queue(run)[name], allowed
            yield Instability(name, f"the consumers of {name} drop messages", budgets)

    def _exceeded_quotas(self, runs: Sequence[Run]) -> Iterator[Instability]:
        """Yield the rate limits behind queues that admit more than their rate, until their burst is used up."""
        for service in (service for service in self.outline.services if service.rate_limit_per_s):
            if service.name in services_behind_queues(runs[0]) and not runs[0].faults:
                most = (service.rate_limit_per_s or 0.0) * service.max_running_instances
                excess = [max(run.scope("service", service.name).throughput_per_s / most - 0.95, 0.0) for run in runs]
                text = f"consumers exceed the rate limit of {service.name}, and will drop or delay messages"
                yield Instability(service.name, text, np.array([[100.0 * share, 5.0] for share in excess]))

    def _growth(self, runs: Sequence[Run], backlogs: Sequence[np.ndarray], slack: float) -> np.ndarray:
        """Return the growth of a backlog in each run's last steady period, and the allowed growth; shape (runs, 2)."""
        budgets = np.tile([0.0, slack], (len(runs), 1))
        for budget, run, backlog in zip(budgets, runs, backlogs, strict=True):
            if parts := self._last_steady_period(run):
                inherited = max(backlog[parts[0][0]], 0.0) if parts[0][0] else 0.0
                early, late = (max(backlog[part].mean() - inherited, 0.0) for part in parts[1::2])
                budget += late - early, ALLOWED_RISE * early
        return budgets

    def _last_steady_period(self, run: Run) -> list[np.ndarray]:
        """Return the quarters of the last long period without spikes and temporary faults, or []."""
        episodes = [*(fault[1:] for fault in run.faults), *(s for one in self.outline.sources for s in one.spikes)]
        edges_s = sorted({0.0, run.end_s, *(min(time_s, run.end_s) for episode in episodes for time_s in episode)})
        for to_s, from_s in pairwise(reversed(edges_s)):
            is_temporary = any(start_s <= from_s < end_s < run.end_s for start_s, end_s in episodes)
            if to_s - from_s >= SHORTEST_PERIOD * run.end_s and not is_temporary:
                return split_windows(run, from_s, to_s)
        return []
