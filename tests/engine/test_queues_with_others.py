"""A queue beside users in regions and beside each registry: every request is counted once, where it belongs."""

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text

TEXT = """
scenario: s
run: {duration: 20s, warmup: 0s, replications: 1}
nodes: {app: {count: 2, zones: [a, b]}}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 40ms}}
stores: {jobs: {rabbitmq: {queues: {mail: {}, log: {}}}}}
services:
  web: {nodes: app, instances: 2, steps: [{publish: jobs.mail}, {publish: jobs.log}]}
  mailer: {nodes: app, io: 20ms, consume: {jobs.mail: {}}}
  logger: {nodes: app, io: 5ms, consume: {jobs.log: {}}}
traffic:
  users: {to: web, FROMarrivals: constant(50/s)}
  robots: {to: web, arrivals: constant(10/s)}
"""


def run(users: str, registry: str) -> Run:
    text = TEXT.replace("FROM", users) + (f"registry: {registry}\n" if registry else "")
    return simulate(load_text(text, "s.yaml").resolve("baseline"))


@pytest.mark.parametrize("users", ["", "from: {region: eu}, ", "from: {region: {eu: 70%, us: 30%}}, "])
@pytest.mark.parametrize("registry", ["", "kubernetes", "dns", "consul"])
def test_all_work_is_done_and_counted_once(users: str, registry: str) -> None:
    found = run(users, registry)
    for source, count in (("users", 1000), ("robots", 200)):
        done = found.scope("done", source)
        assert done.cohort.offered == done.cohort.outcomes["ok"] == pytest.approx(count, abs=1)
        assert done.latency.count == done.cohort.outcomes["ok"]
    for queue in ("jobs.mail", "jobs.log"):
        assert found.scope("queue", queue).cohort.outcomes["ok"] == pytest.approx(1200, abs=2)
