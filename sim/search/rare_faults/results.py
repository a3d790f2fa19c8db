"""The results of a trial, with or without a long-run estimate."""

from copy import copy

from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.replications import Replications


def runs_only[AnyResults: Replications](results: AnyResults) -> AnyResults:
    """Return results whose claims and verdicts rest on their runs, whatever their faults and objectives are."""
    return _with_estimates(results, LongRuns())


def with_long_run[AnyResults: Replications](results: AnyResults, long_run: LongRun) -> AnyResults:
    """Return the results of one variant, whose claims about availability rest on this estimate."""
    (variant,) = results.variants
    return _with_estimates(results, LongRuns(known={variant: long_run}))


def _with_estimates[AnyResults: Replications](results: AnyResults, estimates: LongRuns) -> AnyResults:
    changed = copy(results)
    changed._long_runs = estimates
    return changed
