"""The use of the consumers of a queue or a topic in each time window of a run."""

import sys
from collections.abc import Mapping

import numpy as np

from sim.engine.observed.more_windows import REDELIVERY, is_recorded, recorded_total
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.selection.activity import Activity, ratio
from sim.experiment.selection.lifetimes import running_count
from sim.experiment.selection.resource_use import use_measures
from sim.experiment.selection.windowed import Measures, Windowed, time_average

FEWEST_FINISHED = 5
"""The messages that must finish in a window for it to have a mean handling time of its own."""


def consumer_use(backlog: str, activity: Activity) -> Measures:
    run, capacity = activity.run, None
    (present,), (queued,) = (activity.gauge("queue", [backlog], column) for column in ("in_system", "queue"))
    if (consumers := _running_consumers(backlog, activity)) is not None:
        brokers_limit = run._capacity_of.get(("queue", backlog), np.inf)
        capacity = np.minimum(consumers * _counters(run, backlog).get("consumer_slots", 1), brokers_limit)
    overdue, delayed = (recorded_total(run, REDELIVERY, [backlog], name) for name in ("held", "waiting"))
    arrivals = recorded_total(run, "queue", [backlog], "offered") if is_recorded(run, "queue") else None
    held = present - queued + overdue
    measures = use_measures(activity, "consumer slots", held, queued - delayed, capacity, "messages", arrivals)
    if capacity is not None:  # consumers that are all down are not busy, whatever they have not acknowledged
        used, is_up = measures["utilization"], capacity > 0.0
        measures["utilization"] = used._replace(amount=used.amount * is_up, base=used.base * is_up)
    return measures


def _counters(run: Run, backlog: str) -> Mapping[str, int]:
    return scope.attempts if (scope := run.scope_of.get(("queue", backlog))) else {}


def _running_consumers(backlog: str, activity: Activity) -> np.ndarray | None:
    """Return the consumers of a topic, or the total prefetch of a queue; None if there is no limit."""
    readers = activity.outline.consumers_of(backlog)
    if not readers or any(one.consumes[backlog] == sys.maxsize for one in readers):
        return None
    counts = [one.consumes[backlog] * running_count(activity, one, one.all_instances) for one in readers]
    return np.asarray(np.sum(counts, axis=0))


def has_busiest_consumer(run: Run, outline: Outline, backlog: str) -> bool:
    """Return whether several consumers divide the partitions of a topic, so that they cannot help each other."""
    consumers = sum(one.consumes[backlog] * one.max_running_instances for one in outline.consumers_of(backlog))
    return is_recorded(run, "queue") and min(_counters(run, backlog).get("partitions", 0), consumers) > 1


def busiest_consumer_use(backlog: str, activity: Activity) -> Measures:
    """Return the utilization of the consumer that gets most messages of a topic.

    Runs count the messages of each partition only in total. So this consumer is a fluid queue that gets a constant
    share of the measured arrivals, and needs the measured time for each.
    """
    run, lengths_s = activity.run, activity.lengths_s
    offered, ok, failed = (recorded_total(run, "queue", [backlog], name) for name in ("offered", "ok", "failed"))
    busy_s = consumer_use(backlog, activity)["held"].amount / _counters(run, backlog).get("consumer_slots", 1)
    finished = ok + failed
    is_working = finished >= FEWEST_FINISHED  # dead consumers hold their messages without working on them
    counted = is_working if is_working.any() else np.ones_like(is_working)
    usual_s = busy_s[counted].sum() / max(finished[counted].sum(), 1.0)
    arrivals, each_s = (
        offered * _busiest_share(backlog, activity),
        np.where(is_working, ratio(busy_s, finished), usual_s),
    )
    (present,) = activity.gauge("queue", [backlog], "in_system")
    # It is no busier than all consumers together, and its backlog is no longer than theirs.
    done_s = _fluid_work_s(arrivals * each_s, np.minimum(busy_s, lengths_s), present * each_s)
    utilization = time_average("utilization (computed)", "neither", done_s / lengths_s, lengths_s)
    return {
        "utilization": utilization._replace(unit="share"),
        "offered": Windowed("its messages", "rate", "neither", arrivals, lengths_s, "ratio"),
    }


def _fluid_work_s(arriving_s: np.ndarray, available_s: np.ndarray, longest_backlog_s: np.ndarray) -> np.ndarray:
    """Return the work that a fluid queue does in each window. A backlog beyond the longest one is dropped."""
    done_s, backlog_s = np.zeros_like(arriving_s), 0.0
    for window, (new_s, most_s, limit_s) in enumerate(zip(arriving_s, available_s, longest_backlog_s, strict=True)):
        done_s[window] = min(backlog_s + new_s, most_s)
        backlog_s = min(backlog_s + new_s - done_s[window], limit_s)
    return done_s


def _busiest_share(backlog: str, activity: Activity) -> np.ndarray | float:
    """Return the share of the messages that the busiest consumer gets in each window."""
    counts, consumers = _counters(activity.run, backlog), _running_consumers(backlog, activity)
    if consumers is None or not (messages := counts.get("partition_messages")):
        return 0.0
    hottest = counts["hottest_partition_messages"] / messages
    expected = expected_share(hottest, counts["partitions"], np.maximum(consumers, 1.0))
    # The owners of the partitions are known only for the end of the run.
    has_final_owners = np.minimum(np.round(consumers), counts["partitions"]) == counts["active_consumers"]
    return np.where(has_final_owners, counts["busiest_consumer_messages"] / messages, expected)


def expected_share(hottest: float, partitions: int, consumers: np.ndarray | float) -> np.ndarray:
    """Return the share of messages for a consumer that has the hottest partition, and average ones otherwise."""
    others = np.ceil(partitions / consumers - 1e-9) - 1.0
    return np.asarray(hottest + others * (1.0 - hottest) / max(partitions - 1, 1))
