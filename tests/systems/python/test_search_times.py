"""`break` takes its times from the scenario, and shrinks a finding to the faults and waits that it needs."""

import asyncio
from dataclasses import dataclass
from itertools import count
from random import Random
from types import SimpleNamespace

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.core.parameters import Settings, setting
from sim.core.tuning import INTERVAL, LEASE
from sim.engine.processes.interception import Envelope
from sim.search.counterexamples import campaign, faults, timeouts, weights
from sim.search.counterexamples.batches import Batches
from sim.search.counterexamples.broadcasts import Broadcasts
from sim.search.counterexamples.plans import LOW_LOAD, Plan, PlannedOperation, Planner
from sim.search.counterexamples.runs import Runs
from sim.search.counterexamples.shrinking import Shrinker
from sim.search.system import LintedSystem
from sim.systems.workloads.script import read_script
from sim.workloads import Delivery, KeyValue, UniqueIds, Violation, Workload
from tests.validation.protocols.bugs import BROKERS, BUGS


def scenario_with(process, workload, stores, services=(), arrivals="poisson(5/s)", instances=2, **sections):
    return sim.load(
        {
            "run": {"duration": "5s"},
            "stores": stores,
            "services": {"api": {"instances": instances, "process": process}, **dict(services)},
            "traffic": {"users": {"to": "api", "arrivals": arrivals, "timeout": "1s", "workload": workload}},
            **sections,
        }
    )


def linted(scenario):
    return LintedSystem(scenario, scenario.baseline, scenario.name)


def replays(found):
    lines = claim_lines(sim.run(found.scenario, workers=1))
    return any(line.endswith(found.text.partition(" fails:")[2]) for line in lines)


# Settling


class EventApi(sim.Process):
    async def publish(self, value):
        await self.call("bus", "events", value, value)

    async def delivered(self):
        return list(await self.postgres("db").scan("seen"))


class EventBooks(sim.Process):
    async def main(self, message):
        await self.postgres("db").put("seen", message.value, {})


def pipeline(kind, api=EventApi, books=EventBooks, db="postgres", workload=Delivery, **consume):
    services = {"books": {"instances": 2, "process": books, "consume": {"bus.events": consume}}}
    return scenario_with(api, workload(), {"bus": {kind: BROKERS[kind]}, "db": db}, services)


@pytest.mark.parametrize(
    "kind, consume, expected_s",
    [
        ("kafka", {}, [9, 30, 45, 300]),
        ("kafka", {"session_timeout": "100s"}, [9, 30, 100, 300]),
        ("rabbitmq", {}, [3 * 60 + 5, 1800 + 5]),
        ("sqs", {}, [30]),
        ("sqs", {"retry": {"attempts": 4, "backoff": {"initial": "20s"}}}, [30, 80]),
    ],
)
def test_brokers_and_consumers_declare_their_timeouts(kind, consume, expected_s):
    model = linted(pipeline(kind, db="redis", **consume)).model
    assert [timeout.length_s for timeout in timeouts.store_timeouts(model)] == expected_s


@pytest.mark.parametrize(
    "store, expected_s",
    [
        ("redis", []),
        ({"redis": {"replicas": 1}}, [30]),
        ({"redis": {"replicas": 1, "shards": 3}}, [15]),
        ("postgres", [30 + 10 + 10]),
        ("etcd", [1.1]),
        ("cassandra", [18]),
    ],
)
def test_only_the_failover_timeouts_in_use_count(store, expected_s):
    model = linted(scenario_with(EventApi, Delivery(), {"db": store})).model
    assert timeouts.store_timeouts(model) == [(length_s, True, "db") for length_s in expected_s]


def test_a_timeout_is_known_by_its_declaration_and_not_by_its_name():
    @dataclass(frozen=True)
    class Unusual(Settings):
        patience_s: float = setting("duration", "a lease", 7.0, tuning=LEASE)
        sweep_s: float = setting("duration", "an interval", 2.0, tuning=INTERVAL)
        session_timeout_s: float = setting("duration", "neither", 99.0)

    assert list(timeouts._timeouts_s(Unusual())) == [9.0]


@pytest.mark.slow
@pytest.mark.parametrize("kind", BROKERS)
def test_a_message_that_waits_for_its_redelivery_is_not_lost(kind):
    result = sim.break_(pipeline(kind), "no_lost_messages", budget=100, faults="crash", exempt="bus,db", workers=1)
    assert result.is_complete and not result.findings, result


def test_a_late_delivery_whose_effect_expires_is_no_loss():
    class ExpiringApi(EventApi):
        async def delivered(self):
            return list(map(int, await self.redis("db").keys("*")))

    class ExpiringBooks(sim.Process):
        async def main(self, message):
            if self.now < 20:
                raise sim.CallError("not yet")
            await self.redis("db").set(message.value, 1, ex=30)

    result = sim.break_(pipeline("sqs", ExpiringApi, ExpiringBooks, "redis"), budget=1, faults="none", workers=1)
    assert not result.findings and "but held after 41 s" in str(result), result


class SlowRelay(EventApi):
    async def publish(self, value):
        self._relay = asyncio.create_task(self._write_later(value))

    async def _write_later(self, value):
        await asyncio.sleep(100)
        await self.postgres("db").put("seen", value, {})


class StoredDelivery(Workload):
    def mix(self):
        return {"publish": 1}

    def arguments(self, endpoint):
        return (self.unique(),)

    def check_all_stored(self, history):
        rows = self.stored("db", "seen")
        yield from (f"{one} is missing" for one in history if one.status == "ok" and one.args[0] not in rows)


@pytest.mark.slow
@pytest.mark.parametrize("workload", [Delivery, StoredDelivery])
def test_the_search_waits_for_the_timers_of_processes_unless_settle_is_given(workload):
    def search(**parameters):
        scenario = scenario_with(SlowRelay, workload(**parameters), {"db": {"postgres": {"replicas": 0}}})
        return sim.break_(scenario, budget=20, faults="none", workers=1)

    assert not search().findings
    assert replays(search(settle_s=2).findings[0])


@pytest.mark.slow
def test_waiting_hides_no_stale_entry_that_merely_expires():
    class NeverInvalidates(sim.Process):
        async def write(self, key, value):
            await self.redis("cache").set(key, value, nx=True, ex=20)
            await self.postgres("db").put("rows", key, {"value": value})

        async def read(self, key):
            row = await self.postgres("db").get("rows", key)
            return row and int(await self.redis("cache").get(key) or row["value"])

    scenario = scenario_with(NeverInvalidates, KeyValue(keys=1), {"cache": "redis", "db": "postgres"})
    assert replays(sim.break_(scenario, "no_lost_writes", budget=20, faults="none", workers=1).findings[0])


# Faults


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, timeout_s",
    [
        ("kafka, checks first", 45 - 3),  # since the last heartbeat
        ("rabbitmq, checks first", 2 * 60),
        ("sqs, checks first", 29),
        ("etcd, lock expires", 29),
        ("consul, lock expires", 2 * 30),
        ("redis, lock expires", 29),
        ("memcached, lock expires", 28),
    ],
)
def test_a_pause_outlasts_the_timeout_of_a_store(name, timeout_s, tmp_path):
    case = BUGS[f"store: {name}"]
    [found] = sim.break_(case.load(tmp_path), **case.options, faults="pause", budget=500, workers=1).findings
    assert timeout_s < sum(fault.for_s for fault in found._trial.plan.faults) < 10 * timeout_s
    assert replays(found)


@pytest.mark.parametrize(
    "db, limited",
    [
        ("postgres", 1),
        ({"postgres@17": {"shards": 2}}, 2),
        ({"postgres@17": {"shards": 2, "replicas": 1}}, 0),
        ({"postgres": {"synchronous": "on"}}, 0),
        ({"redis": {"replicas": 1}}, 0),
    ],
)
def test_only_a_replica_that_the_scenario_never_mentions_limits_outages(db, limited):
    assert len(timeouts.outage_limits_s(linted(pipeline("sqs", db=db)))) == limited


@pytest.mark.slow
def test_a_failover_that_was_left_out_is_named_and_can_be_asked_for():
    assert "Outages of db were too short" in str(sim.break_(pipeline("sqs"), budget=5, workers=1))
    [found] = sim.break_(pipeline("sqs"), faults="failover", exempt="bus", budget=500, workers=1).findings
    assert found.guarantee == "no_lost_messages" and replays(found)


@pytest.mark.slow
def test_stores_fail_within_a_time_budget_that_allows_few_runs(monkeypatch):
    monkeypatch.setattr(campaign, "time", SimpleNamespace(perf_counter=count().__next__))  # a second for each run
    result = sim.break_(pipeline("sqs"), faults="crash,failover", exempt="bus", budget="60s", workers=1)
    assert "failover" in result.fault_kinds


def test_one_recipient_of_each_broadcast_is_chosen():
    names, chosen = ["a", "b", "c", "d"], set()
    broadcasts = Broadcasts(Random(1), dict.fromkeys(names, names), window_s=1.0)
    for _ in range(30):
        [late] = [name for name in "bcd" if broadcasts.is_for_chosen_recipient(Envelope("a", name, "vote"), 0.0)]
        chosen.add(late)
    assert chosen == set("bcd") and broadcasts.has_occurred


@pytest.mark.slow
def test_the_search_delays_exactly_one_recipient_of_many_broadcasts_in_a_row(monkeypatch):
    class Rounds(sim.Process):
        async def generate(self):
            peers, late_counts = [name for name in self.members if name != self.name], []
            for _ in range(10):
                calls = [asyncio.ensure_future(self.call(peer, "ping")) for peer in peers]
                await asyncio.sleep(0.01)
                late_counts.append(sum(not call.done() for call in calls))
            assert set(late_counts) != {1}, "one late recipient each time"
            return self.random.random()

        async def ping(self):
            pass

    def findings():
        scenario = scenario_with(Rounds, UniqueIds(), {}, instances=4)
        return sim.break_(scenario, "unique", faults="reorder", budget=60, workers=1).findings

    assert len(findings()[0].faults) == 10
    monkeypatch.setattr(weights, "LATE_RECIPIENT_CHANCE", 0.0)
    assert not findings()


# Shrinking


class SessionPages(sim.Process):
    before_s, window_s, logout_s = 0.0, 0.02, 0.0

    async def browse(self, key):
        await asyncio.sleep(self.before_s)
        if (pages := await self.redis("sessions").get(f"session:{key}")) is None:
            return "signed out"
        await asyncio.sleep(self.window_s)
        await self.redis("sessions").set(f"session:{key}", int(pages) + 1, ex=3600)
        return "page"

    async def logout(self, key):
        await asyncio.sleep(self.logout_s)
        await self.redis("sessions").delete(f"session:{key}")


class SessionVisitors(Workload):
    def mix(self):
        return {"browse": 0.9, "logout": 0.1}

    def arguments(self, endpoint):
        return (self.random.randrange(50),)

    def final_reads(self, history):
        return [("browse", key) for key in sorted({one.args[0] for one in history if one.endpoint == "logout"})]

    def check_logout_is_final(self, history):
        for logout in (one for one in history if one.endpoint == "logout" and one.status == "ok"):
            for one in history:
                if one.args == logout.args and one.result == "page" and one.called_s > logout.returned_s:
                    yield Violation(f"{one} got a page after {logout}", [logout, one])


def sessions(process=SessionPages, arrivals="poisson(20/s)"):
    stores = {"sessions": {"redis": {"data": {"session:{0..49}": 0}}}}
    network = {"same_zone": {"latency": "exponential(1ms)"}}
    return scenario_with(process, SessionVisitors(), stores, arrivals=arrivals, network=network)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_plain_race_is_reported_without_a_fault(seed):
    [found] = sim.break_(sessions(), "logout_is_final", budget=500, seed=seed, workers=1).findings
    assert (found.faults, len(found.operations)) == ([], 2) and replays(found)


def shrink_a_held_read(scenario):
    """Return the shrunk plan of a run in which a page's read is held until long after the logout."""
    planner = Planner(linted(scenario))
    runs = Runs(planner, Batches(planner, ["logout_is_final"], (), 1), lambda: None)
    held = faults.intercept(Envelope("sessions", "api-1", "get", True), "hold", 0)._replace(at_s=0.9, for_s=300.0)
    script = read_script("1s c1@api-1 browse(7) r0; 200s c1@api-2 logout(7) r1")
    trial = runs.replay(Plan(1, 400.0, 1.0, (held,), tuple(PlannedOperation("users", line) for line in script)))
    shrinker = Shrinker(runs, trial, trial.violation(), latency_s=0.3)
    shrinker.shrink()
    return shrinker.best.plan


@pytest.mark.slow
@pytest.mark.parametrize("before_s, logout_s", [(0.0, 0.0), (0.2, 0.0), (0.0, 0.2), (0.2, 0.13)])
def test_shrinking_hits_a_narrow_window_wherever_it_lies(before_s, logout_s):
    plan = shrink_a_held_read(sessions(SessionPages(before_s=before_s, window_s=0.002, logout_s=logout_s)))
    assert (plan.faults, len(plan.operations)) == ((), 2)


@pytest.mark.slow
def test_shrinking_lets_no_closed_loop_user_race_with_itself_but_shortens_the_fault():
    [fault] = shrink_a_held_read(sessions(arrivals={"closed": {"users": 1, "think": "1s"}})).faults
    assert fault.for_s < 15


@pytest.mark.slow
def test_shrinking_thins_out_unrelated_traffic():
    class Forgetful(sim.Process):
        async def generate(self):
            return 1

        async def browse(self):
            await self.redis("cache").incr("views")

    traffic = {
        "users": {"to": "api", "arrivals": "poisson(5/s)", "workload": UniqueIds()},
        "visitors": {"to": "api.browse", "arrivals": "poisson(100/s)"},
    }
    scenario = scenario_with(Forgetful, None, {"cache": "redis"}, traffic=traffic)
    [found] = sim.break_(scenario, budget=20, workers=1).findings
    assert replays(found) and found._trial.plan.load == LOW_LOAD
