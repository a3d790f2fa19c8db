"""Traces of quorum stores, SQL transactions and serverless functions, and the manifests of the first two."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import yaml

import sim
from sim.importers.fitting.description import FitOptions, describe_metrics, describe_traces
from sim.importers.fitting.from_traces.quorum_stores import replica_times_s
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.manifests.roles.store_settings import parse_lock_timeout
from sim.importers.telemetry.reading import read_spans
from tests.importers.fitting.recorded import CLIENT, SERVER, START_US, Span, otlp

Query = tuple[float, dict[str, Any]]
"""The median duration of a client span in ms, and its attributes."""


def cql(statement: str, level: str = "LOCAL_QUORUM", median_ms: float = 4.0) -> Query:
    about = {"db.system": "cassandra", "db.statement": statement, "db.cassandra.consistency_level": level}
    return median_ms, about | {"server.address": "db"}


def sql(statement: str, system: str = "postgresql") -> Query:
    return 2.0, {"db.system.name": system, "db.query.text": statement, "server.address": "db"}


def dynamodb(method: str, **more: str) -> Query:
    return 5.0, {"db.system": "dynamodb", "rpc.method": method} | {f"aws.dynamodb.{k}": v for k, v in more.items()}


READ, WRITE = cql("SELECT * FROM users WHERE id = 7"), cql("INSERT INTO users (id) VALUES (7)", "ONE", 2.0)
LOCK, UPDATE = sql("SELECT * FROM seats WHERE id = 7 FOR UPDATE"), sql("UPDATE seats SET sold = 1")
PAYMENT: Query = 20.0, {"peer.service": "pay"}


def requests_with(*queries: Query, count: int = 40) -> list[Span]:
    """Return the spans of requests to `web`, 20 a second, which make these calls one after the other."""
    random, spans = np.random.default_rng(1), []
    for start_us in (START_US + random.exponential(50_000, count).cumsum()).astype(int).tolist():
        trace, now_us = random.bytes(16).hex(), start_us + 300
        for position, (median_ms, about) in enumerate(queries, 2):
            end_us = now_us + int(1000 * median_ms * random.lognormal(0.0, 0.4))
            ids = trace, f"{position:016x}", f"{1:016x}"
            spans.append(Span(*ids, "web", "web-1", "call", CLIENT, now_us, end_us, False, about))
            now_us = end_us + 100
        spans.append(Span(trace, f"{1:016x}", "", "web", "web-1", "GET /", SERVER, start_us, now_us))
    return spans


def invocations(count: int = 60, instance_of: Callable[[int], str] | None = None) -> list[Span]:
    """Return the spans of `web`, which calls the function `resize`. A cold start takes 800 ms."""
    random, spans, free_at_us = np.random.default_rng(1), [], list[int]()
    for start_us in (START_US + random.exponential(50_000, count).cumsum()).astype(int).tolist():
        idle = next((at for at, free_us in enumerate(free_at_us) if free_us < start_us), len(free_at_us))
        is_cold, trace = idle == len(free_at_us), random.bytes(16).hex()
        begin_us = start_us + 500 + 800_000 * is_cold
        end_us = begin_us + int(60_000 * random.lognormal(0.0, 0.3))
        free_at_us[idle : idle + 1] = [end_us]
        about = {"faas.trigger": "http", "faas.coldstart": str(is_cold).lower()}
        first, second, third = (f"{number:016x}" for number in (1, 2, 3))
        instance = instance_of(idle) if instance_of else f"resize-{idle}"
        spans += [
            Span(trace, first, "", "web", "web-1", "GET /", SERVER, start_us, end_us + 500),
            Span(trace, second, first, "web", "web-1", "invoke", CLIENT, start_us + 300, end_us + 200),
            Span(trace, third, second, "resize", instance, "resize", SERVER, begin_us, end_us, False, about),
        ]
    return spans


def write_traces(folder: Path, spans: list[Span]) -> Path:
    (file := folder / "traces.json").write_text(json.dumps(otlp(spans)))
    return file


def describe(folder: Path, spans: list[Span] | None, compose: str = "", **options_given: Any) -> tuple[Any, str]:
    """Return the valid scenario as plain data, and its notes and questions as one text, without simulating it."""
    (folder / "compose.yaml").write_text(f"services:\n  web: {{image: shop/web, ports: ['80:80']}}\n{compose}")
    known, options = read_sources([folder / "compose.yaml"]).known if compose else [], FitOptions("x", **options_given)
    if spans:
        found = describe_traces(read_spans([write_traces(folder, spans)], lambda done: None), known, options, ())
    else:
        found = describe_metrics(known, options)
    tree = yaml.load(found.write("x.yaml").text, yaml.CSafeLoader)
    return tree, " ".join([*found.notes, *found.warnings, *(question.question for question in found.assumptions)])


def calls_of(steps: list[Any]) -> list[str]:
    return [step["call"] for step in steps if "call" in step]


def steps_of_web(tree: Any) -> list[Any]:
    web = tree["services"]["web"]
    return web.get("steps") or next(iter(web["endpoints"].values()))


@pytest.mark.parametrize("needed, asked", [(1, 1), (2, 2), (1, 3), (2, 3)])
def test_a_quorum_of_the_derived_replicas_has_the_observed_latency(needed: int, asked: int) -> None:
    random = np.random.default_rng(1)
    observed_s = random.lognormal(0.0, 0.6, 4000)
    quorums_s = np.sort(random.choice(replica_times_s(observed_s, needed, asked), (20_000, asked)))[:, needed - 1]
    assert np.quantile(quorums_s, [0.1, 0.5, 0.95]) == pytest.approx(
        np.quantile(observed_s, [0.1, 0.5, 0.95]), rel=0.04
    )


def test_cassandra_spans_become_a_store_with_their_consistency_levels(tmp_path: Path) -> None:
    tree, text = describe(tmp_path, requests_with(READ, WRITE), "  scylla: {image: scylladb/scylla, scale: 5}")
    keys = tree["stores"]["db"]["cassandra"]
    assert (keys["members"], keys["read_consistency"], keys["write_consistency"]) == (5, "local_quorum", "one")
    assert calls_of(steps_of_web(tree)) == ["db.read", "db.write"] and "db" not in tree["services"]
    assert (tree["origins"]["stores.db"], tree["origins"]["stores.db.cassandra.read_consistency"]) == (
        "assumed",
        "measured",
    )
    assert "assumed replication_factor" in text and "No trace has" not in text


@pytest.mark.parametrize("more, level", [({}, "one"), ({"consistent_read": "true"}, "quorum")])
def test_dynamodb_has_partition_limits_and_two_kinds_of_read(tmp_path: Path, more: dict[str, str], level: str) -> None:
    tree, _ = describe(tmp_path, requests_with(dynamodb("GetItem", **more), dynamodb("PutItem")))
    keys = tree["stores"]["dynamodb"]["cassandra"]
    assert keys["read_consistency"] == level and "partition_capacity" in keys


@pytest.mark.parametrize(
    "queries, reason",
    [
        ((READ, cql("SELECT * FROM posts", median_ms=12.0)), "differ in latency"),
        ((READ, cql("SELECT * FROM posts", "ONE")), "several consistency levels"),
        ((cql("SELECT * FROM posts", "SERIAL"),), "cannot have the consistency level"),
        ((WRITE, READ), "read after they write"),
    ],
)
def test_a_database_that_the_store_cannot_reproduce_stays_a_service(tmp_path: Path, queries: Any, reason: str) -> None:
    tree, text = describe(tmp_path, requests_with(*queries))
    assert "db" in tree["services"] and "stores" not in tree
    assert reason in text and "db: {cassandra: {" in text


@pytest.mark.parametrize(
    "compose, members, factor",
    [
        ("  db: {image: 'cassandra:5'}", 1, 1),
        ("".join(f"  db{number}: {{image: scylladb/scylla}}\n" for number in range(1, 5)), 4, 3),
        ("  db: {image: cassandra, scale: 500}", 100, 3),
        ("  db: {image: amazon/dynamodb-local}", 3, 3),
    ],
)
def test_an_image_becomes_a_quorum_store(tmp_path: Path, compose: str, members: int, factor: int) -> None:
    tree, text = describe(tmp_path, None, compose)
    ((name, store),) = tree["stores"].items()
    assert (store["cassandra"]["members"], store["cassandra"]["replication_factor"]) == (members, factor)
    assert calls_of(steps_of_web(tree)) == [f"{name}.read"] and "are assumed" in text


@pytest.mark.parametrize(
    "queries, locked",
    [
        ((sql("BEGIN"), LOCK, PAYMENT, UPDATE, sql("COMMIT"), PAYMENT), 4),
        ((sql("BEGIN"), UPDATE, PAYMENT, sql("COMMIT;")), 3),
        ((LOCK, PAYMENT, UPDATE, sql("SELECT * FROM news")), 3),
        ((UPDATE, sql("BEGIN"), sql("SELECT * FROM news"), sql("COMMIT")), 0),
        ((sql("SELECT * FROM seats FOR UPDATE SKIP LOCKED"), UPDATE), 0),
    ],
)
def test_a_row_lock_is_held_until_the_commit(tmp_path: Path, queries: Any, locked: int) -> None:
    tree, text = describe(tmp_path, requests_with(*queries), "  db: {image: postgres, command: -c lock_timeout=2000}")
    locks = [step["lock"] for step in steps_of_web(tree) if "lock" in step]
    assert [(lock["key"], lock["wait"], len(calls_of(lock["steps"]))) for lock in locks] == (
        [("seats", "2s", locked)] if locked else []
    )
    assert ("How many rows of seats" if locked else "lock_timeout of db has no effect") in text


@pytest.mark.parametrize("queries", [(READ,), (LOCK, UPDATE), ()])
def test_a_scenario_for_calibration_has_no_store_that_is_slow_to_simulate(tmp_path: Path, queries: Any) -> None:
    spans, compose = (requests_with(*queries), "") if queries else (None, "  db: {image: cassandra}")
    tree, text = describe(tmp_path, spans, compose, has_load_tests=True)
    assert "stores" not in tree and "To simulate" in text


def test_the_locks_of_another_database_are_named_but_not_simulated(tmp_path: Path) -> None:
    queries = sql("SELECT * FROM seats FOR UPDATE", "mysql"), sql("COMMIT", "mysql")
    tree, text = describe(tmp_path, requests_with(*queries))
    assert "stores" not in tree and "row locks on seats in db were left out" in text


@pytest.mark.parametrize(
    "settings, expected",
    [
        ("postgres -c lock_timeout=1500", "1.5s"),
        ("--lock-timeout=3s", "3s"),
        ("deadlock_timeout = 1s\nlock_timeout = '2min'", "2min"),
        ("deadlock_timeout = 1s", None),
        ("lock_timeout = 0", None),
        ("lock_timeout = 9999d", None),
    ],
)
def test_lock_timeout_is_in_milliseconds_by_default(settings: str, expected: str | None) -> None:
    found = parse_lock_timeout(settings, "")
    assert (found and found.value) == expected


def test_a_function_gets_the_cold_start_that_its_callers_saw(tmp_path: Path) -> None:
    tree, text = describe(tmp_path, invocations())
    resize = tree["services"]["resize"]
    assert "lambda" in resize["autoscale"] and resize["start"] == {"boot": "800ms"} and "instances" not in resize
    assert "concurrency limit of resize" in text


def test_a_cold_start_that_no_caller_saw_is_assumed(tmp_path: Path) -> None:
    tree, text = describe(tmp_path, [span for span in invocations() if span.service == "resize"])
    assert "How long does a cold start of resize take?" in text and "start" in tree["services"]["resize"]


def test_a_function_with_concurrent_requests_in_one_instance_is_not_a_lambda(tmp_path: Path) -> None:
    tree, text = describe(tmp_path, invocations(instance_of=lambda number: "resize-1"))
    assert "autoscale" not in tree["services"]["resize"] and "several requests at once" in text


@pytest.mark.slow
@pytest.mark.parametrize(
    "spans, key",
    [
        (lambda: requests_with(READ, WRITE, count=2000), "cassandra:"),
        (lambda: requests_with(dynamodb("GetItem"), dynamodb("PutItem"), count=2000), "cassandra:"),
        (lambda: requests_with(sql("BEGIN"), LOCK, UPDATE, sql("COMMIT"), count=2000), "lock:"),
        (lambda: invocations(4000), "lambda:"),
    ],
    ids=["cassandra", "dynamodb", "transaction", "function"],
)
@pytest.mark.usefixtures("all_agreement_runs")
def test_the_recorded_latencies_are_reproduced(tmp_path: Path, spans: Callable[[], list[Span]], key: str) -> None:
    fitted = sim.fit(write_traces(tmp_path, spans()))
    (row,) = fitted.agreements
    assert key in fitted.text and fitted.saturation and not row.difference
    assert row.simulated.p50_s == pytest.approx(row.recorded.p50_s, rel=0.05)
