"""Search each challenge's allowed changes: every solution that passes must apply what the challenge teaches."""

import mmap
import sys
from collections import defaultdict
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from itertools import count

import numpy as np
import pytest

import sim
from sim.search.challenges.memory import MAX_MEMORY_BYTES, resident_bytes
from tests.search.challenges.solutions import (
    ADS_OPTIONAL,
    CACHE,
    DB,
    INSPECT,
    KEY,
    PARTITIONS,
    POLLING,
    POSTGRES,
    READ,
    RECONNECT,
    REPLAYS,
    REPORTS,
    SAGA,
    SCORES,
    STOCK,
    TOKENS,
    WEB,
    WORKERS,
    ZONES,
)

MENUS = {
    "timeout": ["none", "1h", "5s", "100ms", "1ms"],
    "retry": ["none", "{attempts: 2}", "{attempts: 10}", "{attempts: 3, on: [error]}"],
    "balance": ["random", "round_robin", "ring_hash", "power_of_two"],
    "on_timeout": ["cancel"],
    "limit": ["none", "codel"],
    "health": ["none", "haproxy"],
    "store": ["ledger"],
    "log": ["db", "null"],
    "concurrent": ["wait", "reject", "run"],
    "subset": ["shards", "shuffle", "{cells: {count: 8}}", "{random: {size: 2}}"],
    "backoff": ["{initial: 100ms}", "{initial: 1h}", "{initial: 30s}", "{jitter: none}"],
    "servers": ["5", "7"],
    "keep": ["forever", "ttl"],
    "synchronous": ["on", "off"],
    "instances": ["1", "2", "4", "5", "6"],
}
"""The values that are tried for a key, beside the ends of its allowed range."""
COMBINATIONS = 10
LESSONS = {
    "slow-server": lambda get: get("traffic.users.balance") == "power_of_two",
    "hung-server": lambda get: get(f"{STOCK}.timeout") == "100ms" and "attempts" in get(f"{STOCK}.retry"),
    "retry-collapse": lambda get: (
        get(f"{DB}.on_timeout")
        or get("services.db.limit") == "codel"
        or get(f"{DB}.retry") in ("{attempts: 2}", "{attempts: 3, on: [error]}")
    ),
    "stale-addresses": lambda get: (get("registry.dns.keep"), get("registry.dns.ttl")) == ("ttl", "5s"),
    "split-the-monolith": lambda get: get("baseline") == "two_services",
    "cold-cache": lambda get: get(CACHE) == "2000" and get("services.db.concurrency.threads.queue") == "0",
    "call-or-queue": lambda get: get("baseline") == "queue",
    "consumer-lag": lambda get: get(PARTITIONS) == "24" and get("services.billing.instances") in ("5", "6"),
    "no-lost-writes": lambda get: (get(f"{POSTGRES}.synchronous"), get("nodes.standby.zones")) == ("on", "[near]"),
    "charge-once": lambda get: get(f"{KEY}.store") and get(f"{KEY}.concurrent") == "wait",
    "ship-every-order": lambda get: (get("baseline"), get(POLLING)) == ("outbox", "100ms"),
    "finish-the-saga": lambda get: (get(f"{SAGA}.log"), get(f"{SAGA}.attempts")) == ("db", "100"),
    "contain-the-tenant": lambda get: get(f"{WORKERS}.subset") == "shuffle" and "attempts" in get(f"{WORKERS}.retry"),
    "calm-the-reconnects": lambda get: get(TOKENS) == "0" or get(RECONNECT) == "{initial: 30s}",
    "relieve-the-leader": lambda get: get(READ) == "kv.get_stale",
    "lose-a-zone": lambda get: "attempts" in get("defaults.calls.retry") or get("defaults.calls.health") == "haproxy",
    "thin-link": lambda get: (get(INSPECT), get(REPORTS)) == ("factory", "cloud"),
    "place-the-services": lambda get: (get(ZONES), get(SCORES), get(REPLAYS)) == ("[a, b, c]", "main", "extra"),
    "spend-the-budget": lambda get: get(ADS_OPTIONAL) == "true" and "attempts" in get(f"{WEB}.tokens.retry"),
}


def matching_keys(tree: Mapping, pattern: tuple[str, ...]) -> Iterator[str]:
    if "*" not in pattern:
        yield ".".join(pattern)
    else:
        for name in (name for name in tree if fnmatchcase(name, pattern[0])):
            yield from (f"{name}.{rest}" for rest in matching_keys(tree[name], pattern[1:]))


def candidate_solutions(definition) -> list[dict[str, str]]:
    """Return each single change, and some random combinations of all keys."""
    scenario, choices = definition.start.scenario, {}
    for change in definition.may_change:
        values = list(scenario.variants if change.pattern == ("baseline",) else MENUS.get(change.pattern[-1], []))
        if change.values and change.pattern[-1] != "instances":
            values += change.text.partition("=")[2].split("..") if change.is_interval else change.values.values
        permitted = list(filter(change.permits_value, dict.fromkeys(values)))
        choices |= dict.fromkeys(matching_keys(scenario.file.document.tree, change.pattern), permitted)
    random = np.random.default_rng(1)
    mixed = [{key: str(random.choice(values)) for key, values in choices.items()} for _ in range(COMBINATIONS)]
    return [{key: value} for key, values in choices.items() for value in values] + mixed


@pytest.mark.slow
@pytest.mark.parametrize("name", LESSONS)
def test_no_solution_passes_without_the_lesson(name):
    challenge = sim.challenge(name)
    tricks = [
        one for one in candidate_solutions(challenge.definition) if not LESSONS[name](defaultdict(str, one).__getitem__)
    ]
    statuses = {str(changes): challenge.grade(changes=changes, workers=1).status for changes in tricks}
    assert [changes for changes, status in statuses.items() if status == "passed"] == []
    assert list(statuses.values()).count("failed") >= 6


@pytest.mark.parametrize("timeout", ["none", "1h"])
def test_waiting_forever_does_not_solve_the_retry_collapse(timeout):
    assert sim.challenge("retry-collapse").grade(changes={f"{DB}.timeout": timeout}).status == "rejected"


def test_a_huge_table_is_rejected_before_it_is_built():
    grade = sim.challenge("slow-server").grade(changes={"traffic.users.balance": "{maglev: {table_size: 5000011}}"})
    assert "must be at most 100,000" in grade.problems[0]


def test_grading_stops_at_its_memory_limit(monkeypatch):
    readings = count(step=MAX_MEMORY_BYTES)
    monkeypatch.setattr("sim.search.challenges.memory.resident_bytes", lambda: next(readings))
    assert "of memory" in sim.challenge("slow-server").grade(workers=1).problems[0]


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="memory is measured through /proc")
def test_memory_is_measured():
    before, block = resident_bytes(), mmap.mmap(-1, 10**8)
    np.frombuffer(block, np.uint8)[:] = 1
    assert resident_bytes() - before > len(block) / 2
