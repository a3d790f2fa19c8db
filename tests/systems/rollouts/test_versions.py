"""Several rollouts of one service, rollbacks, new callees, and new code for a process."""

import asyncio
from itertools import product

import pytest

import sim
from sim.answer.findings.releases import summarize_releases
from sim.systems.rollouts import STRATEGIES
from sim.workloads import KeyValue, UniqueIds

FLAGGER = {"step": "50%", "while": "errors < 90%", "interval": "30s", "window": "1min"}
BY = {name: {name: FLAGGER} if kind.has_canaries else name for name, kind in STRATEGIES.items()}


def results_of(*rollouts, api=None, users=None, duration_s=10, **sections):
    scenario = {
        "run": {"duration": f"{duration_s}s", "warmup": "0s"},
        "services": {"api": api or {"instances": 3, "io": "1ms", "start": {"boot": "2s"}}},
        "traffic": {"users": {"to": "api", "arrivals": "constant(10/s)", "timeout": "1s"} | (users or {})},
        "rollouts": {f"v{number}": {"service": "api"} | one for number, one in enumerate(rollouts, 2)},
    }
    return sim.run(scenario | sections, replications=1, workers=1)


def running(run, initial=3):
    up = {f"api-{number}" for number in range(1, initial + 1)}
    for line in run.journal:
        if line.component == "truth" and line.event in ("up", "off"):
            (up.add if line.event == "up" else up.discard)(line.subject)
    return up


@pytest.mark.parametrize("first, second", list(product(BY, BY)))
@pytest.mark.parametrize("at, end", [("4s", "superseded"), ("200s", "complete")])
def test_a_rollback_restores_the_service_whenever_it_comes(first, second, at, end):
    if first.startswith("recreate") and end == "superseded":
        at = "2s"
    bad, undo = {"at": "1s", "change": {"fail": "50%"}, "by": BY[first]}, {"at": at, "rollback": True, "by": BY[second]}
    results = results_of(
        bad,
        undo,
        duration_s=400,
        users={"arrivals": "constant(2/s)"},
        expect=[{"after": "390s", "that": "errors < 1%"}],
    )
    assert [one.end for one in summarize_releases(results, "baseline")] == [end, "complete"]
    assert results._measured("baseline", span=(390.0, 400.0))["availability"].value == 1.0
    assert len(running(results.runs[0])) == 3


def test_a_rollback_keeps_the_instances_that_were_not_replaced():
    results = results_of({"at": "1s", "change": {"start": {"boot": "1h"}}}, {"at": "5s", "rollback": True})
    assert running(results.runs[0]) == {"api-1", "api-2", "api-3"}


def test_changes_add_up_and_each_release_counts_its_own_requests():
    changes = {"at": "2s", "change": {"fail": "100%"}}, {"at": "7s", "change": {"io": "2ms"}}
    second, third = summarize_releases(results_of(*changes, api={"io": "1ms"}), "baseline")
    assert [second.requests, second.failed, third.requests, third.failed] == pytest.approx([50, 50, 30, 30], abs=1)


@pytest.mark.parametrize("registry", ["static", "etcd"])
def test_a_new_version_can_call_what_the_old_one_does_not(registry):
    steps = [{"call": "db.write"}, {"lock": {"store": "hot", "key": "x", "steps": [{"call": "log"}]}}]
    parts = {"services": {"api": {"steps": [{"io": "1ms"}]}, "log": {"io": "1ms"}}, "registry": registry}
    results = results_of(
        {"at": "5s", "change": {"steps": steps}}, stores={"db": {"postgres": {"replicas": 0}}, "hot": "redis"}, **parts
    )
    assert results.runs[0].scope("service", "log").cohort.outcomes["ok"] == pytest.approx(50, abs=2)


def test_a_statefulset_keeps_its_disk():
    class Ids(sim.Process):
        async def generate(self):
            number = self.disk["last"] = self.disk.get("last", 0) + 1
            await self.disk.sync()
            return number

    def duplicates(by):
        update = {"at": "2s", "change": {"cpu": "2ms"}, "by": by}
        results = results_of(update, api={"process": Ids, "cpu": "1ms"}, users={"workload": UniqueIds()})
        assert results._measured("baseline")["latency_p50_s"].value == pytest.approx(0.002, rel=0.02)
        return results._measured("baseline")["duplicate_ids"].value

    assert duplicates("statefulset") == 0 < duplicates("recreate")


@pytest.mark.parametrize(
    "change",
    [
        {"cores": 0.25},
        {"concurrency": {"threads": {"workers": 1, "queue": 0}}},
        {"start": {"boot": "2s"}},
        {"fail": "100%"},
    ],
    ids=str,
)
def test_an_instance_that_keeps_its_name_behaves_as_a_new_one_does(change):
    class Waits(sim.Process):
        async def main(self):
            await self.cpu(0.04)
            await asyncio.sleep(0.08)

    def availability(by):
        results = results_of({"at": "1s", "change": change, "by": by}, api={"process": Waits})
        return results._measured("baseline")["availability"].value

    assert 0.75 > availability("statefulset") == pytest.approx(availability("recreate"), abs=0.03)


def test_two_versions_of_a_process_run_side_by_side_under_the_same_names():
    starts, answers = [], []

    class Old(sim.Process):
        async def on_start(self):
            starts.append((self.name, type(self).__name__))

        async def write(self, key, value):
            self.disk[key] = value
            await self.disk.sync()

        async def read(self, key):
            return self.disk.get(key)

    class New(Old):
        async def on_start(self):
            await super().on_start()
            try:
                answers.append(await self.call(self.peers[0], "greet"))
            except sim.CallError as error:
                answers.append(error.outcome)

        async def greet(self):
            return self.name

    by = {"statefulset": {"min_ready": "1s"}}
    rollouts = {"at": "1s", "change": {"process": New}, "by": by}, {"at": "8s", "rollback": True}
    results = results_of(*rollouts, api={"process": Old, "instances": 2}, users={"workload": KeyValue()}, duration_s=15)
    assert starts[-4:] == [("api-2", "New"), ("api-1", "New"), ("api-2", "Old"), ("api-1", "Old")]
    assert answers[-2:] == ["error", "api-2"]
    assert [one.end for one in summarize_releases(results, "baseline")] == ["complete", "complete"]
