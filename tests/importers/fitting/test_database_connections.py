"""A fit accounts for reconnecting to a database. The figures are those of Gitea 1.25 on PostgreSQL 15 and two cores."""

from pathlib import Path

import pytest

from sim.engine import simulate
from sim.importers.fitting.description import FitOptions, describe_metrics
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.known import Fact, MeasuredLoad, SystemFacts, SystemPart
from sim.scenario import load_text
from sim.scenario.analysis import saturation_range
from sim.scenario.analysis.ranges import saturation_point

PER_S, WEB_S, DB_S, CAPACITY_PER_S = 5.9, 0.0506, 0.0155, 21.1
GITEA = "image: gitea/gitea"
THIRTEEN_QUERIES = "services.db.accept_cpu=156ms"


def fitted(
    folder: Path, web: str, web_s: float = WEB_S, db_s: float = DB_S, topic: str = "keep idle"
) -> tuple[str, bool]:
    """Return the scenario, and whether the fit asks about the topic."""
    compose = f"services:\n  web: {{ports: [80], depends_on: [db], {web}}}\n  db: {{image: postgres}}\n"
    (folder / "compose.yaml").write_text(compose, "utf-8")
    metrics = SystemFacts(
        parts={"web": SystemPart("web", "log", routes={"": MeasuredLoad("log", 354, PER_S)})},
        busy_cores={"web": Fact(PER_S * web_s, "cpu"), "db": Fact(PER_S * db_s, "cpu")},
        machine_cores=Fact(2, "cpu"),
    )
    description = describe_metrics([*read_sources([folder]).known, metrics], FitOptions("s"))
    return description.write("s.yaml").text, any(topic in one.question for one in description.assumptions)


def run(text: str, per_s: float, *changes: str):
    load = [f"traffic.users.arrivals=poisson({per_s}/s)", "traffic.users.timeout=10s", "run.duration=10min"]
    return simulate(load_text(text, "s.yaml", [*load, *changes]).resolve("baseline"))


@pytest.mark.parametrize("web", [GITEA, "image: shop"])
def test_the_range_of_an_unknown_pool_covers_churn_and_reuse(tmp_path, web: str) -> None:
    text, asks = fitted(tmp_path, web)
    found = saturation_range(load_text(text, "s.yaml"))
    assert asks and found.low < CAPACITY_PER_S and found.high > 2 / (WEB_S + DB_S)


@pytest.mark.parametrize(
    "web", ["image: openjdk", "image: wordpress", f"{GITEA}, environment: [GITEA__database__MAX_OPEN_CONNS=2]"]
)
def test_other_clients_get_no_unknown_and_no_cost(tmp_path, web: str) -> None:
    text, asks = fitted(tmp_path, web)
    assert not asks and "accept_cpu" not in text and "calls.db.transport: {" not in text


@pytest.mark.parametrize("idle", [0, 1, 2])
def test_the_recorded_cpu_time_is_not_counted_twice(tmp_path, idle: int) -> None:
    text, asks = fitted(tmp_path, f"{GITEA}, environment: [GITEA__database__MAX_IDLE_CONNS={idle}]")
    gauges = run(text, PER_S, "run.duration=1h", "services.web.cpu_scale=100%").gauge_of
    cores = [gauges["instance", name].busy_cores_mean for name in ("web-1", "db-1")]
    assert not asks and cores == pytest.approx([PER_S * WEB_S, PER_S * DB_S], rel=0.08)


def test_the_default_pool_collapses_and_a_pool_of_two_does_not(tmp_path) -> None:
    text, _ = fitted(tmp_path, GITEA)
    collapsed = run(text, 23.6, THIRTEEN_QUERIES)
    users = collapsed.scope("source", "users")
    assert users.unsuccessful_count > 0.2 * users.cohort.offered
    assert collapsed.scope("call", "web.main → db.main").causes["too_many"]
    small = run(
        text, 23.6, THIRTEEN_QUERIES, "services.web.calls.db.transport.go-database-sql.max_connections=2"
    ).scope("source", "users")
    assert small.unsuccessful_count < 0.01 * small.cohort.offered


def test_it_recovers_from_a_freeze(tmp_path) -> None:
    """The real Gitea had 73 errors."""
    text, _ = fitted(tmp_path, GITEA)
    freeze = "failures={frozen: {at: 100s, pause: {instance: db-1}, for: 5s}}"
    changes = "traffic.users.timeout=3s", "run.duration=130s", freeze
    runs = [run(text, 13.77, *changes, f"run.seed={seed}").scope("source", "users") for seed in range(1, 9)]
    errors = sum(users.unsuccessful_count for users in runs) / len(runs)
    assert "on_timeout: cancel" in text and 73 / 2 < errors < 73 * 2


@pytest.mark.parametrize("web_s", [0.002, 0.015])
def test_reconnecting_to_a_dominant_database_adds_no_tail_at_the_recorded_load(tmp_path, web_s: float) -> None:
    def p99_s(idle: int) -> float:
        pool = f"GITEA__database__MAX_OPEN_CONNS=50, GITEA__database__MAX_IDLE_CONNS={idle}"
        text, _ = fitted(tmp_path, f"{GITEA}, environment: [{pool}]", web_s, 0.05)
        return run(text, PER_S).scope("source", "users").latency.quantile_s(0.99)

    assert p99_s(1) < 1.6 * p99_s(50)


def test_the_optimistic_corner_covers_a_single_large_query(tmp_path) -> None:
    """Vault has these CPU times and one query, and served more than cores ÷ CPU time."""
    text, _ = fitted(tmp_path, f"{GITEA}, environment: [GITEA__database__MAX_IDLE_CONNS=2]", 0.024, 0.016)
    model = load_text(text, "s.yaml").at_corner("baseline", "optimistic").model
    assert "repeat:" not in text and saturation_point(model).rate_per_s > 2 / 0.04


@pytest.mark.parametrize("idle", [0, 2])
def test_queries_are_asked_about_unless_all_reconnecting_was_measured(tmp_path, idle: int) -> None:
    web = f"{GITEA}, environment: [GITEA__database__MAX_IDLE_CONNS={idle}]"
    assert fitted(tmp_path, web, topic="How many queries")[1] == (idle > 0)


@pytest.mark.parametrize(
    "web, db_s, cancels",
    [
        (GITEA, 0.001, True),
        (f"{GITEA}, environment: [GITEA__database__MAX_OPEN_CONNS=2]", DB_S, True),
        ("image: openjdk, environment: [SPRING_DATASOURCE_HIKARI_MAXIMUM_POOL_SIZE=2]", DB_S, False),
    ],
)
def test_go_cancels_requests_with_few_queries_or_a_small_pool(tmp_path, web: str, db_s: float, cancels: bool) -> None:
    assert ("on_timeout: cancel" in fitted(tmp_path, web, db_s=db_s)[0]) == cancels
