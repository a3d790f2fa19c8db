"""The plot of views shows the service in which something happens."""

import pytest

import sim

CHAIN = """
run: {duration: 20s, warmup: 0s, replications: 1}
registry: etcd
services:
  gateway: {instances: 2, steps: [{call: api, timeout: 1s}]}
  api: {instances: 2, cpu: 1ms}
traffic: {users: {to: gateway, arrivals: poisson(5/s), timeout: 2s}}
"""


@pytest.mark.parametrize("service", ["gateway", "api"])
def test_by_default_the_service_that_loses_an_instance_is_drawn(service):
    scenario = sim.load_text(f"{CHAIN}failures: {{crash: {{at: 2s, crash: {service}-2}}}}", "chain.yaml")
    axes = sim.run(scenario, workers=1).plot.views().axes[0]
    assert [label.get_text() for label in axes.get_yticklabels()] == [f"{service}-1", f"{service}-2"]
