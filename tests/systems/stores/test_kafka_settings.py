"""A pasted Kafka setting takes effect, gets a note, or gets an error that says what to write instead."""

import pytest

from sim.core.errors import ScenarioErrors
from sim.scenario import Scenario, load_text
from tests.systems.stores.test_kafka import PLAIN, STORY, story

IDLE = {
    "topic": "bootstrap.servers client.id key.serializer value.serializer compression.type "
    "retry.backoff.ms transactional.id security.protocol sasl.mechanism ssl.truststore.location cleanup.policy "
    "retention.bytes max.message.bytes metadata.max.age.ms partitioner.class send.buffer.bytes",
    "consume": "bootstrap.servers key.deserializer fetch.min.bytes fetch.max.wait.ms max.partition.fetch.bytes "
    "isolation.level request.timeout.ms client.rack allow.auto.create.topics",
    "store": "node.id process.roles listeners advertised.listeners log.dirs num.io.threads num.network.threads "
    "num.replica.fetchers auto.create.topics.enable offsets.topic.replication.factor transaction.state.log.min.isr "
    "group.initial.rebalance.delay.ms socket.request.max.bytes broker.heartbeat.interval.ms",
}


def read(**told: str) -> Scenario:
    return load_text(STORY.format(**PLAIN | told), "story.yaml")


@pytest.mark.parametrize("place", IDLE)
def test_a_setting_without_effect_gets_a_note(place: str) -> None:
    keys = IDLE[place].split()
    scenario = read(**{place: "".join(f"{key}: 1, " for key in keys)})
    assert sorted(
        note.place.split(": ")[1].split(".orders.")[-1].split("kafka.")[-1] for note in scenario.notes
    ) == sorted(keys)
    assert scenario.resolve("baseline") == read().resolve("baseline")


@pytest.mark.parametrize(
    "place, pasted, usual",
    [
        ("topic", "buffer.memory: 67108864, max.block.ms: 500", "buffer: 64MiB, max_block: 500ms"),
        ("topic", "max.request.size: 2097152", "max_message_size: 2MiB"),
        ("topic", "retries: 2147483647, acks: '-1'", ""),
        ("topic", "log.retention.hours: 2, default.replication.factor: 2", "retention: 2h, replicas: 2"),
        ("topic", "log.retention.ms: -1, log.segment.bytes: 1048576", "retention: none, segment_size: 1MiB"),
        ("consume", "group.instance.id: billing-0", "static: true"),
        ("consume", "group.consumer.session.timeout.ms: 9000", "session_timeout: 9s"),
        (
            "consume",
            "partition.assignment.strategy: 'CooperativeStickyAssignor,RangeAssignor'",
            "assignor: cooperative",
        ),
        (
            "consume",
            "group.protocol: classic, partition.assignment.strategy: [cooperative-sticky]",
            "assignor: cooperative",
        ),
        ("version", "@3.9.1", "@3.9"),
        ("version", "@4.1.x", "@4.1"),
    ],
)
def test_a_pasted_setting_takes_effect(place: str, pasted: str, usual: str) -> None:
    assert read(**{place: pasted}).resolve("baseline") == read(**{place: usual}).resolve("baseline")


@pytest.mark.parametrize(
    "place, pasted, words",
    [
        ("store", "min.insync.replicas: 2,", "put it into each topic"),
        ("topic", "group.id: billing", "put it under consume"),
        ("consume", "replica.lag.time.max.ms: 10000", "put it beside topics"),
        (
            "consume",
            "partition.assignment.strategy: org.apache.kafka.clients.consumer.RoundRobinAssignor",
            "write range",
        ),
        ("topic", "retries: 0, enable.idempotence: true", "retries above 0"),
        ("topic", "buffer.memory: 1000", "buffer must be at least batch"),
        ("version", "@3.6.1", "kafka@3.9"),
    ],
)
def test_an_unsupported_setting_gets_a_readable_error(place: str, pasted: str, words: str) -> None:
    with pytest.raises(ScenarioErrors, match=words):
        read(**{place: pasted})


@pytest.mark.parametrize(
    "base, change, both",
    [
        ("min.insync.replicas: 2, partitions: 2", "acks: 1", "min_insync: 2, partitions: 2, acks: 1"),
        ("linger.ms: 20, buffer.memory: 65536", "linger: 1s", "linger: 1s, buffer: 64KiB"),
        ("linger: 1s, partitions: 2", "linger.ms: 20", "linger: 20ms, partitions: 2"),
    ],
)
def test_a_variant_keeps_and_changes_keys_in_either_spelling(base: str, change: str, both: str) -> None:
    variants = "variants: {baseline: {stores: {log: {kafka: {topics: {orders: {" + change + "}}}}}}}"
    changed = load_text(STORY.format(**PLAIN | {"topic": base}) + variants, "story.yaml")
    assert changed.resolve("baseline") == read(topic=both).resolve("baseline")


def test_an_option_keeps_keys_in_kafkas_spelling() -> None:
    changed = read(topic="min.insync.replicas: 2").resolve("baseline", ["stores.log.kafka.topics.orders.acks=1"])
    assert changed == read(topic="min_insync: 2, acks: 1").resolve("baseline")


@pytest.mark.parametrize(
    "told, words",
    [
        ({"topic": "replication.factor: 4"}, "must be at most brokers, which is 3"),
        ({"topic": "replicas: 2, min_insync: 3"}, "must be at most replicas, which is 2"),
        ({"topic": "acks: 1, idempotent: true"}, "needs acks: all"),
        ({"topic": "delivery_timeout: 5s"}, "at least request_timeout \\+ linger"),
        ({"consume": "session_timeout: 2s"}, "must be above heartbeat"),
        ({"consume": "group.protocol: consumer", "version": "@3.9"}, "needs Kafka 4.0"),
        (
            {"other": "more: {io: 1ms, consume: {log.orders: {group: billing, assignor: consumer}}}"},
            "different assignors",
        ),
    ],
)
def test_what_kafka_refuses_is_refused(told: dict[str, str], words: str) -> None:
    with pytest.raises(ScenarioErrors, match=words):
        story(**told)


@pytest.mark.parametrize(
    "told, rest, words",
    [
        ({"topic": "in_flight: 10"}, {}, "does not start with more than 5"),
        ({"topic": "flush.ms: 1000"}, {}, "own fsync interval is not modelled"),
        *(
            ({"consume": f"group.protocol: consumer, {key}"}, {"consume": "assignor: consumer"}, "refuses to start")
            for key in (
                "session.timeout.ms: 9000",
                "heartbeat.interval.ms: 500",
                "partition.assignment.strategy: range",
            )
        ),
    ],
)
def test_a_setting_that_cannot_apply_is_dropped_with_a_note(told, rest, words: str) -> None:
    """Kafka 4.0: `ProducerConfig`, and `CONSUMER_PROTOCOL_UNSUPPORTED_CONFIGS`. Kafka 3.9: `TopicConfig`."""
    scenario = read(**told)
    (note,) = scenario.notes
    assert words in str(note) and scenario.resolve("baseline") == read(**rest).resolve("baseline")


@pytest.mark.parametrize(
    "told",
    [
        {"topic": "in_flight: 10", "version": "@3.9"},
        {"topic": "in_flight: 10, idempotent: false"},
        {"topic": "in_flight: 10, acks: 1"},
        {"topic": "batch.size: 0"},
    ],
)
def test_settings_that_kafka_accepts_get_no_note(told) -> None:
    assert not read(**told).notes


def test_the_sticky_partitioner_avoids_a_slow_broker() -> None:
    """Kafka 3.9.0, `BuiltInPartitioner.nextPartition`: a partition's weight falls with its queue of unsent batches.

    With even weights, a third of the messages would wait for the paused broker.
    """
    topic = "partitions: 3, replicas: 1, partitioner: sticky, batch: 0, in_flight: 1, linger: 0s"
    paused = "x: {at: 0s, pause: {instance: log-1}, for: 3s}"
    run = story(topic=topic, arrivals="constant(300/s)", duration="3s", drain="20s", faults=paused)
    assert run.scope("source", "users").latency.quantile_s(0.85) < 0.01


def test_a_key_of_another_broker_has_no_effect() -> None:
    (note,) = load_text(STORY.format(**PLAIN | {"consume": "prefetch: 5"}), "story.yaml").notes
    assert "kafka has no prefetch" in str(note)


def test_the_producer_finds_its_broker_whatever_the_caller_says() -> None:
    text = STORY.format(**PLAIN).replace("api: {nodes: web,", "api: {nodes: web, calls: {log: {balance: random}},")
    (note,) = load_text(text, "story.yaml").notes
    assert "finds its servers" in str(note)


def test_kafkas_own_spellings_mean_the_same() -> None:
    own = {"topic": "retention.ms: -1, linger.ms: 0", "consume": "enable.auto.commit: false, session.timeout.ms: 9000"}
    usual = {"topic": "retention: none, linger: 0s", "consume": "commit: after, session_timeout: 9s"}
    own["consume"] += ", partition.assignment.strategy: org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
    usual["consume"] += ", assignor: cooperative"
    one, other = (load_text(STORY.format(**PLAIN | told), "story.yaml").resolve("baseline") for told in (own, usual))
    assert one == other
