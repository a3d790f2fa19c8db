"""More Kafka examples, each checked against the part of Kafka's source that its docstring names."""

# The mutants run some examples with smaller arguments than the defaults.
# ruff: noqa: PT028

import numpy as np
import pytest

from sim.engine import Run, Simulation
from sim.engine.measures.lost_writes import lost_writes
from sim.scenario import load_text
from tests.systems.stores.test_kafka import PLAIN, STEADY, STORY, answered, billing, close, done, steady, story, times

# Producers ------------------------------------------------------------------------------------------------------------

STALLED = {"arrivals": "constant(10/s)", "duration": "1050ms", "faults": "x: {at: 10ms, pause: log-1, for: 5s}"}
THREE_BATCHES = "batch.size: 2000, buffer.memory: 6000, linger.ms: 150"


def test_a_batch_leaves_when_memory_is_short() -> None:
    """`RecordAccumulator.batchReady`, `exhausted`. There is room for one batch, and the partitions are many."""
    told = {"arrivals": "constant(10/s)", "duration": "1050ms"}
    roomy, short = (
        answered(story(**told, topic=f"partitions: 200, linger: 10s, buffer: {size}")).latency
        for size in ("10MB", "20kB")
    )
    assert roomy.max_s == close(10.0) and short.max_s == close(0.1)


def test_a_send_blocks_and_then_fails() -> None:
    """`BufferPool.allocate`. Three batches hold six of the ten messages."""
    run = story(**STALLED, topic=f"{THREE_BATCHES}, max.block.ms: 2000")
    assert (answered(run).cohort.outcomes["ok"], done(run).cohort.outcomes["error"]) == (6, 4)
    assert done(story(**STALLED, topic=THREE_BATCHES)).cohort.outcomes["ok"] == 10


def test_a_send_whose_result_nobody_reads_blocks_too() -> None:
    """`KafkaProducer.doSend` returns a failed future. Without a limit, the message of 0.7 s waits for the broker."""
    for limit, longest_s, lost in ((", max.block.ms: 2000", 2.0, 4), (", max.block.ms: 0", 0.0, 4), ("", 4.31, 0)):
        run = story(**STALLED, topic=THREE_BATCHES + limit, publish=", confirm: false")
        assert answered(run).cohort.outcomes["ok"] == 10 and answered(run).latency.max_s == close(longest_s)
        assert done(run).cohort.outcomes["error"] == lost


def test_a_batch_fails_when_it_has_no_retries_left() -> None:
    """`Sender.canRetry`. Each try takes 1 s, and the waits between them 0.1 s and 0.2 s. The fourth gets through."""
    told = {"faults": "x: {at: 10ms, pause: log-1, for: 4500ms}"}
    for retries, outcome in ((0, "error"), (2, "error"), (3, "ok")):
        run = story(**told, topic=f"request.timeout.ms: 1000, retries: {retries}")
        assert answered(run).cohort.outcomes[outcome] == 1


def test_the_delivery_timeout_grows_unless_it_is_given() -> None:
    """`KafkaProducer.configureDeliveryTimeout`."""
    assert answered(story(topic="linger: 130s, batch: 1MB")).latency.max_s == close(130.0)


# Brokers --------------------------------------------------------------------------------------------------------------


def leaders(run: Run) -> list[str]:
    return [line.detail for line in run.logged("partition_leader")]


def test_since_4_1_a_replica_that_left_too_few_in_sync_may_lead(per_s: int = 10) -> None:
    """`PartitionChangeBuilder.maybePopulateTargetElr`. The last leader's host dies with what it had not flushed."""
    faults = "a: {at: 1s, crash: log-3}, c: {at: 25s, crash: data-1, for: 20s}, b: {at: 12.05s, for: 38s, "
    told = steady(per_s) | {"topic": "min_insync: 2", "store": "flush: 1h,"}
    old, new, crashed = (
        story(**told, version=version, faults=f"{faults}{how}: log-2}}")
        for version, how in (("@4.0", "pause"), ("@4.1", "pause"), ("@4.1", "crash"))
    )
    assert leaders(old) == ["", "log-1"] and lost_writes(old) == 12 * per_s
    assert leaders(new) == ["", "log-2"] and lost_writes(new) == 0
    assert leaders(crashed) == ["", "log-1"] and times(crashed, "partition_leader")[1] == close(50.05)


@pytest.fixture
def aligned_timers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let the cluster's timers start at time 0, so that their ticks have known times."""
    monkeypatch.setattr("sim.systems.stores.kafka.lowering._timer_phase", lambda K, event: 1.0)


def test_the_election_of_preferred_leaders_is_not_aligned_with_the_start_of_the_run() -> None:
    run = story(duration="310s", faults="x: {at: 1.5s, restart: log-1, graceful: true, for: 5s}")
    assert leaders(run) == ["log-2", "log-1"] and times(run, "partition_leader")[1] != close(300.0)


@pytest.mark.usefixtures("aligned_timers")
def test_the_preferred_leader_returns_after_five_minutes() -> None:
    """`PartitionChangeBuilder.electPreferredLeader`; `ReplicationControlManager.handleBrokerInControlledShutdown`."""
    run = story(duration="301s", faults="x: {at: 1.5s, restart: log-1, graceful: true, for: 5s}")
    assert leaders(run) == ["log-2", "log-1"] and times(run, "partition_leader") == [close(1.5), close(300.0)]


@pytest.mark.usefixtures("aligned_timers")
def test_retention_deletes_whole_segments() -> None:
    """`UnifiedLog.deleteRetentionMsBreachedSegments`. At 45 s, three segments of 100 have only old messages. The
    consumer had read ten."""
    told = STEADY | {"store": "log.retention.check.interval.ms: 45000,", "consume": "reset: earliest"}
    told["faults"] = "x: {at: 1.05s, restart: billing-1, graceful: true, for: 47s}"
    for segments, deleted in (("", 0), (", segment.bytes: 100000", 290), (", segment.ms: 9950", 290)):
        assert billing(story(**told, topic=f"retention.ms: 10000{segments}")).total.outcomes["error"] == deleted


@pytest.mark.usefixtures("aligned_timers")
def test_retention_deletes_what_nobody_has_read() -> None:
    """The consumer is away for 50 s. With `latest` it skips even what is left."""
    fault = "x: {at: 1.05s, restart: billing-1, graceful: true, for: 47s}"
    told = STEADY | {"store": "retention_check: 15s,", "topic": "retention: 10s, segment: 1ms"}
    earliest, latest = (
        billing(story(**told, consume=f"auto.offset.reset: {to}", faults=fault)).total for to in ("earliest", "latest")
    )
    assert latest.outcomes["error"] == 500 and 250 <= earliest.outcomes["error"] <= 400


# Consumers ------------------------------------------------------------------------------------------------------------


def test_range_and_round_robin_assignors() -> None:
    """`RangeAssignor`; `AbstractStickyAssignor.assignRoundRobin`."""
    for assignor, owners in (("range", [0, 0, 0, 1, 1, 2, 2]), ("cooperative", [0, 1, 2, 0, 1, 2, 0])):
        text = STORY.format(**PLAIN | {"instances": "3", "topic": "partitions: 7", "consume": f"assignor: {assignor}"})
        _, K = Simulation(load_text(text, "story.yaml").resolve("baseline")).tables.broker_rules_and_tables("log")
        assert K.cursor["owner"][:7].tolist() == owners


def test_the_interval_of_auto_commit_begins_with_the_last_commit() -> None:
    """`ConsumerCoordinator.maybeAutoCommitOffsetsAsync`. With polls of 4 s and 5 s between commits, every other poll
    commits: a crash doubles one message after half of them."""
    told = {"steps": "[{io: 4s}]", "consume": "max_poll_records: 1, static: true", "duration": "45s"}
    faults = (f"x: {{at: {at_s}s, crash: billing-1, for: 1s}}" for at_s in range(19, 43, 4))
    doubled = [billing(story(**told, faults=fault)).attempts["doubled"] for fault in faults]
    assert np.abs(np.diff(doubled)).tolist() == [1] * 5


def test_sticky_assignors_move_only_what_a_new_member_gets() -> None:
    """KIP-429; KIP-848, `CurrentAssignmentBuilder`. From three members to four, a quarter of 12 partitions moves."""
    told = {"instances": "4", "topic": "partitions: 12"}
    told["faults"] = "x: {at: 1s, restart: billing-1, graceful: true, for: 19s}"
    for assignor, moved in (("range", 6), ("cooperative", 3), ("consumer", 3)):
        owners = []
        for end in ("19s", "40s"):
            text = STORY.format(**PLAIN | told | {"consume": f"assignor: {assignor}", "duration": end, "drain": "0s"})
            simulation = Simulation(load_text(text, "story.yaml").resolve("baseline"))
            simulation.run()
            owners.append(simulation.tables.broker_rules_and_tables("log")[1].cursor["owner"][:12].copy())
        assert np.count_nonzero(owners[0] != owners[1]) == moved


def test_keda_reads_the_lag_and_starts_no_more_consumers_than_partitions() -> None:
    more = "autoscale: {keda: {min: 1, max: 8, lagThreshold: 10}}"
    run = story(**STEADY, topic="partitions: 3", steps="[{io: 500ms}]", more=more, drain="0s")
    assert max(line.number for line in run.logged("rebalanced")) == 3


def test_keda_stops_the_last_consumer_and_starts_the_first() -> None:
    """`RequestScale`: none after 300 s. A message waits up to 30 s for the next look, and the empty group's 3 s."""
    told = {"arrivals": "{every: {period: 1h, at: 400s, requests: 1, within: 1ms}}", "duration": "450s"}
    run = story(**told, more="autoscale: {keda: {minReplicaCount: 0, maxReplicaCount: 3, lagThreshold: 10}}")
    (left_s,) = times(run, "member_left")
    look_s = left_s + 30.0 * np.ceil((400.0 - left_s) / 30.0)
    assert 300.0 < left_s <= 330.0 and done(run).latency.max_s == close(look_s - 400.0 + 3.0 + 0.01)
