"""A study stops narrowing the bound of a class without failures, unless that bound has an objective to decide."""

import pytest

import sim
from sim.experiment.long_run import effort, study

pytestmark = pytest.mark.slow

EASY_WORK, FULL_WORK = 2e6, 20e6
SCENARIO = """
run: {duration: 3s, warmup: 1s}
services:
  web: {instances: 2, io: 1ms}
  search: {io: 1ms}
  spare: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(20/s)}
  searches: {to: search, arrivals: poisson(5/s)}
rollouts:
  release: {at: 1.5s, service: spare, change: {io: 2ms}}
failures:
  crashes: {crash: spare-1, mtbf: 4s, mttr: 1s}
"""
"""No request fails, and an excerpt has few searches, so it lowers their bound far less than its work would suggest."""


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    monkeypatch.setattr(effort, "FULL_WORK", FULL_WORK)
    for module in effort, study:
        monkeypatch.setattr(module, "EASY_WORK", EASY_WORK)


def work_of_study(changes: dict[str, object]) -> float:
    return study.Study(sim.load_text(SCENARIO, "short.yaml").changed(changes).resolve("baseline")).pipeline.work


def test_a_bound_that_falls_slowly_does_not_take_all_the_work():
    assert work_of_study({}) < FULL_WORK / 2


def test_the_bound_is_narrowed_until_it_decides_an_objective():
    assert work_of_study({"traffic.searches.slo": {"availability": "99.9%"}}) >= FULL_WORK
