"""Small scenarios with one link between the zones a and b."""

import sim
from sim.engine import Simulation

ONE_LINK = """
run: {duration: 60s, warmup: 0s, drain: 60s, replications: 1}
network: {between: [{zones: [a, b], latency: 40us, bandwidth: 100Mbps, buffer: 250kB}]}
services: {api: {zone: b, io: 0s, response: 1B}, blob: {zone: b, io: 0s, request: 200MB, response: 1B}}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(50/s), timeout: 1s}
  backup: {to: blob, from: {zone: a}, arrivals: {once: 10s}}
"""
LINK = "network.between.0"
BYTES_PER_S, BUFFER_BYTES, FIRST_WINDOW_BYTES = 12.5e6, 250e3, 14_600


def results(text=ONE_LINK, changes=()):
    return sim.run(
        sim.load_text(text, "links").changed({"run.record": "all", **dict(changes)}), workers=1, replications=1
    )


def simulation(text=ONE_LINK, changes=(), replication=0):
    scenario = sim.load_text(text, "links").changed(dict(changes))
    return Simulation(scenario.resolve(scenario.baseline), replication)


def run(text=ONE_LINK, changes=(), replication=0):
    return simulation(text, changes, replication).run()


def mean_s(finished, source):
    return finished.scope("source", source).latency.mean_s


def utilizations(finished):
    return {gauge.name: gauge.utilization for gauge in finished.gauges if gauge.kind == "link"}
