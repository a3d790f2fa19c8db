"""Run a scenario with the fast path, and with packets alone."""

from contextlib import contextmanager
from unittest.mock import patch

import sim
from sim.engine.tables.lowered import KernelTables


@contextmanager
def packets_only():
    enable_links = KernelTables.enable_links

    def enable_without_fast_path(tables):
        tables.state.needs_packets = 1
        return enable_links(tables)

    with patch.object(KernelTables, "enable_links", enable_without_fast_path):
        yield


def run_both(document, **options):
    """Return the results of the fast path and of the packet model, with the same seeds."""
    with patch.dict("os.environ", DSIM_STORE="off"):
        fast = sim.run(document, workers=1, **options)
        with packets_only():
            return fast, sim.run(document, workers=1, **options)


def events(results):
    return sum(run.events for run in results.runs)
