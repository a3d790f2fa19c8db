"""Validation against glibc's resolver, Node's idle connections, and the connection limits of PostgreSQL and PgBouncer;
see README.md in this folder."""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.engine import simulate
from sim.engine.observed.run import Scope
from sim.scenario import load_text

MEASURED: dict[str, Any] = json.loads((Path(__file__).parent / "data" / "connections.json").read_text("utf-8"))
HEAD = "scenario: s\nrun: {{duration: {duration}, warmup: 0s, drain: 1min}}\n"
LOOKUP = """\
network: {{same_zone: {{latency: 1ms}}}}
registry: {{dns: {{ndots: {ndots}, resolver: {resolver}, ttl: 1000h}}}}
services: {{api: {{io: 1ms}}}}
traffic: {{users: {{to: api, from: {{zone: default}}, transport: tcp, arrivals: {{closed: {{users: 1, think: 1s}}}}}}}}
failures: {{lost: {{at: 0s, crash: dns-1, for: {silent_s}s}}}}
"""
RACE = """\
network: {{same_zone: {{latency: {one_way_ms}ms}}}}
services: {{app: {{io: 1ms, keep_alive: {idle_ms}ms}}}}
traffic:
  users: {{to: app, from: {{zone: default}}, transport: tcp, arrivals: {{closed: {{users: 1, think: {gap_ms}ms}}}}}}
"""
CLIENTS = """\
stores: {{db: {{postgres: {{replicas: 0, {pooler}}}}}}}
services: {{web: {{instances: {count}, steps: [{{call: db.read, transport: tcp}}]}}}}
traffic: {{users: {{to: web, balance: round_robin, arrivals: constant({count}/s)}}}}
"""


def scope_of(text: str, name: tuple[Any, str] = ("source", "users"), **keys: Any) -> Scope:
    return simulate(load_text((HEAD + text).format(**keys), "s.yaml").resolve("baseline")).scope(*name)


def lookup_s(resolver: str, ndots: int, silent_s: float) -> tuple[bool, float]:
    """Is the name found, and after how long? The lookup begins at 1 s, and the server is silent for so long then."""
    keys = {"duration": "1100ms", "resolver": resolver, "ndots": ndots, "silent_s": 1.0 + silent_s}
    run = simulate(load_text((HEAD + LOOKUP).format(**keys), "s.yaml").resolve("baseline"))
    return run.scope("source", "users").unsuccessful_count == 0, run.stopped_at_s - 1.0


def test_glibc_waits_and_gives_up_as_measured() -> None:
    for row in MEASURED["glibc"]["rows"]:
        found, seconds = lookup_s("glibc", row["ndots"], 5.0 * row["lost"] - 0.5)
        assert (found, seconds) == (row["found"], pytest.approx(row["seconds"], abs=0.15)), row


def test_each_name_of_the_search_list_takes_a_round_trip() -> None:
    """Of 2 ms, beside those of the dial and the request."""
    for row in (row for row in MEASURED["glibc"]["rows"] if not row["lost"]):
        scope = scope_of(LOOKUP, duration="1100ms", resolver="glibc", ndots=row["ndots"], silent_s=0.5)
        assert scope.latency.mean_s == pytest.approx(0.005 + 0.002 * row["questions"])


def test_musl_asks_again_after_half_of_the_time() -> None:
    """Not measured: `retry_interval = timeout / attempts` in res_msend.c, and `name_from_dns_search` stops at once."""
    assert lookup_s("musl", 1, 1.0) == (True, pytest.approx(2.5, abs=0.15))
    assert lookup_s("musl", 5, 4.0) == (False, pytest.approx(5.0, abs=0.15))


def test_node_resets_what_is_sent_in_the_last_round_trip() -> None:
    node = MEASURED["node"]
    for row in node["rows"]:
        scope = scope_of(RACE, duration="15s", **node, **row)
        dialled = scope.latency.min_s > 0.003 * node["one_way_ms"]
        assert ("reset" if scope.unsuccessful_count else "dialled" if dialled else "reused") == row["outcome"]


def test_postgres_and_pgbouncer_serve_as_many_clients_as_measured() -> None:
    for mode, keys in (("plain", ""), ("session", ", query_wait_timeout: 2s"), ("transaction", "")):
        measured = MEASURED["postgres"][mode]
        pooler = f"pgbouncer: {{pool_mode: {mode}, default_pool_size: 2, max_client_conn: 5{keys}}}"
        count = sum(measured.values())
        name = "call", "web.main → db.read"
        scope = scope_of(
            CLIENTS, name, duration=f"{1 + 0.5 / count}s", count=count, pooler="" if mode == "plain" else pooler
        )
        assert {outcome: scope.cohort.outcomes[outcome] for outcome in measured} == measured
