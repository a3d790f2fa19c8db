"""Measuring costs, and entering them into the record."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.tiers import meter
from tests.tiers.costs import Costs

TEST = "tests/test_a.py::test_a"


def test_shared_work_is_divided_among_the_cases_that_need_it(monkeypatch: pytest.MonkeyPatch) -> None:
    now_s = [0.0]
    monkeypatch.setattr(meter, "active", meter.Meter(lambda: now_s[0]))

    @meter.shared
    def simulate(seconds: float) -> float:
        now_s[0] += seconds
        return seconds

    @meter.shared
    def summary() -> float:
        now_s[0] += 2.0
        return simulate(6.0)

    for case, work in {"first": summary, "second": summary, "third": lambda: simulate(6.0), "alone": float}.items():
        with meter.active.running(case):
            now_s[0] += 0.5
            work()
    costs_s = meter.active.costs_s(["first", "second", "third", "alone"])
    assert costs_s == {"first": 3.5, "second": 3.5, "third": 2.5, "alone": 0.5}
    assert sum(costs_s.values()) == now_s[0]


def test_a_faster_machine_and_noise_change_nothing_but_a_slower_test_does() -> None:
    recorded = {f"{TEST}{number}": 1.0 + number for number in range(30)}
    noise = [0.8, 1.0, 1.2]
    measured = {case: seconds / 3 * noise[number % 3] for number, (case, seconds) in enumerate(recorded.items())}
    costs = Costs("", dict(recorded))
    costs.update(measured | {f"{TEST}1": 10.0, "tests/test_b.py::test_new": 1.0})
    assert costs.seconds == recorded | {f"{TEST}1": 30.0, "tests/test_b.py::test_new": 3.0}


def test_a_series_has_one_entry_and_another_for_each_unusual_case(tmp_path: Path) -> None:
    costs = Costs("abc", {})
    costs.update({f"{TEST}[{seed}]": 2.0 for seed in range(98)} | {f"{TEST}[small]": 0.01, f"{TEST}[large]": 4.0})
    costs.write(tmp_path / "costs.json")
    assert Costs.read(tmp_path / "costs.json") == Costs(
        "abc", {TEST: 2.0, f"{TEST}[small]": 0.01, f"{TEST}[large]": 4.0}
    )


def test_measuring_one_cheap_case_leaves_the_others_of_its_series_slow() -> None:
    costs = Costs("", {TEST: 9.0})
    costs.update({f"{TEST}[small]": 0.5})
    assert (costs.cost_s(f"{TEST}[small]"), costs.cost_s(f"{TEST}[other]")) == (0.5, 9.0)


def test_removed_files_and_functions_are_found(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text("def test_ab(): ...")
    tests = ["test_a.py::test_a", "test_a.py::test_a[1]", "test_b.py::test_ab", "test_a.py::test_ab[a::b]"]
    assert Costs("", dict.fromkeys(tests, 1.0)).removed_tests(tmp_path) == tests[:3]
