"""The detailed event log shows what each protocol's instances know, and changes no result."""

from collections import defaultdict

import pytest

import sim
from sim.engine.inspection.event_log import record_events
from sim.engine.inspection.inspector import Inspector
from sim.engine.observed.stale_reads import STALE_READS, ReadCounts
from sim.engine.simulation import Simulation

SYSTEM = """
run: {duration: 40s, warmup: 0s, replications: 1}
network: {same_zone: {latency: 5ms}}
nodes: {app: {count: 3}, control: {count: 3}}
registry: {%s: {nodes: control}}
services: {api: {nodes: app, instances: 3, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(5/s), timeout: 1s}}
failures: {dies: {at: 5s, crash: %s}}
"""


def events_of(registry, target, until_s):
    results = sim.run(sim.load_text(SYSTEM % (registry, target), "system"))
    return results.events(from_s=4, until_s=until_s, detailed=True).events


def gallery_events(name, variant, from_s, until_s):
    return record_events(sim.load(name).resolve(variant), 0, [(from_s, until_s)], detailed=True)


def field_at(events, time_s, field):
    """Return the value of a field at each place that has it."""
    states = defaultdict(dict)
    for event in events:
        if event.state and event.time_s <= time_s:
            states[event.place] |= event.state
    return {place: state[field] for place, state in states.items() if state.get(field) is not None}


def first(events, text):
    return next(event for event in events if event.text.startswith(text))


def test_an_election_begins_when_a_timer_runs_out_and_ends_with_an_entry_of_the_new_term():
    events = events_of("etcd@3.4", "{leader: registry}", 12)
    assert sorted(field_at(events, 4.5, "role").values()) == ["follower", "follower", "leader"]
    assert sorted(field_at(events, 5.5, "role").values()) == ["follower", "follower"]
    request = first(events, "vote for me")
    assert field_at(events, 5.5, "election timer")[request.place].ends_s == pytest.approx(request.time_s)
    [leader] = [place for place, role in field_at(events, 12, "role").items() if role == "leader"]
    term, log = (field_at(events, 12, field)[leader] for field in ("term", "log (index:term)"))
    assert log[-1] == f"{field_at(events, 12, 'committed up to')[leader]}:{term}" and log[0].endswith(":1")
    [dead] = field_at(events, 12, "status")
    appends = [event for event in events if event.text.startswith("append")]
    assert {event.end_s is None for event in appends} == {True, False}
    assert all(one.end_s == (None if one.to == dead else pytest.approx(one.time_s + 0.005)) for one in appends)


def test_gossip_suspects_before_it_declares_and_a_client_believes_in_the_dead_server_until_then():
    events = events_of("consul", "app-2", 38)
    suspected, declared = (
        next(one for one in events if (one.state or {}).get(name)) for name in ("suspects", "believes dead")
    )
    assert 5 < suspected.time_s < declared.time_s and "app-2" in declared.state["believes dead"][0]
    assert "api-2" in field_at(events, declared.time_s, "servers of api")["source:users"]
    assert set(field_at(events, 38, "servers of api")["source:users"]) == {"api-1", "api-3"}
    lost = [event for event in events if event.to == "api-2" and event.topic == "requests" and event.time_s > 5]
    assert lost and all(event.end_s is None for event in lost)
    assert first(events, "api.main: timeout").time_s == pytest.approx(lost[0].time_s + 1)


@pytest.mark.parametrize("variant", ["fencing", "consul", "redlock"])
def test_the_store_shows_a_lock_with_its_holder_and_countdown(variant):
    events = gallery_events("locks", variant, 0, 8)
    acquired = first(events, "acquired")
    assert acquired.place in field_at(events, acquired.time_s, "holds lock orders")
    leases = field_at(events, acquired.time_s, "lock orders").values()
    assert leases and all(acquired.place in one.text and 4 < one.ends_s - acquired.time_s <= 20 for one in leases)


def test_a_replica_never_returns_a_version_that_it_was_not_sent():
    events, newest, reads = gallery_events("quorums", "quorum", 2, 14), defaultdict(lambda: 1), 0
    for event in events:
        if event.topic == "db.replicas" and event.to and " = v" in event.text:
            verb, _, key, _, version = event.text.split()
            if verb == "write":
                assert int(version[1:]) - newest[key] in (0, 1)
                newest[key] = int(version[1:])
            elif verb == "has" and event.time_s > 3:
                reads += 1
                assert field_at(events, event.time_s, f"key {key}")[event.place] == version
                assert int(version[1:]) <= newest[key] and event.end_s > event.time_s
    assert reads > 300 and max(newest.values()) > 3


def test_transactions_stay_prepared_while_their_coordinator_is_down():
    events = gallery_events("saga", "two_phase_commit", 19.5, 23)
    name = first(events, "prepare T").text.split()[1]
    assert first(events, f"vote yes {name}").time_s < first(events, f"commit {name}").time_s
    early, late = (
        {one for one in field_at(events, at, "prepared, awaiting a decision")["stock-db-1"] if "orders-1" in one}
        for at in (22, 23)
    )
    assert early and early == late


def test_a_process_shows_its_attributes():
    class Counter(sim.Process):
        async def on_start(self):
            self.count, self.seen = 0, []

        async def add(self):
            self.count += 1
            self.seen.append(self.count)

    lab = sim.System("lab", run={"duration": "3s", "warmup": "0s", "replications": 1})
    lab.service("counter", process=Counter)
    lab.traffic("users", to="counter.add", arrivals="constant(10/s)")
    events = sim.run(lab).events(from_s=1.05, until_s=2.05, detailed=True).events
    before, after = (int(field_at(events, at, "count")["counter-1"]) for at in (1.05, 2.05))
    assert after - before == 10 == sum(event.to == "counter-1" for event in events)
    assert field_at(events, 3, "seen")["counter-1"][:2] == (f"{after - 12} more", str(after - 11))


@pytest.mark.parametrize(
    "name, variant",
    [("locks", "fencing"), ("quorums", "quorum"), ("saga", "two_phase_commit"), ("database-failover", None)],
)
def test_inspecting_changes_no_result(name, variant):
    scenario, results, events = sim.load(name), [], []
    for is_inspected in (False, True):
        simulation = Simulation(scenario.resolve(variant or scenario.variants[0]))
        if is_inspected:
            Inspector(simulation, 18, 22, events.append)
        simulation.env.run(until=23)
        results.append((simulation.tables.state["stat"][:200].tobytes(), simulation.cluster.journal))
    assert results[0] == results[1] and len(events) > 50


@pytest.mark.parametrize(
    "name, variant",
    [
        *((f"watch-{name}", None) for name in ("raft", "gossip", "lease", "registry", "commit")),
        *(("locks", variant) for variant in ("fencing", "consul", "redlock")),
    ],
)
def test_no_change_of_state_is_logged_late(name, variant, monkeypatch):
    """The inspector reads only the hosts that have run. Reading all of them each time must give the same states."""

    def states():
        events = gallery_events(name, variant or sim.load(name).baseline, 4, 13)
        last = {(one.time_s, one.place, field): value for one in events for field, value in (one.state or {}).items()}
        found = defaultdict(lambda: [(0, None)])
        for (time_s, place, field), value in last.items():
            if value != found[place, field][-1][1]:
                found[place, field].append((time_s, value))
        return {(*key, *change) for key, changes in found.items() for change in changes[1:]}

    def read_all(inspector, read=Inspector._read_changes):
        inspector._changed_hosts = dict.fromkeys(inspector.cluster.hosts.of.values())
        read(inspector)

    logged = states()
    monkeypatch.setattr(Inspector, "_read_changes", read_all)
    assert logged == states() and len(logged) > 10


def test_a_paused_holder_is_marked_from_the_end_of_its_lease_until_it_learns_of_it():
    events = gallery_events("watch-lease", "no_fencing", 4, 13)
    expired_s, lost_s = (first(events, text).time_s for text in ("lease on orders expired", "lost lock"))
    marks = [field_at(events, at, "expired lease") for at in (expired_s - 0.01, expired_s, lost_s - 0.01, lost_s)]
    assert marks == [{}, {"worker-1": ("orders",)}, {"worker-1": ("orders",)}, {}]
    assert [field_at(events, at, "all locks") for at in (9, 11.4)] == [{}, {"locks-1": "free"}]
    assert field_at(gallery_events("watch-lease", "no_fencing", 10, 11), 10, "expired lease") == marks[1]


@pytest.mark.parametrize("variant, needed", [("quorum", "2 of 3"), ("one", "1 of 3")])
def test_a_replica_that_lacks_a_write_is_marked_and_the_logged_stale_reads_are_the_counted_ones(variant, needed):
    events = gallery_events("watch-quorum", variant, 0, 15)
    assert [field_at(events, at, "out of date") for at in (4.9, 8, 14.9)] == [{}, {"db-3": ("key 0",)}, {}]
    assert field_at(gallery_events("watch-quorum", variant, 8.3, 9), 8.3, "out of date") == {"db-3": ("key 0",)}
    assert set(field_at(events, 8, "a read needs").values()) == {needed}
    run = sim.run("watch-quorum", workers=1).of(variant)[0]
    counted = sum(ReadCounts.from_json(line.detail).stale for line in run.logged(STALE_READS))
    assert sum(event.text.startswith("stale read") for event in events) == counted
    assert bool(counted) == (variant == "one")
