"""When the jobs that run once or on a schedule were running, for the page's timeline."""

from collections.abc import Iterator

import numpy as np

from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run

DECIMALS = 2


def job_bands(run: Run, outline: Outline) -> Iterator[dict[str, object]]:
    """Yield `Interval` of `protocol.ts` for each stretch of windows in which a job or its queued work was open."""
    edges_s = np.append(run.windows.start_s, run.end_s).round(DECIMALS).tolist()
    scheduled = [source.name for source in outline.sources if source.is_scheduled]
    for name, columns in run.windows.columns_of_scopes(run.all_work, scheduled):
        started, ended = (
            np.cumsum(columns["offered"]),
            np.cumsum(columns["ok"] + columns["failed"] + columns["cancelled"]),
        )
        is_running = started > np.append(0, ended[:-1])
        changes = np.flatnonzero(np.diff(is_running, prepend=False, append=False)).tolist()
        for first, last in zip(changes[::2], changes[1::2], strict=True):
            yield {"name": name, "from_s": edges_s[first], "to_s": edges_s[last], "kind": "job"}
