"""A change that adds a store, a service or nodes leaves the user's part of the same name alone."""

import json

import pytest

import sim
from sim.answer.causes.harm import find_harm
from sim.answer.findings.queues import summarize_queues
from tests.search.causes.candidates import candidates_of
from tests.search.causes.planted import system

UNRELATED = {"nodes": {"count": 1}, "stores": "redis", "services": {"cpu": "1ms"}}


def check_name_is_avoided(scenario, variant, key):
    scenario = scenario.changed([f"{key}={json.dumps(UNRELATED[key.split('.')[0]])}"], [variant])
    results = sim.run(scenario, variants=[variant], workers=1)
    harm = find_harm(results.models[variant], results.runs, summarize_queues(results, variant))
    resources = [candidate.resource for candidate in candidates_of(results, scenario, variant, harm)]
    changes = [one.changes for resource in resources for one in (*resource.relaxations, *resource.remedies)]
    adding = [one for one in changes if f"{key}_2" in one]
    assert adding
    for one in adding:
        assert key not in one and f'"{key.split(".")[1]}"' not in json.dumps(list(one.values()))


@pytest.mark.parametrize(
    "mechanism, key",
    [
        ("node contention", "nodes.s06_batch_nodes"),
        ("network latency", "nodes.vacated"),
        ("hot shard", "nodes.s06_db_nodes"),
        ("no safe idempotency key", "stores.idempotency-keys"),
        ("dual write", "services.s06-relay"),
    ],
)
def test_an_added_part_gets_an_unused_name(mechanism, key):
    check_name_is_avoided(sim.load_text(json.dumps(system(1, [mechanism])[0]), "planted.yaml"), "baseline", key)


@pytest.mark.slow
def test_the_store_for_fencing_tokens_gets_an_unused_name():
    check_name_is_avoided(sim.load("locks"), "clocks", "stores.fenced_locks")
