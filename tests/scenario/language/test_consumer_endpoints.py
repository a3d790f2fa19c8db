"""Each queue of a consumer can have its own endpoint."""

import pytest

import sim

SYSTEM = """
scenario: s
run: {duration: 20s, warmup: 10s}
stores: {mq: {BROKER: {a: {}, b: {}}}}}
services:
  shop:
    consume: {mq.a: {endpoint: once}, mq.b: {endpoint: twice}}
    endpoints: {main: [{publish: mq.a}], once: [{publish: mq.b}, {publish: mq.b}], twice: [{io: 1ms}]}
traffic: {users: {to: shop, arrivals: constant(10/s)}}
"""


@pytest.mark.parametrize("broker", ["rabbitmq: {queues", "sqs: {queues", "kafka: {topics"])
def test_messages_reach_the_endpoint_of_their_queue(broker: str) -> None:
    scenario = sim.load_text(SYSTEM.replace("BROKER", broker), "s.yaml")
    run = sim.run(scenario, replications=1).runs[0]
    for name, per_s in {"shop.main": 10, "shop.once": 10, "shop.twice": 20}.items():
        assert run.scope("endpoint", name).throughput_per_s == pytest.approx(per_s, rel=0.03)
        assert sim.explain(scenario).endpoint(name).rate_per_s == pytest.approx(per_s)


def test_an_unknown_endpoint_is_refused() -> None:
    with pytest.raises(sim.DsimError, match=r"consume.*onse.*once"):
        sim.load_text(SYSTEM.replace("BROKER", "sqs: {queues").replace("endpoint: once", "endpoint: onse"), "s.yaml")
