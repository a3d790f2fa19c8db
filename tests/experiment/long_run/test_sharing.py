"""The long run shares its workers between variants, and its excerpts between members and tests."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier, active_count, current_thread, main_thread

import pytest

import sim
from sim.experiment.long_run import pipeline
from sim.experiment.long_run.study import Study
from sim.experiment.long_run.summary import estimate_long_run
from sim.experiment.long_run.timeline import Roles
from sim.experiment.running import side_by_side
from sim.experiment.running.side_by_side import Runner, run_side_by_side
from tests.experiment.long_run.budgets import HOUR_S, budget, costs, model_of

SERVERS = """
run: {duration: 20s}
services: {api: {instances: 2, io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s}}
failures: {dies: {crash: api, mtbf: 10d, mttr: exponential(1h)}}
"""
WITH_STORE = """
services: {api: {io: 1ms}}
nodes: {data: {count: 5}}
traffic: {users: {to: api, arrivals: poisson(5/s)}}
failures: {dies: {crash: data, mtbf: 10d, mttr: 1h}}
"""
WAIT_S = 60.0


@pytest.fixture(scope="module")
def models():
    return [model_of(SERVERS), model_of(SERVERS, "services.api.instances=3")]


@pytest.fixture(scope="module")
def sequential(models):
    return [one.to_plain_data() for one in run_side_by_side(estimate_long_run, models, 1)]


@pytest.fixture(autouse=True)
def no_stored_runs(monkeypatch):
    monkeypatch.setenv("DSIM_STORE", "off")


def test_an_executor_gives_the_same_estimates(models, sequential):
    with ThreadPoolExecutor(3) as executor:
        assert [one.to_plain_data() for one in run_side_by_side(estimate_long_run, models, executor)] == sequential


@pytest.mark.slow
def test_processes_give_the_same_estimates(models, sequential, monkeypatch):
    monkeypatch.setattr(side_by_side, "ALONE_S", 0.0)
    assert [one.to_plain_data() for one in run_side_by_side(estimate_long_run, models, 3)] == sequential


@pytest.mark.slow
def test_dask_gives_the_same_estimates(models, sequential):
    distributed = pytest.importorskip("distributed")
    with distributed.Client(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as client:
        found = run_side_by_side(estimate_long_run, models, client.get_executor(pure=False))
    assert [one.to_plain_data() for one in found] == sequential


def test_variants_run_at_the_same_time_and_report_in_the_calling_thread(models):
    together, reporters = Barrier(len(models) + 1, timeout=WAIT_S), []

    def progress(text):
        if not reporters:
            together.wait()
        reporters.append(current_thread())

    assert len(run_side_by_side(lambda model, runner: together.wait(), models, 2, progress)) == len(models)
    assert set(reporters) == {main_thread()}


@pytest.mark.parametrize("error", [KeyboardInterrupt, sim.DsimError("no")])
def test_an_error_stops_all_studies(models, error):
    def endless(model, runner):
        while True:
            runner.start(model).result()

    def progress(text):
        raise error

    threads = active_count()
    with pytest.raises((KeyboardInterrupt, sim.DsimError)):
        run_side_by_side(endless, models, 2, progress)
    assert active_count() <= threads


def test_one_study_keeps_several_excerpts_in_flight_and_repeats_none():
    started, in_flight = [], []

    class Watched(Runner):
        def start(self, model):
            started.append(model)
            return super().start(model)

        def report(self, status):
            if "excerpt" in status:
                in_flight.append(len(started) - len(in_flight))

    Study(model_of(SERVERS, "services.api.instances=5", "failures.dies.mtbf=10h"), Watched())
    assert 4 <= max(in_flight) <= pipeline.MOST_IN_FLIGHT + 1
    assert len({repr((model.run, model.faults)) for model in started}) == len(started)


@pytest.mark.parametrize(
    "store, command, sizes",
    [
        ("{etcd: {nodes: data, members: 5}}", "get", [1, 4]),
        ("{consul: {nodes: data, servers: 5}}", "get", [1, 4]),
        ("{postgres: {nodes: data, replicas: 4}}", "read", [1, 4]),
        ("{redis: {nodes: data, replicas: 4}}", "get", [1, 4]),
        ("{kafka: {nodes: data, brokers: 5, topics: {events: {}}}}", None, [1] * 5),
    ],
)
def test_followers_share_a_role_but_owners_of_partitions_do_not(store, command, sizes):
    calls = [f"services.api={{steps: [{{call: db.{command}}}]}}"] if command else []
    model = model_of(WITH_STORE, f"stores.db={store}", *calls)
    roles = [Roles(model).of_instance[one.name] for own in model.services if own.name == "db" for one in own.instances]
    assert sorted(map(roles.count, set(roles))) == sizes


@pytest.mark.slow
def test_only_the_overlaps_that_lose_the_quorum_count_as_episodes():
    """A third member fails while two of five are down. The quorum returns with the first of three repairs."""
    changes = "stores.db={etcd: {nodes: data, members: 5}}", "services.api={steps: [{call: db.get, timeout: 2s}]}"
    found = budget(WITH_STORE, *changes, "failures.dies.mttr=exponential(12h)")
    down = 0.5 / 10.5
    two_are_down = 10 * down**2 * (1 - down) ** 3
    expected = two_are_down * 3 * 30 / 10, 4 * HOUR_S
    assert costs(found)["dies (several at once)"] == pytest.approx(expected, rel=0.15)


def test_the_leader_of_the_excerpts_has_its_own_role():
    store = "stores.db={etcd: {nodes: data, members: 5}}"
    for change, leader in ("failures.dies.crash=data-3", "db-3"), ("stores.db.etcd.leader=db-4", "db-4"):
        roles = Roles(model_of(WITH_STORE, store, change)).of_instance
        assert list(roles.values()).count(roles[leader]) == 1
        assert roles["db-1"] == roles["db-2"] == roles["db-5"]


def test_a_follower_in_the_zone_of_its_leader_has_another_role():
    changes = "stores.db={etcd: {nodes: data, members: 5}}", "nodes.data.zones=[a, b, c]"
    roles = Roles(model_of(WITH_STORE, *changes)).of_instance
    assert roles["db-2"] == roles["db-3"] == roles["db-5"] != roles["db-4"]
