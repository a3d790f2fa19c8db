"""A free worker takes the most important request that waits, and of equal ones the oldest."""

import time

import pandas as pd
import pytest

import sim
from sim.core.errors import PluginError
from sim.model.limits import TAKE, Limit, register
from sim.scenario import load_text

SCENARIO = """
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1000s, replications: 1, record: all, max_in_flight: 300000}
services: {api: {concurrency: {threads: {workers: 1, queue: 250000}}, io: 1ms, limit: priorities}}
traffic:
  users:
    to: api
    arrivals: {spike: {base: 0/s, peak: RATE/s, at: 0s, for: 1s}}
    priority: {0: 50%, 1: 30%, 7: 20%}
"""


def served(rate: int) -> pd.DataFrame:
    """Requests in the order in which they were answered."""
    requests: pd.DataFrame = sim.run(load_text(SCENARIO.replace("RATE", str(rate)), "s.yaml")).requests()
    requests["end_s"] = requests.intended_s + requests.latency_s
    return requests.sort_values("end_s", ignore_index=True)


def test_the_most_important_is_next_and_of_equal_ones_the_oldest() -> None:
    """Against a plain search through those that wait at each start."""
    found = served(2000)
    assert found.priority.value_counts(normalize=True)[7] == pytest.approx(0.2, abs=0.04)
    to_come = sorted(zip(found.intended_s, -found.priority, found["index"], strict=True))
    waiting: list[tuple[int, int]] = []
    free_s = 0.0
    for index, end_s in zip(found["index"], found.end_s, strict=True):
        while to_come and (to_come[0][0] <= free_s or not waiting):
            waiting.append(to_come.pop(0)[1:])
        assert min(waiting)[1] == index
        waiting.remove(min(waiting))
        free_s = end_s


@pytest.mark.slow
def test_a_long_queue_costs_no_more_than_a_short_one() -> None:
    """Microseconds for each of 200,000 that wait at once: a search through all of them would take milliseconds."""
    served(1000)
    began = time.process_time()
    assert len(served(200_000)) > 190_000
    assert time.process_time() - began < 20.0


def test_a_limit_chooses_in_one_way() -> None:
    class Both(Limit):
        name = "both"
        rank = staticmethod(lambda now: now)
        next = staticmethod(lambda: TAKE)

    with pytest.raises(PluginError, match="has both rank and next"):
        register(Both)
