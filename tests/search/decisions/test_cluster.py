"""The searches give the same answers on a Dask cluster as in one process."""

import pytest

import sim
from sim.experiment.running.cluster import dask_executor

pytestmark = pytest.mark.slow

SCENARIO = """\
run: {duration: 20s, warmup: 2s}
services: {db: {instances: 3, cores: 1, cpu: exponential(100ms)}}
traffic: {users: {to: db, arrivals: poisson(12/s), timeout: 3s, retry: {attempts: 4}}}
"""


def test_searches_give_the_same_answers_on_dask(monkeypatch, tmp_path):
    distributed = pytest.importorskip("distributed")
    monkeypatch.setenv("DSIM_STORE", "off")  # otherwise the second search would simulate nothing
    scenario = sim.load_text(SCENARIO, "s.yaml")

    def answers(**where):
        return [
            sim.advise(scenario, "p99 < 2s", "services.db.instances", replications=10, **where).sentences,
            sim.break_(scenario, budget=40, replications=3, **where).sentences,
            sim.rank(scenario, "p50", budget=40, **where).sentences,
        ]

    # Dask serves its status pages even without a dashboard, so their address is given too.
    local = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "local_directory": str(tmp_path)}
    with (
        distributed.LocalCluster(
            n_workers=2, threads_per_worker=1, scheduler_kwargs={"dashboard": False}, **local
        ) as cluster,
        dask_executor(cluster.scheduler_address) as executor,
    ):
        remote = answers(executor=executor)
        assert cluster.scheduler.n_tasks > 50
    assert remote == answers(workers=1)
