"""Small systems with rare faults, whose results the tests of error budgets share."""

from functools import cache

import sim
from sim.experiment import Results
from sim.scenario import load_text

SHOP = """\
scenario: shop
run: {duration: 2min, warmup: 10s, replications: 3}
nodes: {app: {count: 2}}
services:
  web: {nodes: app, instances: 2, endpoints: {browse: [{io: 2ms}], pay: [{call: psp}]}}
  psp: {io: 5ms}
traffic:
  users:
    to: {web.browse: 80%, web.pay: 20%}
    arrivals: poisson(20/s)
    timeout: 1s
    retry: {attempts: 2, server: another}
    slo: {availability: 99.9%, per: 30d}
failures:
  hosts: {crash: [app-1, app-2], mtbf: exponential(30d), mttr: exponential(4h)}
  psp is out: {errors: psp, mtbf: exponential(30d), mttr: exponential(1h)}
variants:
  one: {services.web.instances: 1}
  two: {}
  calm: {failures: null}
"""
"""A host is down for 4 of 724 hours, which is 239 min in 30 d. The psp is out for 60 min, and 20 % of users need it."""
HOST_S, PSP_S = 30 * 86400 * 4 / 724, 30 * 86400 / 721

SINGLE = """\
scenario: single
run: {duration: 1min, warmup: 5s, replications: 2}
services: {api: {io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(10/s), timeout: 1s, slo: {availability: 99.9%, per: 30d}}}
failures: {dies: {crash: api-1, mtbf: exponential(30d), mttr: exponential(4h)}}
"""


def run(text: str, *overrides: str) -> Results:
    return sim.run(load_text(text, "test.yaml", overrides), workers=1)


@cache
def shop() -> Results:
    results = run(SHOP)
    results._estimate_long_runs()
    return results
