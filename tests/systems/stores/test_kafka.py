"""Kafka examples whose times and counts are worked out by hand. Rules: Kafka 4.0, its source and its KIPs."""

# The mutants run some examples with smaller arguments than the defaults.
# ruff: noqa: PT028

import os
import subprocess
import sys

import numpy as np
import pytest

from sim.engine import Run, simulate
from sim.engine.measures.lost_writes import lost_writes
from sim.engine.observed.run import Scope
from sim.scenario import load_text
from tests.engine.mutation import run_reduced_examples

STORY = """
scenario: story
run: {{duration: {duration}, warmup: 0s, drain: {drain}, window: 1s, replications: 1}}
nodes: {{web: {{}}, data: {{count: 3}}, work: {{count: 4}}, quorum: {{}}}}
network: {{same_zone: {{latency: {latency}}}}}
stores:
  log:
    kafka{version}:
      {{{store} nodes: data, controller_nodes: quorum, cpu: 1ns, batch_cpu: 0s, topics: {{orders: {{{topic}}}}}}}
services:
  api: {{nodes: web, steps: [{{publish: log.orders{publish}}}]}}
  billing:
    nodes: work
    instances: {instances}
    steps: {steps}
    consume: {{log.orders: {{{consume}}}}}
    {more}
  {other}
traffic: {{users: {{to: api, arrivals: {arrivals}{key}}}}}
failures: {{{faults}}}
"""
PLAIN = {
    "duration": "1500ms", "drain": "200s", "latency": "0s", "version": "", "topic": "", "publish": "", "instances": "1",
    "steps": "[{io: 10ms}]", "consume": "", "more": "", "other": "", "arrivals": "constant(1/s)", "key": "",
    "faults": "", "store": "",
}  # fmt: skip
STEADY = {"arrivals": "constant(10/s)", "duration": "60s"}


def steady(per_s: int) -> dict[str, str]:
    """Return STEADY with another rate. The mutants, which are interpreted, run some examples at a lower rate."""
    return STEADY | {"arrivals": f"constant({per_s}/s)"}


def story(**told: str) -> Run:
    run = simulate(load_text(STORY.format(**PLAIN | told), "story.yaml").resolve("baseline"))
    assert run.stopped is None
    return run


def billing(run: Run) -> Scope:
    return run.scope("queue", "log.orders/billing")


def answered(run: Run) -> Scope:
    return run.scope("source", "users")


def done(run: Run) -> Scope:
    return run.scope("done", "users")


def times(run: Run, event: str) -> list[float]:
    return [line.time_s for line in run.logged(event)]


def close(seconds: float) -> object:
    return pytest.approx(seconds, rel=1e-3, abs=1e-6)


# Producers ------------------------------------------------------------------------------------------------------------


def test_acks_set_how_many_network_hops_a_publisher_waits_for() -> None:
    """Consumers wait for the followers in any case: to the leader, to them and back, and on to the consumer."""
    for acks, ways in (("0", 0), ("1", 2), ("all", 4)):
        run = story(latency="1ms", topic=f"acks: {acks}")
        assert answered(run).latency.mean_s == close(0.005 + ways * 0.001)
        assert done(run).latency.mean_s == close(0.005 + 4 * 0.001 + 0.010)


def test_batches_linger_since_4_0() -> None:
    assert answered(story(version="@3.9")).latency.mean_s == close(0.0)
    assert answered(story(topic="linger.ms: 20")).latency.mean_s == close(0.020)


def test_distribution_of_linger_delay() -> None:
    """Of Poisson arrivals, a batch has 1 + λL: the first waits for L, the others for L / 2 on average."""
    rate, linger_s = 100.0, 0.03
    run = story(topic="linger: 30ms", arrivals="poisson(100/s)", duration="30s", steps="[{io: 1ms}]")
    others = rate * linger_s
    error_s = linger_s / np.sqrt(12.0 * answered(run).latency.count / (1.0 + others))
    expected_s = linger_s * (1.0 + others / 2.0) / (1.0 + others)
    assert answered(run).latency.mean_s == pytest.approx(expected_s, abs=4.0 * error_s)


def test_the_batches_for_one_broker_leave_together() -> None:
    """`RecordAccumulator.drainBatchesForOneNode`: the law of linger holds for each of the three brokers."""
    told = {"arrivals": "poisson(100/s)", "duration": "30s", "steps": "[{io: 1ms}]"}
    latency, linger_s, others = answered(story(**told, topic="partitions: 30, linger: 90ms")).latency, 0.09, 3.0
    error_s = linger_s / np.sqrt(12.0 * latency.count / (1.0 + others))
    assert latency.mean_s == pytest.approx(linger_s * (1.0 + others / 2.0) / (1.0 + others), abs=4.0 * error_s)


def test_a_full_batch_leaves_at_once_and_another_after_its_linger() -> None:
    run = story(topic="linger: 10s, batch.size: 4000", arrivals="constant(10/s)", duration="4050ms")
    assert answered(run).latency.max_s == close(0.3)
    assert answered(story(topic="linger: 250ms", arrivals="constant(10/s)")).latency.max_s == close(0.25)


def test_throughput_is_what_is_in_flight_in_a_round_trip() -> None:
    for in_flight in (1, 3):
        topic = f"acks: 1, batch: 2kB, in_flight: {in_flight}"
        run = story(topic=topic, latency="50ms", arrivals="constant(100/s)", duration="5s", drain="0s")
        assert answered(run).throughput_per_s == pytest.approx(2 * in_flight / 0.1, rel=0.04)


def test_a_producer_that_dies_loses_its_batch() -> None:
    fault = "x: {at: 1050ms, crash: api-1, for: 1ms}"
    run = story(topic="linger: 2s", publish=", confirm: false", arrivals="constant(10/s)", faults=fault)
    assert answered(run).cohort.outcomes["ok"] - done(run).cohort.outcomes["ok"] == 10


# Brokers --------------------------------------------------------------------------------------------------------------

CRASH = "x: {at: 10.015s, crash: {leader: log}}"


def test_a_dead_leader_is_replaced_when_its_session_expires() -> None:
    run = story(**STEADY, faults=CRASH, version="@3.9")
    (elected_s,) = times(run, "partition_leader")
    assert 17.0 < elected_s < 19.02
    assert elected_s - 10.1 < answered(run).latency.max_s < elected_s - 10.1 + 1.0  # and a back-off


def elections_s(faults: str, store: str = "") -> np.ndarray:
    """Of 40 runs: the time from a fault at 1 s to the new leader."""
    text = STORY.format(**PLAIN | {"duration": "30s", "faults": faults, "store": store})
    texts = (text.replace("replications: 1", f"seed: {seed}") for seed in range(40))
    runs = (simulate(load_text(text, "story.yaml").resolve("baseline")) for text in texts)
    return np.array([times(run, "partition_leader")[0] - 1.0 for run in runs])


@pytest.mark.slow
def test_since_4_0_the_controller_checks_eight_times_per_session() -> None:
    """`QuorumController.maybeFenceStaleBrokerPeriodNs`. The last heartbeat was up to 2 s ago, whatever the session."""
    found_s = elections_s("x: {at: 1s, crash: log-1}", "broker.session.timeout.ms: 24000,")
    assert 22.0 < found_s.min() < 24.0 < found_s.max() < 27.0
    assert found_s.mean() == pytest.approx(24.0 - 1.0 + 1.5, abs=4.0 * np.sqrt((2.0**2 + 3.0**2) / 12.0 / 40))


def test_a_new_controller_is_elected_and_resets_all_sessions() -> None:
    """`QuorumConfig`: after 2 s. `ClusterControlManager.activate`: then a whole session of 9 s."""
    active, other = (
        story(duration="20s", version="@3.9", faults=f"x: {{at: 1s, crash: [log-1, log-controller-{n}]}}")
        for n in (1, 2)
    )
    assert times(active, "partition_leader") == [close(12.0)] and times(other, "partition_leader")[0] <= 10.0


def test_a_leader_that_restarts_within_its_session_is_replaced() -> None:
    """`ReplicationControlManager.handleBrokerFenced` elects before the new process can register with its short log."""
    run = story(**STEADY, topic="min_insync: 2", faults="x: {at: 10.05s, crash: data-1, for: 1s}")
    assert lost_writes(run) == 0 and [line.detail for line in run.logged("partition_leader")] == ["log-2"]


def test_a_dead_host_is_noticed_by_the_request_timeout() -> None:
    """The retry goes to a new leader, so it does not back off (`RecordAccumulator.shouldBackoff`)."""
    run = story(**STEADY, faults="x: {at: 10.05s, crash: {node: data-1}}")
    assert answered(run).latency.max_s == close(0.005 + 30.0)


def test_a_broker_that_shuts_down_hands_over_at_once() -> None:
    run = story(**STEADY, faults="x: {at: 10.05s, restart: log-1, graceful: true, for: 5s}")
    assert answered(run).latency.max_s == close(0.005) and len(times(run, "in_sync")) == 1


def test_acks_1_loses_what_no_follower_had_and_all_loses_nothing() -> None:
    """The first message is at the leader at 0.12 s, and from then on the followers' fetches are, every 0.2 s. What came
    after that of 9.92 s is lost: of a message every 20 ms, four. The one of that very moment may be a fifth."""
    told = {"latency": "100ms", "arrivals": "constant(50/s)", "duration": "12s", "faults": CRASH}
    one, everybody = (story(**told, topic=f"linger: 0s, {acks}") for acks in ("acks: 1, in_flight: 99", "acks: all"))
    assert done(one).cohort.outcomes["error"] == lost_writes(one) in (4, 5)
    assert lost_writes(everybody) == 0 and done(everybody).cohort.outcomes["ok"] == done(everybody).cohort.offered


def test_a_retry_is_written_twice_unless_the_producer_is_idempotent() -> None:
    """The followers have the batch of 10 s at 10.025 s. The leader dies before it has heard of that."""
    fault = "x: {at: 10.03s, crash: log-1}"
    for idempotent, twice in (("true", 0), ("false", 1)):
        run = story(duration="10.5s", latency="10ms", topic=f"enable.idempotence: {idempotent}", faults=fault)
        assert billing(run).attempts["doubled"] == twice


CUT = "x: {at: 10.05s, for: 30s, partition: [{node: [data-1, web-1]}, {node: [data-2, data-3, quorum-1]}]}"


def test_a_partitioned_leader_acknowledges_writes_that_are_lost(per_s: int = 10) -> None:
    """Kingsbury, "Jepsen: Kafka", 2013: all that it confirms during the partition is lost."""
    assert lost_writes(story(**steady(per_s), topic="acks: 1", faults=CUT)) == 30 * per_s
    assert lost_writes(story(**steady(per_s), topic="acks: all", faults=CUT)) == 0


ALONE = "a: {at: 1s, crash: [log-2, log-3], for: 29s}, b: {at: 25.05s, crash: log-1, for: 30s}"


def test_the_last_replica_in_sync_is_waited_for_or_its_messages_are_lost(per_s: int = 10) -> None:
    clean = story(**steady(per_s), topic="unclean_election: false", faults=ALONE)
    assert lost_writes(clean) == 0 and times(clean, "partition_leader")[-1] == close(55.05)
    unclean = story(**steady(per_s), topic="unclean_election: true", faults=ALONE)
    assert lost_writes(unclean) == 24 * per_s + 1  # those from 1 s to 25 s
    assert times(unclean, "partition_leader")[-1] < 34.1


def test_min_insync_refuses_writes_rather_than_lose_them(per_s: int = 10) -> None:
    """From 1 s until a second replica is back at 30 s, and 5 s less, since the producer tries for so long."""
    topic = "unclean_election: true, min.insync.replicas: 2, request_timeout: 2s, delivery.timeout.ms: 5000"
    run = story(**steady(per_s), topic=topic, faults=ALONE)
    assert lost_writes(run) == 0 and answered(run).cohort.outcomes["error"] >= per_s * (29 - 5)


def test_a_lagging_follower_leaves_the_isr() -> None:
    """After 30 s, and the leader looks every 15 s. Until then `acks: all` waits for it."""
    run = story(**STEADY, faults="x: {at: 1.05s, for: 50s, partition: [{node: data-1}, {node: data-3}]}")
    assert 31.1 < times(run, "out_of_sync")[0] < 46.2 and times(run, "in_sync") == [close(51.05)]


def test_a_follower_gets_in_sync_again_under_steady_writes() -> None:
    """`Partition.maybeIncrementLeaderHW`, `shouldWaitForReplicaToJoinIsr`. The leader is always a round trip ahead."""
    told = {
        "latency": "20ms",
        "arrivals": "constant(100/s)",
        "duration": "15s",
        "topic": "replicas: 2, acks: 1, linger: 0s",
    }
    (in_sync_s,) = times(story(**told, faults="x: {at: 1s, restart: log-2, graceful: true, for: 9s}"), "in_sync")
    assert 10.0 < in_sync_s < 10.2


def test_the_page_cache_outlives_a_process_but_not_its_host(per_s: int = 10) -> None:
    process, host = (
        story(**steady(per_s), topic="replicas: 1", faults=f"x: {{at: 40.05s, crash: {name}, for: 1s}}")
        for name in ("log-1", "data-1")
    )
    assert lost_writes(process) == 0 < lost_writes(host) <= 30 * per_s


# Links and disks ------------------------------------------------------------------------------------------------------

NARROW = """
scenario: narrow
run: {{duration: {duration}, warmup: 1s, drain: 0s}}
nodes: {{data: {{count: 3{disk}}}, web: {{count: 2}}, work: {{}}}}
network: {{topology: {{star: {{leaves: 6, latency: 10us, bandwidth: {bandwidth}}}}}}}
stores: {{log: {{kafka: {{nodes: data, controller_nodes: data, topics: {{orders: {{batch: 4kB, {topic}}}}}}}}}}}
services:
  api: {{nodes: web, instances: {producers}, steps: [{{publish: log.orders}}]}}
  billing: {{nodes: work, io: 1us, consume: {{log.orders: {{max_poll_records: 100}}}}}}
traffic: {{users: {{to: api, arrivals: {{closed: {{users: 100, think: 1us}}}}}}}}
"""


def narrow(topic: str, bandwidth: str = "8Mbps", producers: int = 1, disk: str = "", duration: str = "3s") -> Run:
    """At 8 Mbps a link passes 1,000 messages a second."""
    text = NARROW.format(topic=topic, bandwidth=bandwidth, producers=producers, disk=disk, duration=duration)
    return simulate(load_text(text, "narrow.yaml").resolve("baseline"))


def test_a_producer_is_limited_by_its_link_bandwidth() -> None:
    assert answered(narrow("partitions: 3, replicas: 1")).throughput_per_s == pytest.approx(1000.0, rel=0.02)


def test_followers_and_consumers_share_the_link_of_their_leader() -> None:
    for replicas in (2, 3):
        assert billing(narrow(f"replicas: {replicas}")).throughput_per_s == pytest.approx(1000.0 / replicas, rel=0.05)


def test_a_consumer_is_limited_by_its_link_bandwidth(per_s: int = 1000, duration: str = "3s") -> None:
    """A slow link needs a longer run, since a fetch brings many messages at once."""
    run = narrow("partitions: 3, replicas: 1", f"{8 * per_s}kbps", producers=2, duration=duration)
    assert answered(run).throughput_per_s > 1.5 * per_s
    assert billing(run).throughput_per_s == pytest.approx(per_s, rel=0.05)


def test_all_hosts_of_a_zone_share_its_link() -> None:
    """A message crosses it four times: to the leader, to two followers and to the consumer."""
    told = {"latency": "0s, bandwidth: 8Mbps", "arrivals": "constant(200/s)", "duration": "10s", "steps": "[{io: 1us}]"}
    assert story(**told).gauge_of["link", "default → default"].busy_cores_mean == pytest.approx(0.8, rel=0.02)


def test_each_replica_writes_to_its_disk() -> None:
    for replicas in (1, 3):
        run = narrow(f"partitions: 12, replicas: {replicas}", "1Gbps", disk=", disk: {throughput: 300kB/s}")
        assert answered(run).throughput_per_s == pytest.approx(3 * 300.0 / replicas, rel=0.1)


def test_a_follower_catches_up_by_a_mebibyte_a_round_trip() -> None:
    """`replica.fetch.max.bytes`. It lacks ten messages of 1 MB, and its first fetch takes 0.1 s to the leader."""
    told = {"latency": "100ms", "duration": "9s", "topic": "size: 1MB, acks: 1"}
    told["arrivals"] = "{every: {period: 1h, at: 1s, requests: 10, within: 1s}}"
    fault = "x: {at: 10ms, restart: log-2, graceful: true, for: 4990ms}"
    run = story(**told, faults=fault)
    slow_start_s = 6 * 0.2  # the first message needs seven windows, from 14,600 B on
    assert times(run, "in_sync") == [pytest.approx(5.0 + 0.1 + 10 * 0.2 + slow_start_s, abs=0.02)]


# Consumers ------------------------------------------------------------------------------------------------------------


def test_each_group_gets_all_messages() -> None:
    run = story(other="audit: {io: 50ms, consume: {log.orders: {}}}")
    assert run.scope("queue", "log.orders/audit").total.outcomes["ok"] == billing(run).total.outcomes["ok"] == 1
    assert done(run).latency.mean_s == close(0.055) and run.scope("queue", "log.orders/audit").attempts["doubled"] == 0


def test_a_partition_has_one_consumer() -> None:
    for partitions, per_s in ((2, 20.0), (4, 40.0)):
        told = {"instances": "4", "steps": "[{io: 100ms}]", "arrivals": "constant(100/s)", "duration": "5s"}
        run = story(**told, topic=f"partitions: {partitions}", drain="0s")
        assert billing(run).throughput_per_s == pytest.approx(per_s, rel=0.05)


def test_keys_keep_their_order_in_their_partition() -> None:
    told = {"instances": "4", "steps": "[{io: exponential(50ms)}]", "arrivals": "constant(40/s)", "duration": "5s"}
    by_key, sticky = (
        billing(story(**told, key=", key: uniform(8)", topic=f"partitions: 4, batch: 1kB, partitioner: {how}"))
        for how in ("key", "sticky")
    )
    assert by_key.attempts["out_of_order"] == 0 < sticky.attempts["out_of_order"]


def test_a_message_that_fails_holds_up_its_partition_and_is_skipped() -> None:
    run = story(steps="[{io: 10ms}, {fail: 100%}]")
    assert billing(run).attempts["deliveries"] == 10 and billing(run).total.outcomes["error"] == 1


DIES = "x: {at: 10.05s, crash: billing-2}"
TWO = STEADY | {"instances": "2", "topic": "partitions: 4"}


def test_partitions_of_a_dead_consumer_stall_for_its_session_timeout(per_s: int = 10) -> None:
    run = story(**TWO | steady(per_s), faults=DIES)
    (silent_s,), (over_s,) = times(run, "member_silent"), times(run, "rebalanced")
    assert 10.05 + 42.0 < silent_s <= 10.05 + 45.0 and silent_s < over_s <= silent_s + 3.0
    assert 0 < billing(run).attempts["doubled"] <= 5 * per_s  # what it had done since its last commit


def test_a_static_member_comes_back_without_a_rebalance() -> None:
    fault = "x: {at: 10.05s, crash: billing-2, for: 2s}"
    usual, static = (story(**TWO, consume=f"static: {flag}", faults=fault) for flag in ("false", "true"))
    assert done(usual).latency.max_s > 40.0 and done(static).latency.max_s < 2.5
    assert billing(static).attempts["rebalances"] == 0


def test_committing_after_the_work_duplicates_it_and_committing_before_loses_it() -> None:
    """A batch of ten is polled at 1 s. Its consumer dies during the fourth."""
    told = {"arrivals": "constant(10/s)", "duration": "1050ms", "topic": "batch: 10kB, linger: 10s"}
    told |= {"faults": "x: {at: 1035ms, crash: billing-1, for: 1ms}"}
    after, before = (story(**told, consume=f"commit: {when}") for when in ("after", "before"))
    assert (billing(after).attempts["doubled"], done(after).cohort.outcomes["ok"]) == (3, 10)
    assert (billing(before).attempts["doubled"], done(before).cohort.outcomes["ok"]) == (0, 3)


def test_a_message_is_given_up_even_if_its_producer_still_waits_for_the_answer() -> None:
    """The answer to the batch of 1 s is held up. Meanwhile the consumer commits the message, and dies."""
    faults = (
        "a: {at: 1010ms, for: 2s, partition: [{node: web-1}, {node: data-1}]}, b: {at: 1.4s, crash: billing-1, for: 1s}"
    )
    run = story(latency="2ms", steps="[{io: 1s}]", consume="commit: before", faults=faults)
    assert answered(run).cohort.outcomes["ok"] == done(run).cohort.outcomes["error"] == 1


def test_a_graceful_consumer_stop_causes_no_duplicates() -> None:
    run = story(**TWO, faults="x: {at: 10.05s, restart: billing-2, graceful: true, for: 20s}")
    assert billing(run).attempts["doubled"] == 0 and done(run).latency.max_s < 3.1


def test_an_eager_rebalance_stops_all_and_the_others_only_what_moves(per_s: int = 30) -> None:
    """One of three consumers stands still from 10 s to 30 s. Meanwhile another leaves, and the rebalance waits. The
    third one's third of the messages waits too, if it is eager."""
    faults = "a: {at: 10s, pause: billing-1, for: 20s}, b: {at: 10s, restart: billing-2, graceful: true, for: 50s}"
    told = {"instances": "3", "topic": "partitions: 6", "arrivals": f"constant({per_s}/s)", "duration": "31s"}
    for assignor, backlog_s in (("range", 19), ("cooperative", 19.5 * 4 / 6), ("consumer", 19.5 * 3 / 6)):
        run = story(**told, consume=f"assignor: {assignor}", faults=faults)
        longest = dict(run.windows.columns_of_kind("queue"))["log.orders/billing"]["queue"].max()
        assert longest == pytest.approx(per_s * backlog_s, rel=0.1), assignor


def test_a_cooperative_member_gets_its_partitions_in_a_second_rebalance() -> None:
    fault = "x: {at: 1s, restart: billing-2, graceful: true, for: 19s}"
    eager, cooperative = (story(**TWO, consume=f"assignor: {how}", faults=fault) for how in ("range", "cooperative"))
    assert (len(times(eager, "rebalanced")), len(times(cooperative, "rebalanced"))) == (2, 3)


def test_an_empty_group_waits_again_if_another_member_came() -> None:
    """`GroupMetadataManager.tryCompleteInitialRebalanceElseSchedule`. The first is back at 5 s."""
    for second_s, over_s in ((6, 11.0), (9, 8.0)):
        faults = "a: {at: 1s, restart: billing-1, graceful: true, for: 4s}, "
        faults += f"b: {{at: 1s, restart: billing-2, graceful: true, for: {second_s - 1}s}}"
        assert min(at_s for at_s in times(story(**TWO, faults=faults), "rebalanced") if at_s > 5.0) == close(over_s)


SLOW = {"steps": "[{io: 1s}]", "arrivals": "{spike: {base: 0.5/s, peak: 40/s, at: 5s, for: 1s}}", "duration": "120s"}


def test_a_slow_consumer_loses_its_partitions_and_wastes_its_work() -> None:
    """A poll of 20 takes 20 s. With 15 s for it, nothing is ever committed again."""
    stuck = story(**SLOW, consume="max.poll.records: 20, max.poll.interval.ms: 15000", drain="0s")
    assert len(times(stuck, "member_slow")) >= 4 and billing(stuck).attempts["doubled"] > 60
    assert np.diff(times(stuck, "member_slow")) == pytest.approx(20.0 + 3.0)  # an empty group waits for 3 s
    assert billing(stuck).total.unfinished > 60
    well = story(**SLOW, consume="max.poll.records: 10, max.poll.interval.ms: 15000", drain="0s")
    assert billing(well).attempts["doubled"] == 0 and billing(well).total.unfinished < 5


def test_a_slow_static_member_keeps_its_partitions_but_cannot_commit() -> None:
    """`AbstractCoordinator.maybeLeaveGroup` resets the generation, also where it sends no LeaveGroup."""
    stuck = story(**SLOW, consume="static: true, max.poll.records: 20, max.poll.interval.ms: 15000", drain="0s")
    assert times(stuck, "member_slow") == [] and billing(stuck).attempts["doubled"] > 60


# Windows --------------------------------------------------------------------------------------------------------------


def test_work_is_done_when_the_watermark_has_passed_its_window(per_s: int = 10) -> None:
    run = story(**steady(per_s), consume="window: {size: 10s, grace: 2s}")
    assert 12.0 < done(run).latency.max_s < 12.0 + 3.5 / per_s and billing(run).attempts["late"] == 0


def test_an_idle_partition_holds_windows_open() -> None:
    told = {"arrivals": "constant(10/s)", "duration": "5s", "drain": "10s", "key": ", key: uniform(1)"}
    held, freed = (
        done(story(**told, topic="partitions: 2", consume=f"window: {{size: 1s, idle: {idle}}}")).cohort
        for idle in ("none", "3s")
    )
    assert held.outcomes["ok"] == 0 and freed.outcomes["ok"] == freed.offered


@pytest.mark.slow
def test_every_kafka_mutant_is_caught() -> None:
    from tests.systems.stores.kafka_mutants import MUTANTS  # it imports this module

    run_reduced_examples(MUTANTS)
    command, environment = (
        [sys.executable, "-m", "tests.systems.stores.kafka_mutants"],
        {**os.environ, "NUMBA_DISABLE_JIT": "1"},
    )
    told = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert told.returncode == 0, told.stdout + told.stderr
    assert told.stdout.count(": test_") >= 16
