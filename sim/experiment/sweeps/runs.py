"""The runs of a sweep's points, kept compressed for selections and for saving."""

import pickle
from dataclasses import replace

from sim.engine.fault_free import FaultFreeRun
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.unrecorded import Unrecorded
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.results import Results
from sim.experiment.running.serialization import pack_run, unpack_run
from sim.experiment.storage.spool import Spool

PointKey = tuple[str, tuple[str, ...]]
"""The variant and the swept values of a point."""


class SweepRuns:
    """The results of each valid point. Only what `add` has pickled is unpickled, never the contents of a folder."""

    def __init__(self) -> None:
        self._spool = Spool()
        self._numbers: dict[PointKey, int] = {}
        self._long_runs: dict[PointKey, LongRuns] = {}
        """The estimates of the points that need one. They are not pickled, since their models may hold any code."""

    def add(self, key: PointKey, results: Results) -> None:
        runs = [(pack_run(run), _known_fault_free_windows(run), run.unrecorded) for run in results.runs]
        rest = replace(results, runs=(), scenario=None, directory=None, _saved=None, _long_runs=LongRuns())
        if results._long_runs.is_needed(key[0], results.runs):
            self._long_runs[key] = results._long_runs
        self._numbers[key] = self._spool.append(pickle.dumps((rest, runs)))

    def needs_long_run(self, key: PointKey) -> bool:
        """Return whether a point has a long-run estimate, or can get the one that it needs."""
        return key in self._long_runs

    def results_of(self, key: PointKey) -> Results | None:
        """Return a new copy of a point's results, or None if it has none."""
        if key not in self._numbers:
            return None
        rest, runs = pickle.loads(self._spool.read(self._numbers[key]))
        results: Results = replace(rest, runs=[_restored_run(*run) for run in runs])
        results._long_runs = self._long_runs.get(key, results._long_runs)
        return results


def _known_fault_free_windows(run: Run) -> Series | None:
    """Return the time series of a run without its faults, unless that takes another simulation."""
    twin = run.fault_free.known_run if isinstance(run.fault_free, FaultFreeRun) else run.fault_free
    return None if twin is None else twin.windows


def _restored_run(packed: bytes, fault_free: Series | None, unrecorded: frozenset[Unrecorded]) -> Run:
    run = unpack_run(packed)
    run.unrecorded = unrecorded
    if fault_free is not None:
        run.fault_free = replace(run, windows=fault_free)
    return run
