"""Cut traced requests into segments of self time: the periods in which a request waits for none of its calls."""

import numpy as np

from sim.importers.fitting.cpu.slowdown import Intervals
from sim.importers.fitting.spans.recording import SHIFT, Recording, group_rows


def request_numbers(recording: Recording) -> np.ndarray:
    """Return, for each request that a service handled, the number of the user request that caused it. The numbers rise
    with the user requests' start times."""
    visits, attempts = recording.visits, recording.attempts
    root, is_linked = np.arange(len(visits)), (attempts.served >= 0) & (attempts.visit >= 0)
    root[attempts.served[is_linked]] = attempts.visit[is_linked]
    for _ in range(10):
        if ((higher := root[root]) == root).all():
            break
        root = higher
    roots = np.flatnonzero(root == np.arange(len(root)))
    numbers = np.zeros(len(root), np.int64)
    numbers[roots[np.argsort(visits.start_s[roots], kind="stable")]] = np.arange(len(roots))
    return np.asarray(numbers[root])


class SelfTimeSegments:
    """The self-time intervals of all traced requests. Each interval's machine is the instance that served the request.

    `visit` is the visit of each interval, and `rows` are the intervals of each service.
    """

    def __init__(self, recording: Recording) -> None:
        visits, attempts = recording.visits, recording.attempts
        made, every = np.flatnonzero((attempts.visit >= 0) & (attempts.duration_s > 0.0)), np.arange(len(visits))
        visit = np.concatenate([attempts.visit[made], every])
        next_s = np.append((attempts.start_s - attempts.waited_s)[made], visits.end_s)
        until = visits.sort_key(visit, np.minimum(next_s, visits.end_s[visit]))
        order = np.argsort(until, kind="stable")
        ended = np.maximum.accumulate(visits.sort_key(visit, np.append(attempts.end_s[made], visits.end_s))[order])
        visit, until = visit[order], until[order]
        since = np.maximum(np.append(0, ended[:-1]), visit << SHIFT)
        start_s, end_s = (visits.start_s[visit] + (key - (visit << SHIFT)) / 1e6 for key in (since, until))
        next_callee = np.append(attempts.callee[made] + 1, np.zeros_like(every))[order]
        kept = (end_s > start_s + 5e-6) & (visits.instance[visit] >= 0)
        kind = visits.endpoint[visit] * (len(recording.endpoints) + 1) + next_callee
        self.visit = visit[kept]
        self.intervals = Intervals(
            start_s[kept], end_s[kept], visits.instance[self.visit], kind[kept], request_numbers(recording)[self.visit]
        )
        names, service_of = recording.service_names_and_indices()
        self.rows = {names[number]: rows for (number,), rows in group_rows(service_of[visits.endpoint[self.visit]])}

    def service_intervals(self, name: str) -> Intervals:
        return self.intervals.select_rows(self.rows[name])
