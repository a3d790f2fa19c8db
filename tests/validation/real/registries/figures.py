"""Turn one simulated run into the figures that were read from the real programs' logs."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

import pandas as pd

FAULT_S = 20.0
"""When the first fault of every question starts."""
Figures = dict[str, float | None]
"""A run's figures by name; None means that the event did not happen before the run ended."""


@dataclass(frozen=True)
class Observation:
    """What one run shows: its control log, and its requests if they were recorded."""

    log: pd.DataFrame
    requests: pd.DataFrame | None
    caller: str
    instances: tuple[str, ...]
    """The instances of `api` at the start."""
    end_s: float

    def views(self, since_s: float = FAULT_S) -> Iterator[tuple[float, float, set[str]]]:
        """Yield the start, the end and the instances of each list that the caller had from `since_s` on."""
        log = self.log
        rows = log[(log.event == "view") & (log.subject == self.caller) & log.detail.str.startswith("api:")]
        lists = [set(self.instances), *(set(detail.split()[1:]) for detail in rows.detail)]
        for start_s, end_s, listed in zip([0.0, *rows.time_s], [*rows.time_s, self.end_s], lists, strict=True):
            if min(end_s, self.end_s) > max(start_s, since_s):
                yield max(start_s, since_s), min(end_s, self.end_s), listed

    def first_s(self, condition: Callable[[set[str]], bool], since_s: float = FAULT_S) -> float | None:
        """Return the time from `since_s` until the caller's list meets a condition."""
        return next((start_s - since_s for start_s, _, listed in self.views(since_s) if condition(listed)), None)

    def dropped_s(self, since_s: float = FAULT_S) -> float | None:
        """Return the time from `since_s` until the caller lists others, but not `api-1`."""
        return self.first_s(lambda listed: bool(listed) and "api-1" not in listed, since_s)

    def missing_s(self, healthy: Sequence[str]) -> float:
        """Return for how long healthy instances were not listed, summed over the instances."""
        return sum((end_s - start_s) * len(set(healthy) - listed) for start_s, end_s, listed in self.views())

    def false_removals(self, healthy: Sequence[str]) -> Figures:
        lost = {name for _, _, listed in self.views() for name in set(healthy) - listed}
        return {"missing_s": self.missing_s(healthy), "healthy_lost": len(lost)}


def agent_cut_off(run: Observation) -> Figures:
    return {"dropped_s": run.dropped_s(40.0), "missing_s": replace(run, end_s=40.0).missing_s(["api-1"])}


def consul_quorum_lost(run: Observation) -> Figures:
    no_list_s = sum(end_s - start_s for start_s, end_s, listed in run.views(36.0) if not listed)
    return {"no_list_s": no_list_s, "dropped_after_return_s": run.dropped_s(60.0)}


def failed_requests(run: Observation) -> Figures:
    assert run.requests is not None
    sent = run.requests[(run.requests.intended_s >= FAULT_S) & (run.requests.intended_s < 68.0)]
    return {"failed_pct": 100.0 * float((sent.outcome != "ok").mean())}


def takeover(run: Observation) -> Figures:
    elected = run.log[(run.log.event == "elected") & run.log.subject.str.startswith("api")]
    return {"takeover_s": next((time_s - FAULT_S for time_s in elected.time_s if time_s > FAULT_S), None)}


def etcd_quorum_lost(run: Observation) -> Figures:
    return {"dropped_after_return_s": run.dropped_s(50.0)} | run.false_removals(run.instances[1:])


def kubernetes(run: Observation) -> Figures:
    """Return the figures of all questions about Kubernetes; each uses some of them."""
    before = next(run.views(FAULT_S - 1.0))[2]
    added_s: dict[str, float] = {}
    for start_s, _, listed in run.views():
        for name in listed - before:
            added_s.setdefault(name, start_s - FAULT_S)
    dropped_s = run.first_s(lambda listed: len(listed) < len(before))
    done_s = run.log[run.log.event.isin(["completed", "drain_ended"])].time_s
    return {
        "dropped_s": dropped_s,
        "dropped_after_return_s": None if dropped_s is None else FAULT_S + dropped_s - 60.0,
        "empty_after_s": run.first_s(lambda listed: not listed),
        "replaced": len(added_s),
        "replaced_s": min(added_s.values(), default=None),
        "last_replaced_s": max(added_s.values(), default=None),
        "takes_s": float(done_s.max()) - FAULT_S if len(done_s) else None,
        "fewest_ready": min(len(listed) for _, _, listed in run.views()),
    }


READERS: dict[int, Callable[[Observation], Figures]] = {
    **dict.fromkeys((1, 4), lambda run: {"dropped_s": run.dropped_s()}),
    2: agent_cut_off,
    3: consul_quorum_lost,
    6: lambda run: {"missing_s": run.missing_s(["api-1"])},
    7: failed_requests,
    **dict.fromkeys((8, 13), takeover),
    **dict.fromkeys((10, 11), lambda run: run.false_removals(run.instances)),
    12: etcd_quorum_lost,
    **dict.fromkeys(range(14, 20), kubernetes),
}
"""How the figures of each question are read, by its number."""
