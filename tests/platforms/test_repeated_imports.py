"""A run does not search for modules. Python remembers no failed import, so each attempt searches the disk again."""

import sys
from collections import Counter

import pytest

import sim
from sim.experiment import live

SCENARIO = """
run: {duration: 100s, warmup: 1s}
services:
  web: {instances: 3, cpu: 0.1ms}
traffic:
  users: {to: web, arrivals: poisson(5000/s)}
"""


class SearchCounter(Counter[str]):
    """A module finder that finds nothing, and counts the names that it is asked for."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        self[name] += 1


def test_the_interruptions_of_a_run_search_for_no_module(monkeypatch: pytest.MonkeyPatch) -> None:
    """The page interrupts a run every 5 ms. If a search takes as long, the run hardly advances."""
    model = sim.load_text(SCENARIO, "busy.yaml").resolve("baseline")
    live.follow(model, watch=lambda windows: None)  # imports what a run needs
    searches, looks = SearchCounter(), []

    def is_wanted() -> bool:
        looks.append(True)
        return True

    monkeypatch.setattr(sys, "meta_path", [searches, *sys.meta_path])
    live.follow(model, watch=lambda windows: None, is_wanted=is_wanted)
    assert len(looks) > 10
    assert dict(searches) == {}
