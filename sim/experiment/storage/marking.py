"""Mark what the folder of a run did not record. The marks follow from the data, so a copy of a folder has them too."""

from sim.engine.observed.optional_calls import OPTIONAL_REPLIES
from sim.engine.observed.outline import Outline
from sim.engine.observed.period_table import UNSENT
from sim.engine.observed.run import Run
from sim.engine.observed.unrecorded import Unrecorded


def unrecorded_measurements(run: Run, outline: Outline) -> frozenset[Unrecorded]:
    """Return the measurements that a loaded run lacks. Each comment names the first release that recorded them."""
    if run.measured_s <= 0.0:  # it stopped in its warm-up, so every version measured nothing
        return frozenset()
    periods, paths = run._flow_periods, run._path_totals
    has_hung_users = any(scope.unasked for scope in run.scopes)
    may_lack_replies = bool(outline.dispensable) and not run.logged(OPTIONAL_REPLIES)
    is_missing = {
        # 0.6.0
        Unrecorded.JOBS: not any(scope.work for scope in run.scopes),
        # 0.7.0
        Unrecorded.PERIODS: periods is None,
        Unrecorded.COMPONENTS: run._more_windows is None,
        Unrecorded.OPTIONAL_REPLIES: periods is None and may_lack_replies,
        # 0.8.0
        Unrecorded.CAPACITIES: not run._capacities,
        Unrecorded.LOCK_REQUESTS: not run._capacities,
        Unrecorded.UNSENT_BY_PERIOD: has_hung_users and periods is not None and UNSENT not in periods.work,
        Unrecorded.TCP_WAITS: paths is not None and paths.calls is None,
    }
    return frozenset(group for group, is_unrecorded in is_missing.items() if is_unrecorded)
