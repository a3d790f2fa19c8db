"""A pytest plugin that reduces the overhead of pytest-xdist's workers. It does nothing in other processes."""

from collections.abc import Generator

import pytest
from _pytest.runner import runtestprotocol


def worker_number(config: pytest.Config) -> int | None:
    """Return the number of this worker, or None if the process is not a worker."""
    worker = getattr(config, "workerinput", None)
    return int(worker["workerid"].removeprefix("gw")) if worker else None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Collect folders backwards in every second worker.

    In a fresh clone, each worker then compiles half of the modules and finds the other half in `__pycache__`.
    """
    report = yield
    if isinstance(collector, pytest.Directory) and (worker_number(collector.config) or 0) % 2:
        report.result.reverse()
    return report


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Sort the tests by file, because all workers must list them in the same order."""
    if worker_number(config) is not None:
        items.sort(key=lambda item: item.path.parts)


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    """Send no messages on a test's start, end, and successful set-up or teardown, unless an option needs them."""
    options = item.config.option
    needs_durations = options.durations is not None or options.xmlpath
    if worker_number(item.config) is None or needs_durations or options.verbose > 0:
        return None
    for report in runtestprotocol(item, log=False, nextitem=nextitem):
        if report.when == "call" or not report.passed:
            item.ihook.pytest_runtest_logreport(report=report)
    return True
