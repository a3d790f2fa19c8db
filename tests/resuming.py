"""The pytest plugin behind `--resume`: a run that takes hours continues where it was interrupted."""

from pathlib import Path

import pytest

FINISHED = "passed", "xfailed"
"""The outcomes of the cases that do not run again. A skipped case does, since what it lacked may now be installed."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--resume", metavar="LOG", help="log each outcome, and leave out the cases that have passed")


def pytest_configure(config: pytest.Config) -> None:
    if log := config.option.resume:
        config.pluginmanager.register(Resumer(Path(log).absolute(), hasattr(config, "workerinput")))


class Resumer:
    """Appends `outcome node-id` to a log as each case ends, and deselects the cases that the log shows as finished."""

    def __init__(self, log: Path, is_worker: bool) -> None:
        self._log, self._is_worker = log, is_worker
        log.parent.mkdir(parents=True, exist_ok=True)
        lines = log.read_text("utf-8").splitlines() if log.exists() else []
        latest_outcomes = {case: outcome for outcome, _, case in (line.partition(" ") for line in lines)}
        self._finished = {case for case, outcome in latest_outcomes.items() if outcome in FINISHED}

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in self._finished])
        items[:] = [item for item in items if item.nodeid not in self._finished]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if self._is_worker or (report.passed and report.when != "call"):
            return
        outcome = "xfailed" if report.skipped and hasattr(report, "wasxfail") else report.outcome
        with self._log.open("a", encoding="utf-8") as stream:
            print(outcome, report.nodeid, file=stream)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._finished and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK
