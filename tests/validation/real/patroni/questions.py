"""The questions about a Patroni cluster: what is lost, in which design, and how dsim is asked the same."""

from dataclasses import dataclass
from statistics import fmean

import sim

WRITES_PER_S, READS_PER_S, TIMEOUT_S = 4, 2, 1.0
WATCHED_S = 85.0
"""Seconds after the loss. PostgreSQL's `wal_sender_timeout` of 60 s and one more loop of Patroni fit in."""
QUORUM_LOST_S = 45.0
"""Seconds until the members of etcd return. A lost PostgreSQL server does not return."""
DEFAULT_TIMERS, SHORT_TIMERS = (30, 10, 10), (20, 5, 5)
"""Patroni's `ttl`, `loop_wait` and `retry_timeout`."""


@dataclass(frozen=True)
class Question:
    lost: str
    """`primary`, `standby`, or `quorum`: two of etcd's three members."""
    how: str
    """`process`: Patroni and PostgreSQL, or etcd, are killed. `host`: their host also drops every packet."""
    is_synchronous: bool
    replicas: int = 1
    timers_s: tuple[int, int, int] = DEFAULT_TIMERS

    @property
    def name(self) -> str:
        design = f"{self.replicas} {'synchronous' if self.is_synchronous else 'asynchronous'}"
        return f"{self.lost} {self.how}, {design}, ttl {self.timers_s[0]}"


BOTH_WAYS = "process", "host"
QUESTIONS = [
    *(Question(lost, how, True) for lost in ("primary", "standby", "quorum") for how in BOTH_WAYS),
    *(Question(lost, how, False) for lost in ("primary", "standby") for how in BOTH_WAYS),
    *(Question(lost, how, True, replicas=2) for lost in ("primary", "standby") for how in BOTH_WAYS),
    *(Question(lost, "host", True, timers_s=SHORT_TIMERS) for lost in ("primary", "standby")),
]


def figures(question: Question, failed_writes_at_s: list[float], failed_reads: int) -> dict[str, float]:
    """Return the figures of one trial, from the send times of the failed writes, counted from the loss."""
    found = {"writes_fail_s": len(failed_writes_at_s) / WRITES_PER_S, "reads_fail_s": failed_reads / READS_PER_S}
    if question.lost == "quorum":
        found["first_failure_s"] = min(failed_writes_at_s, default=WATCHED_S)
        found["recovery_s"] = max(failed_writes_at_s, default=QUORUM_LOST_S) - QUORUM_LOST_S
    return {figure: round(value, 2) for figure, value in found.items()}


def means(trials: list[dict[str, float]]) -> dict[str, float]:
    return {figure: round(fmean(trial[figure] for trial in trials), 2) for figure in trials[0]}


def forecast(question: Question, runs: int = 12) -> dict[str, float]:
    """Return dsim's means. The scenario states only the design, the load and the loss."""
    loss_at_s = 30.0
    ttl_s, loop_wait_s, retry_timeout_s = question.timers_s
    postgres = {
        "nodes": "data",
        "dcs_nodes": "etcd",
        "replicas": question.replicas,
        "synchronous": "on" if question.is_synchronous else "off",
        "ttl": f"{ttl_s}s",
        "loop_wait": f"{loop_wait_s}s",
        "retry_timeout": f"{retry_timeout_s}s",
    }
    process, host = {
        "primary": ("db-1", "data-1"),
        "standby": ("db-2", "data-2"),
        "quorum": (["db-dcs-1", "db-dcs-2"], ["etcd-1", "etcd-2"]),
    }[question.lost]
    loss = {"at": f"{loss_at_s}s", "crash": process if question.how == "process" else host}
    if question.lost == "quorum":
        loss["for"] = f"{QUORUM_LOST_S}s"
    scenario = {
        "scenario": "patroni",
        "run": {"duration": f"{loss_at_s + WATCHED_S}s", "warmup": "0s", "replications": runs, "record": "all"},
        "nodes": {"data": {"count": 1 + question.replicas}, "etcd": {"count": 3}},
        "stores": {"db": {"postgres": postgres}},
        "traffic": {
            "writers": {"to": "db.write", "arrivals": f"constant({WRITES_PER_S}/s)", "timeout": f"{TIMEOUT_S}s"},
            "readers": {"to": "db.read_stale", "arrivals": f"constant({READS_PER_S}/s)", "timeout": f"{TIMEOUT_S}s"},
        },
        "failures": {"loss": loss},
    }
    requests = sim.run(sim.load(scenario), workers=1).requests()
    failed = requests[~requests["outcome"].isin(["ok", "unfinished"])]
    trials = []
    for run in range(runs):
        own = failed[failed["replication"] == run]
        writes_at_s = own[own["source"] == "writers"]["intended_s"] - loss_at_s
        trials.append(figures(question, list(writes_at_s), int((own["source"] == "readers").sum())))
    return means(trials)
