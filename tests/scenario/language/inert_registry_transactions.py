"""Cases for transactions in `postgres`, and for mutexes."""

from tests.scenario.language.inert_cases import Case, case

SYSTEM = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 2s}
stores: {db: {postgres: {replicas: 0}}}
services:
  api:
    steps:
      - lock:
          {store: db, key: a, rows: 2, steps: [{io: 20ms}, {lock: {store: db, key: a, rows: 2, steps: [{io: 1ms}]}}]}
traffic: {users: {to: api, arrivals: poisson(30/s)}}
"""
"""Transactions that lock two random rows, and so deadlock."""
MUTEXES = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 2s}
services: {api: {steps: [{mutex: {key: a, steps: [{io: 20ms}]}}, {mutex: {key: b, steps: [{io: 10ms}]}}]}}
traffic: {users: {to: api, arrivals: poisson(30/s)}}
"""
LOCK, MUTEX = "services.api.steps.0.lock", "services.api.steps.0.mutex"

CASES: dict[str, Case] = {
    "HeldForm.mode": case(SYSTEM, f"{LOCK}.mode", "optimistic"),
    "HeldForm.rows": case(SYSTEM, f"{LOCK}.rows", "9"),
    "HeldForm.attempts": case(SYSTEM, f"{LOCK}.attempts", "3"),
    "Postgres.deadlock_timeout": case(SYSTEM, "stores.db.postgres.deadlock_timeout", "100ms"),
    "MutexForm.mutex": case(MUTEXES, MUTEX, "{key: a, steps: [{io: 5ms}]}"),
    "MutexSettingsForm.key": case(MUTEXES, f"{MUTEX}.key", "b"),
    "MutexSettingsForm.mode": case(MUTEXES, f"{MUTEX}.mode", "shared"),
    "MutexSettingsForm.wait": case(MUTEXES, f"{MUTEX}.wait", "5ms"),
    "MutexSettingsForm.steps": case(MUTEXES, f"{MUTEX}.steps", "[{io: 5ms}]"),
}
