"""Check the critical paths of a run that has followed every request against the run's own counters."""

import numpy as np
import pytest

from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.path_totals import ENDINGS, PathFocus
from sim.engine.observed.run import Run
from sim.engine.observed.traces import Tracing
from sim.model.reporting.waits import OTHER

FOLLOW_ALL = Tracing(to_s=0.0, _focus=PathFocus())


def check_paths(run: Run) -> int:
    """Every request and job is counted, its rows add up, and they have names. Return the number of items."""
    totals = run._path_totals
    is_other = np.array([label.activity == OTHER for label in totals.labels], bool)[totals.entry_label]

    def by_group(entries: np.ndarray) -> np.ndarray:
        return np.bincount(totals.entry_group[entries], totals.amount[entries], len(totals.key))

    seconds, is_ok = by_group(~totals.is_failure), totals.ending == ENDINGS.index("ok")
    assert (totals.amount > 0.0).all()
    assert not is_other.any(), f"breakdown: {by_group(is_other).sum():.3g} s have no name"
    assert by_group(totals.is_failure) == pytest.approx(totals.items * ~is_ok)
    for name, scope in flows_of_run(run).items():
        own = np.array([key.flow == name for key in totals.keys], bool)[totals.key]
        if (totals.items[own] != totals.samples[own]).any():
            continue  # very long paths are sampled
        followed = {ending: totals.items[own & (totals.ending == code)].sum() for code, ending in enumerate(ENDINGS)}
        counted = dict.fromkeys(ENDINGS, 0) | scope.cohort.outcomes | {"unfinished": scope.cohort.unfinished}
        differing = {
            ending: (followed[ending], counted[ending]) for ending in ENDINGS if followed[ending] != counted[ending]
        }
        assert not differing, f"breakdown of {name}: followed and counted {differing}"
        if scope.latency.count:
            measured_s = scope.latency.mean_s * scope.latency.count
            assert seconds[own & is_ok].sum() == pytest.approx(measured_s, rel=1e-7), f"breakdown of {name}"
    return int(totals.samples.sum())
