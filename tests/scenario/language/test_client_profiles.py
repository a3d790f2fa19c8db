"""A call takes the narrowest profile that is a client of its callee."""

import pytest

import sim
from sim.core.errors import ScenarioErrors
from sim.model import Ideal
from sim.model.steps.step import calls_in
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.profiles.catalog import built_in_profile, written_client_keys
from sim.scenario.sections.profile_names import BUILT_IN

pytestmark = pytest.mark.quick

SCENARIO = """\
stores: {redis: {redis: {}}, postgres: {postgres: {}}}
services:
  api: {steps: [{call: redis.get}, {call: postgres.read}, {call: stock}]}
  stock: {io: 1ms}
traffic: {users: {to: api, arrivals: poisson(40/s)}}
"""
STORE_CLIENTS = {name: kind for name in BUILT_IN if (kind := built_in_profile(name).client_of)}


def load(changes, more=""):
    return sim.load_text(SCENARIO + more, "shop.yaml", changes)


def policies(changes, more=""):
    api = next(service for service in load(changes, more).resolve("baseline").services if service.name == "api")
    return {call.callee[0]: call.policy for call in calls_in(api.steps)}


def test_redis_and_postgres_have_a_client_that_dials():
    assert sorted(STORE_CLIENTS.values()) == ["postgres", "redis"]
    for name, store in STORE_CLIENTS.items():
        assert policies({"defaults.calls.profile": name})[store].transport.waits_for_own_dial


@pytest.mark.parametrize(
    "place", ["services.api.calls.STORE", "services.api.calls.default", "defaults.calls", "services.api"]
)
@pytest.mark.parametrize("name, store", STORE_CLIENTS.items())
def test_a_client_applies_to_its_store_alone_wherever_it_is_written(name, store, place):
    changes = {f"{place.replace('STORE', store)}.profile": name}
    assert policies(changes) == policies({f"services.api.calls.{store}": written_client_keys(name, {})})
    assert scenario_notes(load(changes)) == ()


REGIONS = {"network": {"regions": {"east": ["a"], "west": ["b"]}}, "services.api.instances": {"east": 1, "west": 1}}
KEYED = {"traffic.users.key": {"uniform": 100}}
SPLITS = {
    "shards": (KEYED, {"shards": 3}),
    "copies": (REGIONS, {"per": "region"}),
    "sharded copies": (REGIONS | KEYED, {"shards": 3, "per": "region"}),
}


@pytest.mark.parametrize("place", ["services.api.calls.STORE", "defaults.calls", "services.api"])
@pytest.mark.parametrize("split", SPLITS)
@pytest.mark.parametrize("name, store", STORE_CLIENTS.items())
def test_a_client_applies_to_every_part_of_its_store(name, store, split, place):
    system, settings = SPLITS[split]
    system = system | {f"stores.{store}.{store}": settings}
    changes = system | {f"{place.replace('STORE', store)}.profile": name}
    assert policies(changes) == policies(system | {f"services.api.calls.{store}": written_client_keys(name, {})})
    assert policies(changes) != policies(system)
    assert not any("no such store" in str(note) for note in scenario_notes(load(changes)))


def test_a_step_can_name_its_client():
    found = policies({"services.api.steps": [{"call": "redis.get", "profile": "redis-py"}, {"call": "stock"}]})
    assert (found["redis"].read_timeout_s, found["stock"].read_timeout_s) == (5.0, None)


def test_the_client_of_a_call_replaces_that_of_its_service():
    changes = {"services.api.profile": "nginx", "services.api.calls.stock.profile": "grpc-go"}
    assert policies(changes) == policies({"services.api.profile": "grpc-go"})
    assert policies(changes)["redis"].transport == Ideal()


def test_own_keys_override_the_client_even_if_they_are_wider():
    changes = {"defaults.calls.timeout": "1s", "services.api.calls.redis.profile": "redis-py"}
    assert policies(changes)["redis"].timeout_s == 1.0


def test_an_own_client_builds_on_a_built_in_one():
    own = "profiles: {ours: {client: {profile: redis-py, timeout: 250ms}}}"
    found = policies({"defaults.calls.profile": "ours"}, own)
    assert (found["redis"].timeout_s, found["redis"].retry.attempts, found["stock"].timeout_s) == (0.25, 11, None)


@pytest.mark.parametrize(
    "changes, text",
    [
        ({"services.api.calls.postgres.profile": "redis-py"}, "a client of redis, but postgres is no such store"),
        ({"traffic.users.profile": "sqlalchemy"}, "a client of postgres, but api is no such store"),
        ({"services.api.calls.redis.profile": "redis-pi"}, "did you mean redis-py"),
        ({"profiles.ours": {"client_of": "rediss"}}, "did you mean redis"),
    ],
)
def test_a_client_that_cannot_apply_is_refused(changes, text):
    with pytest.raises(ScenarioErrors, match=text):
        load(changes)


def test_a_client_without_its_store_gets_a_note():
    changes = {"services.api.steps": [{"call": "postgres.read"}, {"call": "stock"}], "services.api.profile": "redis-py"}
    assert any("no such store is called" in str(note) for note in scenario_notes(load(changes)))
