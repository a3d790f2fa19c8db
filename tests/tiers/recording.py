"""The pytest plugin behind `--record-costs`: it measures each case, and enters those that pass into the record."""

from __future__ import annotations

from collections.abc import Generator
from pathlib import Path

import pytest

from tests.tiers import meter
from tests.tiers.costs import Costs


class Recorder:
    def __init__(self, record: Path) -> None:
        self._record = record
        self._meter = meter.active = meter.Meter(meter.CpuClock())
        self._cases: list[str] = []
        self._incomplete: set[str] = set()  # a skipped or failed case may have stopped early
        self._fixtures: dict[str, object] = {}  # the latest set-up of each shared fixture, by its name
        self._measured_s: dict[str, float] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Function) -> Generator[None, object, object]:
        self._cases.append(item.nodeid)
        with self._meter.running(item.nodeid):
            result = yield
            for name in self._fixtures.keys() & item.fixturenames:
                self._meter.use(self._fixtures[name])
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object]) -> Generator[None, object, object]:
        if fixturedef.scope == "function":
            self._fixtures.pop(fixturedef.argname, None)
            return (yield)
        work = self._fixtures[fixturedef.argname] = object()
        with self._meter.running(work):
            return (yield)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed and not hasattr(report, "wasxfail"):
            self._incomplete.add(report.nodeid)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: object) -> None:
        """Receive what a worker of pytest-xdist has measured."""
        self._measured_s |= getattr(node, "workeroutput", {}).get("costs_s", {})

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        meter.active = None
        self._measured_s |= self._meter.costs_s([case for case in self._cases if case not in self._incomplete])
        if hasattr(session.config, "workeroutput"):
            session.config.workeroutput["costs_s"] = self._measured_s
        else:
            costs = Costs.read(self._record)
            costs.update(self._measured_s)
            costs.write(self._record)
