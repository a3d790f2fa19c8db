"""Runs with known numbers, without an engine."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd

from sim.core.compiled.histogram import bin_edges
from sim.core.errors import DsimError
from sim.core.traffic import Poisson
from sim.engine.observed.outline import Outline, build_outline
from sim.engine.observed.run import Counts, Gauge, LatencyStats, Run, Scope, ScopeKind
from sim.engine.observed.series import Series, SeriesBlock
from sim.model import (
    BalancerChoice,
    CallPolicy,
    Endpoint,
    Goroutines,
    Instance,
    Model,
    Network,
    Node,
    RunPlan,
    Service,
    Source,
    Target,
)
from sim.model.reporting.claims import Claim, Expectation
from sim.scenario.description import describe_model

ENDPOINTS = (Endpoint("main", ()),)
POLICY = CallPolicy(BalancerChoice("random"))
PLAN = RunPlan(duration_s=12.0, warmup_s=2.0, drain_s=1.0, window_s=1.0, seed=7, replications=3)


def model(variant: str = "base", run: RunPlan = PLAN) -> Model:
    """Sources `users` and `robots`; service `api` of two instances on node `app-1`, `db` of one on `db-1`."""
    services = (
        Service("api", Goroutines(), (Instance("api-1", "app-1", 4), Instance("api-2", "app-1", 4)), ENDPOINTS),
        Service("db", Goroutines(), (Instance("db-1", "db-1", 8),), ENDPOINTS),
    )
    sources = tuple(
        Source(n, Poisson(rate_per_s=100.0), (Target("api", "main", 1.0),), None, POLICY) for n in ("users", "robots")
    )
    nodes = (Node("app-1", "a", 4), Node("db-1", "a", 8))
    return Model("fake", variant, "", run, nodes, Network(), services, sources)


def outlined(variant: str = "base", run: RunPlan = PLAN) -> Outline:
    """What results need of that model."""
    return build_outline(describe_model(model(variant, run)))


def scope(
    kind: ScopeKind, name: str, latencies_s: np.ndarray, failed: int = 0, unfinished: int = 0, late: int = 0
) -> Scope:
    bins, bin_counts = np.unique(bin_edges().searchsorted(np.sort(latencies_s), side="right") - 1, return_counts=True)
    ok = len(latencies_s)
    counts = Counts(ok + failed + unfinished, {"ok": ok, "timeout": failed}, unfinished, good=ok - late)
    moments = (latencies_s.mean(), latencies_s.var(), latencies_s.min(), latencies_s.max()) if ok else (np.nan,) * 4
    return Scope(
        kind,
        name,
        counts,
        counts,
        LatencyStats(ok, *moments, bins, bin_counts),
        ok / 10.0,
        (ok - late) / 10.0,
        {"started": ok},
    )


def run(
    variant: str = "base",
    replication: int = 0,
    *,
    failed: int = 0,
    late: int = 0,
    stopped: str | None = None,
    n: int = 2000,
) -> Run:
    """10 s are measured; `users` sees exponential latencies of mean 10 ms, `robots` exactly 20 ms."""
    generator = np.random.default_rng([replication, len(variant)])
    users = scope("source", "users", generator.exponential(0.01, n), failed, late=late)
    robots = scope("source", "robots", np.full(1000, 0.02))
    gauges = [
        Gauge("instance", "api-1", 2.0 + replication, 0.5, 1.0, 0.25),
        Gauge("instance", "api-2", 4.0 + replication, 0.5, 3.0, 0.75),
        Gauge("instance", "db-1", 1.0, 0.0, 7.2, 0.9),
        Gauge("node", "app-1", 6.0, 1.0, 4.0, 0.6),
        Gauge("node", "db-1", 1.0, 0.0, 7.2, 0.9),
    ]
    counts = {"offered": [100, 101], "ok": [100, 100], "good": [100, 100], "failed": [0, 0], "cancelled": [0, 0]}
    block = SeriesBlock("source", ["users"], {name: np.array([values]).T for name, values in counts.items()})
    windows = Series(np.array([0.0, 1.0]), [block])
    return Run(
        scenario="fake", variant=variant, replication=replication, seed=7, warmup_s=2.0, duration_s=12.0,
        stopped=stopped, stopped_at_s=12.5, scopes=[users, robots], gauges=gauges, windows=windows,
        requests=None, events=1000, wall_s=0.01, faults=[("db dies", 4.0, 6.0)],
    )  # fmt: skip


@dataclass
class FakeScenario:
    """Offers what the runner asks of a scenario."""

    plan: RunPlan = PLAN
    variants: tuple[str, ...] = ("base", "other")
    name: str = "fake"
    texts: Mapping[str, str] = field(default_factory=lambda: {"title": "A fake"})
    files: Mapping[str, str] = field(default_factory=lambda: {"fake.yaml": "scenario: fake\n"})
    overrides: tuple[str, ...] = ("run.seed=7",)
    expectations: tuple[Expectation, ...] = (Expectation((Claim("p99 < 1s", "p99", "<", 1.0),)),)
    recorded: None = None

    def unknowns_in(self, variant: str) -> tuple[()]:
        return ()

    def at_corner(self, variant: str, corner: str) -> SimpleNamespace:
        return SimpleNamespace(skipped=())

    @property
    def records(self) -> bool:
        return self.plan.record != "none"

    def resolve(self, variant: str) -> Model:
        if variant not in self.variants:
            raise DsimError(f"no variant {variant!r}")
        return model(variant, self.plan)


def simulate(
    model: Model,
    replication: int,
    *,
    requests_path: Path | None = None,
    progress: Callable[[float, int], None] | None = None,
    tracing: object = None,
) -> Run:
    """Stands in for `sim.engine.simulate`."""
    result = run(model.variant, replication)
    result.seed = model.run.seed
    if requests_path is not None:
        pd.DataFrame({"index": [0, 1], "latency_s": [0.1, replication]}).to_parquet(requests_path)
        result.requests = requests_path
    if progress is not None:
        progress(model.run.duration_s, 1000)
    return result
