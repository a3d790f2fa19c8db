"""Cases for `stores: {log: kafka}`, its topics and their consumers."""

from tests.scenario.language.inert_cases import Case, case

LOGGED = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {data: {count: 3}, work: {count: 2}}
network: {same_zone: {latency: 5ms}}
stores:
  log:
    kafka:
      nodes: data
      session_timeout: 300ms
      topics: {orders: {partitions: 4, request_timeout: 200ms, delivery_timeout: 2s}}
services:
  billing:
    nodes: work
    instances: 2
    io: exponential(10ms)
    fail: 20%
    consume: {log.orders: {session_timeout: 400ms, heartbeat: 100ms}}
traffic:
  users: {to: log.orders, arrivals: poisson(100/s)}
failures:
  x: {at: 600ms, FAULT}
"""
CONSUMER = LOGGED.replace("FAULT", "crash: billing-2, for: 200ms")
BROKER = LOGGED.replace("FAULT", "crash: log-1, for: 900ms")
HOST = LOGGED.replace("FAULT", "crash: data-1, for: 900ms")
CUT = LOGGED.replace("FAULT", "partition: [{node: data-1}, {node: data-2}], for: 1s")
ALONE = LOGGED.replace("FAULT}", "crash: [log-2, log-3], for: 500ms}\n  y: {at: 1s, crash: log-1}")
STORE = "stores.log.kafka"
TOPIC = f"{STORE}.topics.orders"
OFTEN, BRIEF, SMALL = f"{STORE}.retention_check=100ms", f"{TOPIC}.retention=100ms", f"{TOPIC}.segment=1ms"


def reading(*ways: str, text: str = CONSUMER, also: str = "") -> Case:
    """Two ways to consume, beside the short session."""
    usual = {"session_timeout": "400ms", "heartbeat": "100ms"}
    rests = ("".join(f", {key}: {value}" for key, value in usual.items() if key not in way) for way in ways)
    values = (f"{{log.orders: {{{way}{rest}}}}}" for way, rest in zip(ways, rests, strict=True))
    return case(text, "services.billing.consume", *values, as_is=False, also=also)


AUDIT = "services.audit={io: 1ms, consume: {log.orders: {}}}"
CASES = {
    "Kafka.nodes": case(HOST, f"{STORE}.nodes", "work"),
    "Kafka.brokers": case(BROKER, f"{STORE}.brokers", "2"),
    "Kafka.topics": case(BROKER, f"{STORE}.topics", "{orders: {}}"),
    "Kafka.controller_nodes": case(HOST, f"{STORE}.controller_nodes", "data"),
    "Kafka.active_controller": case(
        HOST, f"{STORE}.active_controller", "data-1", "data-2", as_is=False, also=f"{STORE}.controller_nodes=data"
    ),
    "Kafka.cpu": case(BROKER, f"{STORE}.cpu", "1ms"),
    "Kafka.batch_cpu": case(BROKER, f"{STORE}.batch_cpu", "1ms"),
    "Kafka.session_timeout": case(BROKER, f"{STORE}.session_timeout", "600ms"),
    "Kafka.replica_lag": case(CUT, f"{STORE}.replica_lag", "200ms"),
    "Kafka.flush": case(HOST, f"{STORE}.flush", "100ms", also=f"{TOPIC}.replicas=1;services.billing.io=100ms"),
    "Topic.partitions": case(BROKER, f"{TOPIC}.partitions", "2"),
    "Topic.replicas": case(BROKER, f"{TOPIC}.replicas", "1"),
    "Topic.min_insync": case(BROKER, f"{TOPIC}.min_insync", "3"),
    "Topic.unclean_election": case(ALONE, f"{TOPIC}.unclean_election", "true"),
    "Kafka.retention_check": case(CONSUMER, f"{STORE}.retention_check", "100ms", also=f"{BRIEF};{SMALL}"),
    "Topic.retention": case(CONSUMER, f"{TOPIC}.retention", "100ms", also=f"{OFTEN};{SMALL}"),
    "Topic.segment": case(CONSUMER, f"{TOPIC}.segment", "1ms", also=f"{OFTEN};{BRIEF}"),
    "Topic.segment_size": case(CONSUMER, f"{TOPIC}.segment_size", "1kB", also=f"{OFTEN};{BRIEF}"),
    "Topic.retries": case(HOST, f"{TOPIC}.retries", "0"),
    "Topic.buffer": case(BROKER, f"{TOPIC}.buffer", "20kB"),
    "Topic.max_block": case(BROKER, f"{TOPIC}.max_block", "10ms", also=f"{TOPIC}.buffer=20kB"),
    "Topic.size": case(BROKER, f"{TOPIC}.size", "16kB"),
    "Topic.acks": case(BROKER, f"{TOPIC}.acks", "1", "0"),
    "Topic.idempotent": case(CUT, f"{TOPIC}.idempotent", "false"),
    "Topic.partitioner": case(BROKER, f"{TOPIC}.partitioner", "sticky"),
    "Topic.linger": case(BROKER, f"{TOPIC}.linger", "50ms"),
    "Topic.batch": case(BROKER, f"{TOPIC}.batch", "1kB"),
    "Topic.in_flight": case(BROKER, f"{TOPIC}.in_flight", "1"),
    "Topic.request_timeout": case(HOST, f"{TOPIC}.request_timeout", "700ms"),
    "Topic.delivery_timeout": case(HOST, f"{TOPIC}.delivery_timeout", "250ms"),
    "Poll.group": reading("group: audit", "group: other", also=AUDIT),
    "Poll.consumers": reading("consumers: 1", "consumers: 2"),
    "Poll.assignor": reading("assignor: range", "assignor: cooperative", "assignor: consumer"),
    "Poll.static": reading("static: false", "static: true"),
    "Poll.max_poll_records": reading("max_poll_records: 1", "max_poll_records: 50"),
    "Poll.max_poll_interval": reading("max_poll_interval: 50ms", "max_poll_interval: 5s"),
    "Poll.session_timeout": reading("session_timeout: 300ms", "session_timeout: 900ms"),
    "Poll.heartbeat": reading("heartbeat: 10ms", "heartbeat: 300ms"),
    "Poll.commit": reading("commit: auto", "commit: after", "commit: before"),
    "Poll.commit_interval": reading("commit_interval: 50ms", "commit_interval: 5s"),
    "Poll.reset": reading("reset: latest", "reset: earliest", also=f"{OFTEN};{SMALL};{TOPIC}.retention=200ms"),
    "Poll.failed": reading("failed: requeue", "failed: discard"),
    "Poll.retries": reading("retries: 0", "retries: 3"),
    "Poll.window": reading("window: {size: 200ms}", "static: false"),
    "Window.size": reading("window: {size: 200ms}", "window: {size: 500ms}"),
    "Window.grace": reading("window: {size: 200ms}", "window: {size: 200ms, grace: 200ms}"),
    "Window.idle": reading(
        "window: {size: 200ms}", "window: {size: 200ms, idle: 1ms}", also="traffic.users.key=uniform(1)"
    ),
}
